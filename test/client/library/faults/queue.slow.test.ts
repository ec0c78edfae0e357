// Only in a full run.
/** The work queue on servers that stop, or allow less than by default. */
import { deepEqual } from "node:assert/strict";
import { once } from "node:events";
import type { Job } from "../../../../src/client/index.ts";
import { testOnBoth } from "../../../support/stores.ts";
import { atOnce } from "../api/cases.ts";
import { numbers, settles, worker } from "../api/workers.ts";
import { eventually, patient } from "./cast.ts";

testOnBoth("outages of the store that outlast a lease cost its jobs nothing", {}, async (servers) => {
  await using db = patient(servers.endpoints, { observe() {} });
  const queue = db.queue("q");
  await atOnce(3, () => queue.add(""));
  const running = new Set<Job<string>>();
  let outages = 0;
  const handler = (job: Job<string>) => outages < 3 && running.add(job) && once(job.signal, "abort").then(() => running.delete(job));
  await using _ = worker(queue, handler, { concurrency: 3, tries: 1, ttlSeconds: 4 });
  for (const _outage of numbers(3)) {
    await eventually("all jobs to run together", () => running.size === 3);
    await servers.kill(0);
    await eventually("the claims to be lost", () => running.size === 0);
    outages++;
    servers.restart(0);
  }
  await servers.leader();
  await settles(queue);
});

const FEW_OPERATIONS = { settings: { max_txn_ops: 16 }, etcdFlags: ["--max-txn-ops=16"] };

testOnBoth("a worker sends no more operations than its servers allow", FEW_OPERATIONS, async (servers) => {
  await using db = patient(servers.endpoints);
  const [queue, seen] = [db.queue("q"), [] as number[]];
  await atOnce(300, (at) => queue.add(`${at}`));
  await using _ = worker(queue, ({ value }) => seen.push(Number(value)), { concurrency: 100 });
  await settles(queue);
  deepEqual(seen, numbers(300));
});
