/** Real servers under many clients of the same keys. */
import { deepEqual, equal } from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { withServers } from "../../support/stores.ts";

const WATCHERS = 1000;
const KEYS = 2000;
const KEYS_A_TXN = 100;
const PREFIX = { key: btoa("k/"), range_end: btoa("k0") };

/** The lines that follow the answer that the watch is created. */
async function watch(address: string): Promise<AsyncIterator<string>> {
  const sent = request(`http://${address}/v3/watch`, { method: "POST" }).end(JSON.stringify({ create_request: PREFIX }));
  const [response] = await once(sent, "response");
  const lines = createInterface(response)
    .on("error", () => {}) // the server stops at the end
    [Symbol.asyncIterator]();
  equal(JSON.parse((await lines.next()).value ?? "").result.created, true);
  return lines;
}

test("1,000 watchers by JSON get a delete of 2,000 keys from the coordinator, which stays in office and serves puts", () =>
  withServers("Synod", { size: 3 }, async (servers) => {
    const leader = await servers.leader();
    const keys = Array.from({ length: KEYS }, (_, i) => btoa(`k/${String(i).padStart(4, "0")}`));
    for (let from = 0; from < KEYS; from += KEYS_A_TXN) {
      await servers.ask(leader, "kv/txn", { success: keys.slice(from, from + KEYS_A_TXN).map((key) => ({ request_put: { key } })) });
    }
    const watches: AsyncIterator<string>[] = [];
    while (watches.length < WATCHERS) {
      watches.push(await watch(servers.endpoint(leader)));
    }
    const term = await servers.term();

    let isDelivered = false;
    const put = async (): Promise<void> => {
      while (!isDelivered) {
        await servers.ask(leader, "kv/put", { key: btoa("other") });
      }
    };
    const lines = Promise.all(watches.map(async (one) => (await one.next()).value)).finally(() => (isDelivered = true));
    await Promise.all([lines, servers.ask(leader, "kv/deleterange", PREFIX), put()]);

    for (const line of new Set(await lines)) {
      deepEqual(
        JSON.parse(line).result.events.map(({ type, kv }: { type: string; kv: { key: string } }) => `${type} ${kv.key}`),
        keys.map((key) => `DELETE ${key}`),
      );
    }
    equal(await servers.term(), term);
  }));
