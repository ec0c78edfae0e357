/**
 * A program that uses up 10,000 watches, locks and clients, and fails if its heap or a server keeps something for each. It runs in a process
 * of its own, so that the test runner's objects do not count. Its arguments are the endpoints of separate stores, which it uses in turns.
 */
import assert from "node:assert/strict";
import { queryObjects } from "node:v8";
import { LINGER_MS } from "../../../../src/grpc/http2/socket-link.ts";
import { askHttp } from "../../../support/http-ask.ts";
import { eachOf, pause } from "../../../support/wait.ts";
import { eventually, patient } from "./cast.ts";

const COUNT = 10_000;
const AT_ONCE = 200;
/** Caches that fill on first use keep a few hundred objects. */
const KEPT_OBJECTS_MAX = COUNT / 10;

/** Node keeps an empty list for each duration of a cleared timer, until that time has passed. These lists are not counted. */
const TimersList = Reflect.get(
  setTimeout(() => {}),
  "_idleNext",
).constructor;

const stores = await Promise.all(
  process.argv.slice(2).map(async (endpoint) => {
    const db = patient(endpoint);
    await db.live({ prefix: "none/" }); // keeps the stream open, whose end would sweep forgotten watchers away
    return { endpoint, db, revision: await db.put("churn", "") };
  }),
);
/** Outlives all uses, as the shutdown signal of a service does. */
const { signal } = new AbortController();

const USES: Readonly<Record<string, (store: (typeof stores)[number], index: number) => Promise<unknown>>> = {
  async watches({ db, revision }) {
    for await (const change of db.watch("churn", { after: revision - 1, signal })) {
      return assert.equal(change.revision, revision);
    }
  },
  // Some share a name, so that they have to wait.
  locks: ({ db }, index) => db.lock(`churn/${Math.floor(index / 3)}`, async () => {}, { signal, ttlSeconds: 600 }),
  async clients({ endpoint }, index) {
    await using client = patient(endpoint);
    await (index % 25 === 0 ? client.announce(`churn/${index}`, "", { signal }) : client.get("churn", { signal }));
  },
};

/** Counts the objects that survive a garbage collection, once the servers have dropped the watchers. Bytes would vary with the compiler. */
async function objectsAtRest(): Promise<number> {
  for (const { endpoint } of stores) {
    await eventually(`${endpoint} to have only the watcher of the map`, async () => {
      return /^etcd_debugging_mvcc_watcher_total 1$/m.test((await askHttp(endpoint, "/metrics", "", { method: "GET" })).text);
    });
  }
  await pause(LINGER_MS + 100); // closed sockets stay for so long
  return queryObjects(Object, { format: "count" }) - queryObjects(TimersList, { format: "count" });
}

let before = await objectsAtRest();
for (const [name, use] of Object.entries(USES)) {
  await eachOf(Array(COUNT).keys(), AT_ONCE, async (index) => void (await use(stores[index % stores.length] ?? assert.fail(), index)));
  const kept = (await objectsAtRest()) - before;
  assert.ok(kept < KEPT_OBJECTS_MAX, `the ${name} left ${kept} objects behind`);
  before += kept;
  console.log(`${COUNT} ${name}: ${kept} more objects`);
}
