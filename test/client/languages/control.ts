/** Runs a client's test on three members of Synod, and on three of etcd as the control: what fails on both is a fault of the test. */
import { type TestContext, test } from "node:test";
import { KINDS, type Servers, type StoreOptions, withServers } from "../../support/stores.ts";
import { built, lacksVersion, type Toolchain } from "./toolchains.ts";

/** The first release with RangeStream. */
const CONTROL_VERSION_MIN = "3.7";

/** Lets idle watchers hear of progress every second. */
export const QUICK_PROGRESS = { settings: { watch_progress_ms: 1000 }, etcdFlags: ["--watch-progress-notify-interval", "1s"] } as const;

/** As `testOnBoth`. `body` also gets the folder with the toolchain's build. */
export function testWithControl(
  title: string,
  { toolchain, ...options }: StoreOptions & { readonly toolchain: Toolchain },
  body: (servers: Servers, build: string, t: TestContext) => Promise<void>,
): void {
  test(title, { concurrency: KINDS.length, skip: toolchain.lack() }, async (both) => {
    const build = await built(toolchain);
    const runs = KINDS.map((kind) =>
      both.test(
        `${title}, on ${kind}`,
        { skip: kind === "etcd" && lacksVersion("etcd", CONTROL_VERSION_MIN, ["etcd", "--version"]) },
        (t) => withServers(kind, { size: 3, ...options }, (servers) => body(servers, build, t)),
      ),
    );
    await Promise.all(runs);
  });
}
