// Only in a full run.
/** For every number of live servers, the test client of Break it has errors and outages when an independent client has them, and as long. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { type Cost, Trial } from "../../../src/api/gen/trial_pb.ts";
import { utf8Encode } from "../../../src/base/utf8.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { KV } from "../../../src/client/wire/etcd.ts";
import { Up } from "../../support/up.ts";
import { until } from "../../support/wait.ts";

/** The test client gives up after the same time. */
const GIVE_UP_MS = 5000;
/** The test client reads its last 200 keys again after each 200 writes. So many writes include that twice. */
const WRITES = 401;
/** Dead servers lose their votes soon, down to the last one. */
const SHRINKS_TO_ONE = { SYNOD_MIN_VOTERS: "1", SYNOD_REMOVE_AFTER_MS: "3500" };

type Counts = { answered: number; errors: number };

/** Writes with the client library, until it is disposed. `answersMs` are the times of its answers, by the wall clock. */
function independentClient(up: Up): { readonly counts: Counts; readonly answersMs: readonly number[] } & AsyncDisposable {
  const caller = new Caller(up.endpoints);
  const counts = { answered: 0, errors: 0 };
  const answersMs: number[] = [];
  const stop = new AbortController();
  const write = async (): Promise<void> => {
    while (!stop.signal.aborted) {
      await caller.writeIdempotent(KV.put, { key: utf8Encode("other"), value: utf8Encode("1") }, { timeoutMs: GIVE_UP_MS }).then(
        () => {
          counts.answered++;
          answersMs.push(Date.now());
        },
        () => counts.errors++,
      );
      await delay(10);
    }
  };
  const writing = write();
  return {
    counts,
    answersMs,
    async [Symbol.asyncDispose]() {
      stop.abort();
      await writing;
      await caller.close();
    },
  };
}

async function countsOf(up: Up): Promise<Counts> {
  const { writes } = await up.call(Trial.method.progress, {});
  return { answered: Number(writes?.answered), errors: Number(writes?.errors) };
}

/** What both clients have done from now until `isEnough` holds for each. */
async function observe(up: Up, other: Counts, isEnough: (own: Counts, other: Counts) => boolean): Promise<readonly [Counts, Counts]> {
  const [ownBefore, otherBefore] = [await countsOf(up), { ...other }];
  const since = (now: Counts, before: Counts): Counts => ({ answered: now.answered - before.answered, errors: now.errors - before.errors });
  return await until("both clients to go on", async () => {
    const both = [since(await countsOf(up), ownBefore), since(other, otherBefore)] as const;
    return isEnough(...both) ? both : null;
  });
}

async function checkNoOutage(up: Up, other: Counts): Promise<void> {
  const [own, others] = await observe(up, other, (a, b) => a.errors > 0 || (a.answered > WRITES && b.answered > 0));
  deepEqual([own.errors, others.errors], [0, 0]);
}

/**
 * Compares the outage around `duringMs`. Each client gives a request up after GIVE_UP_MS, and makes a new one. So if the outages began or
 * ended further apart, a whole request of one client would have failed while the other was served.
 */
function checkSameOutage({ gapFromMs, gapMs }: Cost, answersMs: readonly number[], duringMs: number): void {
  const fromMs = Number(answersMs.findLast((atMs) => atMs < duringMs));
  const lengthMs = Number(answersMs.find((atMs) => atMs >= duringMs)) - fromMs;
  const both = `Break it: ${gapMs} ms from ${gapFromMs}; the independent client: ${lengthMs} ms from ${fromMs}`;
  ok(Math.abs(Number(gapFromMs) - fromMs) < GIVE_UP_MS && Math.abs(gapMs - lengthMs) < GIVE_UP_MS, both);
}

async function awaitVoters(up: Up, count: number): Promise<void> {
  await until(`${count} live voters`, async () => {
    await countsOf(up); // keeps the test client writing
    const { voters } = await up.call(Admin.method.status, {});
    return voters.length === count && voters.every(({ live }) => live) ? true : null;
  });
}

/** How often each key of the last finished piece of the history was read. */
async function readsOfEachKey(up: Up): Promise<ReadonlySet<number>> {
  let finished = "";
  let part = await up.call(Trial.method.history, {});
  while (part.next !== 0n) {
    finished = part.lines;
    part = await up.call(Trial.method.history, { from: part.next });
  }
  const reads = finished.split("\n").filter((line) => line.includes('"op":"get"'));
  return new Set([...Map.groupBy(reads, (line) => JSON.parse(line).key).values()].map(({ length }) => length));
}

for (const size of [3, 5]) {
  test(`of ${size} servers`, async (t) => {
    const up = await Up.start(size, SHRINKS_TO_ONE);
    try {
      await using client = independentClient(up);
      const numbers = Array.from({ length: size }, (_, index) => index + 1);
      const kill = (servers: readonly number[]) => up.call(Trial.method.fault, { kind: "kill", servers: [...servers] }, servers);

      for (let killed = (size + 1) / 2; killed < size; killed++) {
        await t.test(`${killed} are killed at once: both clients wait, and the kill is charged with all of it`, async () => {
          await observe(up, client.counts, (own, other) => own.answered > 0 && other.answered > 0);
          await kill(numbers.slice(0, killed));
          await observe(up, client.counts, (own, other) => own.errors > 0 && other.errors > 0);
          const undoneMs = Date.now();
          await up.call(Trial.method.fault, { kind: "undo" });
          await awaitVoters(up, size);
          await observe(up, client.counts, (own, other) => own.answered > 0 && other.answered > 0);
          const [undo, cost] = (await up.call(Trial.method.progress, {})).costs;
          match(undo?.result ?? "", /Writes had stopped before, and resumed [\d.]+ m?s later\./);
          ok(cost !== undefined && Number(cost.gapFromMs) + cost.gapMs > undoneMs, cost?.result);
          checkSameOutage(cost, client.answersMs, undoneMs);
        });
      }

      for (let live = size; live > 0; live--) {
        await t.test(`${live} are left, and have a quorum: neither client has an error, and each key is read twice`, async () => {
          if (live < size) {
            const { voters, configuration } = await up.call(Admin.method.status, {});
            await kill([Number(voters.find(({ replicaId }) => replicaId !== configuration?.tieBreak)?.replicaId)]);
          }
          await checkNoOutage(up, client.counts);
          deepEqual(await readsOfEachKey(up), new Set([2]));
          equal((await up.call(Trial.method.progress, {})).writes?.lost, 0n);
        });
        await awaitVoters(up, live);
      }
    } finally {
      await up.stop();
    }
  });
}
