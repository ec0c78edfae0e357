// Only in a full run.
/** The Clients view in a real browser: the callers, a lock with one waiter, and a watch whose client does not read. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { askHttp, openHttp } from "../../support/http-ask.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, withConsole } from "./browser.ts";

const base64 = (text: string): string => Buffer.from(text).toString("base64");
/** Larger than what sockets hold after a few of them. */
const VALUE = base64("v".repeat(1_000_000));

test("the clients of a cluster", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: 3 }, async ({ cluster, open }) => {
    await cluster.awaitCoordinator();
    const ask = async (server: number, path: string, body: object): Promise<void> => {
      const { status, text } = await askHttp(cluster.server(server).clientAddress, path, JSON.stringify(body));
      equal(status, 200, text);
    };
    const page = await open({ view: "clients" });
    page.setDefaultTimeout(PATIENCE_MS);

    await t.test("the callers: writes over connections that do not last", async () => {
      const caller = page.getByRole("region", { name: "Callers" }).getByRole("row").filter({ hasText: "127.0.0.1" });
      await until("the writes to be shown", async () => {
        await ask(1, "/v3/kv/put", { key: base64("load"), value: base64("v") });
        const [, writes = "0"] = await caller.getByRole("cell").allTextContents();
        return writes === "0" ? null : true;
      });
    });

    await t.test("a lock: who holds it, and who waits", async () => {
      for (const [ID, name] of [
        [0x2f, "worker-7"],
        [0x1e, "worker-2"],
      ] as const) {
        await ask(0, "/v3/lease/grant", { ID, TTL: 600 });
        await ask(0, "/v3/kv/put", { key: base64(`locks/report/${ID.toString(16)}`), value: base64(name), lease: ID });
      }
      const lock = page.getByRole("region", { name: "Locks" }).getByRole("row").filter({ hasText: "locks/report" });
      await lock.getByRole("cell", { name: "worker-7" }).waitFor();
      await lock.getByRole("cell", { name: "worker-2" }).waitFor();
      await lock.getByText(/\d+ s of 600 s/).waitFor();
      await ask(0, "/v3/lease/revoke", { ID: 0x2f });
      await lock.getByRole("cell", { name: "nobody" }).waitFor();
    });

    await t.test("a holder without a name is shown by its address", async () => {
      await ask(2, "/v3/lease/grant", { ID: 0x3d, TTL: 600 });
      await ask(2, "/v3/kv/put", { key: base64("locks/index/3d"), lease: 0x3d });
      const lock = page.getByRole("region", { name: "Locks" }).getByRole("row").filter({ hasText: "locks/index" });
      await lock.getByRole("cell", { name: /^127\.0\.0\.1:\d+$/ }).waitFor();
    });

    await t.test("watches of all servers: one keeps up, and one client does not read", async () => {
      const watch = (server: number, key: string) =>
        openHttp(cluster.server(server).clientAddress, "/v3/watch", JSON.stringify({ create_request: { key: base64(key) } }));
      const streams = [await watch(1, "quiet"), await watch(2, "busy")];
      const rows = page.getByRole("region", { name: "Watches" }).getByRole("row");
      await rows.filter({ hasText: "quiet" }).filter({ hasText: "keeps up" }).waitFor();
      await until("the watch to lag", async () => {
        await ask(0, "/v3/kv/put", { key: base64("busy"), value: VALUE });
        return (await rows.filter({ hasText: "busy" }).filter({ hasText: "Reads too slowly." }).count()) > 0 ? true : null;
      });
      for (const [width, scheme] of [
        [1280, "light"],
        [390, "dark"],
      ] as const) {
        await page.setViewportSize({ width, height: 900 });
        await page.emulateMedia({ colorScheme: scheme });
        await checkLooks(page);
      }
      for (const text of [/^127\.0\.0\.1:\d+$/, /^nobody$/, /^locks\/report$/]) {
        const lines = await page.getByRole("cell", { name: text }).evaluateAll((cells) =>
          cells.map((cell) => {
            const range = cell.ownerDocument.createRange();
            range.selectNodeContents(cell);
            return range.getClientRects().length;
          }),
        );
        deepEqual(new Set(lines), new Set([1]), `${text} is on one line of a phone`);
      }
      for (const stream of streams) {
        stream.destroy();
      }
    });

    await t.test("a dead server is named, because its callers are not known", async () => {
      await cluster.server(2).kill();
      const callers = page.getByRole("region", { name: "Callers" });
      await callers.getByText(`Incomplete: ${cluster.server(2).clientAddress} does not answer.`).waitFor();
    });
  });
});
