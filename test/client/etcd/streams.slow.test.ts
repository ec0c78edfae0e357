// Only in a full run.
/** Long streams of Synod and of etcd 3.7, message by message. The random requests of the differential test are too small to be cut. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { KV, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { ApiClient } from "../../support/api-client.ts";
import { etcdWithAllChecks, isRecent } from "../../support/etcd.ts";
import { withBoth } from "../../support/stores.ts";
import { caughtUp, seenBy, streamedRange } from "./differential.ts";

const ETCD = etcdWithAllChecks();
const skip = !isRecent(ETCD?.version ?? "") && "needs etcd 3.7: set SYNOD_ETCD, or run `npm run check -- differential` once";
/** Prefixes with the number of their keys and the size of each value. */
const SHAPES = { "tiny/": [6000, 1], "pods/": [1500, 3000], "large/": [40, 100_000], "huge/": [14, 350_000] } as const;
const TXN_OPS_MAX = 128;
const TXN_BYTES_MAX = 1_000_000;
const CHECKSUM_BYTES = 32;

const under = (prefix: string) => ({ key: Buffer.from(prefix), rangeEnd: Buffer.from(prefix.replace("/", "0")) });

async function fill(client: ApiClient): Promise<void> {
  for (const [prefix, [count, valueBytes]] of Object.entries(SHAPES)) {
    const step = Math.min(TXN_OPS_MAX, Math.floor(TXN_BYTES_MAX / valueBytes));
    for (let from = 0; from < count; from += step) {
      const success = Array.from({ length: Math.min(step, count - from) }, (_, i) => {
        const value = { key: Buffer.from(`${prefix}${from + i}`), value: Buffer.alloc(valueBytes, i) };
        return { request: { case: "requestPut", value } } as const;
      });
      await client.call(KV.method.txn, { success });
    }
  }
}

/** Compares the outlines first, so that a failure does not print megabytes. */
async function compareOn(clients: readonly ApiClient[], what: string, read: (client: ApiClient) => Promise<readonly object[]>) {
  const [ours = [], theirs = []] = await Promise.all(clients.map(read));
  const outline = (message: object) => Object.entries(message).map(([name, value]) => [name, Array.isArray(value) ? value.length : value]);
  assert.deepEqual(ours.map(outline), theirs.map(outline), what);
  assert.ok(isDeepStrictEqual(ours, theirs), `${what}: the pairs differ`);
  return ours.length;
}

/** What watchers get of the deletion of a prefix: whole and in fragments, as it happens and from the history. */
async function watchDeletion(client: ApiClient, prefix: string): Promise<readonly object[]> {
  const open = async (startRevision: bigint, fragment: boolean) => {
    const stream = client.watch();
    stream.send({ requestUnion: { case: "createRequest", value: { ...under(prefix), prevKv: true, fragment, startRevision } } });
    await stream.until("a watcher", ({ created }) => created);
    return stream;
  };
  const live = [await open(0n, false), await open(0n, true)];
  const revision = (await client.call(KV.method.deleteRange, under(prefix))).header?.revision ?? 0n;
  const streams = [...live, await open(revision, false), await open(revision, true)];
  await Promise.all(streams.map(caughtUp));
  return streams.flatMap((stream) => {
    stream.close();
    return seenBy(stream.responses, revision);
  });
}

test("long streams are cut as etcd cuts them", { skip }, (t) =>
  withBoth(async (endpoints) => {
    const clients = endpoints.map((endpoint) => new ApiClient(endpoint));
    t.after(() => clients.map((client) => client.close()));
    await Promise.all(clients.map(fill));

    await t.test("RangeStream", async () => {
      for (const [prefix, [count]] of Object.entries(SHAPES)) {
        const limits = [0, 1, 10, 11, 30, 500, count - 1, count].map((limit) => ({ limit: BigInt(limit) }));
        for (const more of [...limits, { keysOnly: true }, { countOnly: true }, { revision: 60n }]) {
          await compareOn(clients, `${prefix} with ${Object.entries(more)}`, (client) =>
            streamedRange(client, { ...under(prefix), ...more }),
          );
        }
      }
    });

    await t.test("Snapshot: the bytes left count down to the end of the file, and its checksum comes alone", async () => {
      for (const client of clients) {
        const messages = (await client.stream(Maintenance.method.snapshot, {})).filter(({ blob }) => blob.length > 0);
        const checksum = messages.pop();
        assert.deepEqual([checksum?.blob.length, checksum?.remainingBytes], [CHECKSUM_BYTES, 0n]);
        let left = messages.reduce((bytes, { blob }) => bytes + blob.length, 0);
        for (const { blob, remainingBytes } of messages) {
          left -= blob.length;
          assert.equal(remainingBytes, BigInt(left));
        }
      }
    });

    await t.test("Watch", async () => {
      for (const prefix of Object.keys(SHAPES)) {
        const messages = await compareOn(clients, prefix, (client) => watchDeletion(client, prefix));
        assert.equal(messages > 8, prefix !== "tiny/", "only large revisions come in fragments");
      }
    });
  }, ETCD?.program),
);
