// Only in a full run.
/** A new user's first outage: `synod up`, then servers die, and no command is given --endpoints. Each answer must be true and of use. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { splitAddress } from "../../../src/base/address.ts";
import { findLocalServers } from "../../../src/connect/local-cluster.ts";
import { synod } from "../../support/processes.ts";
import { Up } from "../../support/up.ts";
import { until } from "../../support/wait.ts";

test("the first outage", async (t) => {
  const up = await Up.start(3);
  t.after(() => up.stop());
  const { port } = splitAddress(up.endpoints[0] ?? "");
  const run = (...words: readonly string[]) => synod(words, { cwd: up.folder });
  const statusSays = (text: RegExp) => until(`${text}`, async () => text.exec((await run("status")).stdout)?.input ?? null);
  const kill = (number: number) => process.kill(Number(up.pids.get(number)), "SIGKILL");
  await statusSays(/^healthy: 3 of 3/m);

  await t.test("with server 1 dead, commands find the others", async () => {
    kill(1);
    equal((await run("put", "city", "Paris")).stdout, "OK\n");
    // From any other folder a command looks at port 8000, which a test cannot count on having.
    deepEqual((await findLocalServers(port, {})).endpoints.toSorted(), up.endpoints);
    doesNotMatch(await statusSays(/^degraded: 2 of 3 servers answer/m), /recover/);
  });

  await t.test("a cluster on the next ports is not taken for the one that is down", async () => {
    deepEqual(await findLocalServers(port - 2, {}), { endpoints: [`127.0.0.1:${port - 2}`] });
  });

  await t.test("without a quorum, a write has one outcome, and the remedy is to start a server", async () => {
    kill(2);
    const status = await statusSays(/too few for a quorum: bring back /);
    const { stderr } = await run("put", "city", "Rome");
    match(stderr, /\ntry: .*synod status\n/);
    doesNotMatch(stderr, /may have|may be applied/);
    doesNotMatch(status + stderr, /recover|synod up/);
  });
});
