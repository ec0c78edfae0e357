/**
 * Beliefs of simulated holders: they count from the first sending of what was answered, however late the answers come (PROTOCOL §5.3, rule
 * L5).
 */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { seedPrng } from "../../src/base/prng.ts";
import { type LeaseId, revision } from "../../src/core/kv/model.ts";
import type { Command } from "../../src/core/kv/operations/command.ts";
import type { LeaseWaiter } from "../../src/core/server/lease/lease-calls.ts";
import type { WriteWaiter } from "../../src/core/server/requests/write.ts";
import { LeaseChecker } from "../checkers/store/leases.ts";
import { Replay } from "../checkers/store/replay.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Engine } from "../engine/engine.ts";
import { Tally } from "../engine/tally.ts";
import { drain } from "../testing/drain.ts";
import { Holders } from "./holders.ts";

/** Every answer takes so long, which is less than any holder waits. */
const LATE_MICROS = 250_000;
/** A clock that is 1 % slow makes the time seem longer by as much. */
const MOST_BELIEVED = 0.98 / 0.99;

test("holders count from the first sending, also of a grant that they asked for again, and of renewals answered late", async () => {
  const engine = new Engine(drain);
  /** By lease: when its grant was asked for first, and each renewal that came since. */
  const asked = new Map<LeaseId, { readonly ttlMicros: number; readonly times: number[] }>();
  let renewals = 0;
  let repeated = 0;
  const late = (work: () => void): void => void engine.after(LATE_MICROS, work);
  const server = {
    nowMicros: () => engine.now,
    submit: (command: Command, { done }: WriteWaiter): void => {
      if (command.kind !== "grantLease") {
        return late(() => done({ kind: "leaseEnded", revision: revision(1) }));
      }
      const { lease, ttlSeconds } = command;
      if (asked.has(lease)) {
        repeated++;
        return late(() => done({ kind: "leaseGranted", revision: revision(1), lease, ttlSeconds }));
      }
      asked.set(lease, { ttlMicros: ttlSeconds * 1_000_000, times: [engine.now] }); // and no answer
    },
    leases: {
      renew: (lease: LeaseId, { done }: LeaseWaiter): void => {
        asked.get(lease)?.times.push(engine.now);
        late(() => done(1));
      },
    },
  };
  class Listening extends LeaseChecker {
    override believes(lease: bigint, until: number, now: number): void {
      const { ttlMicros, times } = asked.get(lease as LeaseId) ?? { ttlMicros: 0, times: [] };
      const since = times.findLast((at) => at <= now - LATE_MICROS) ?? 0;
      renewals += times.length > 1 ? 1 : 0;
      ok(until <= since + ttlMicros * MOST_BELIEVED + 1, `lease ${lease}: ${until - since} of ${ttlMicros} µs`);
    }
  }
  const failures: unknown[] = [];
  const cluster = {
    ...{ engine, tally: new Tally(), monitor: { fail: (error: unknown) => failures.push(error) } },
    ...{ machines: [{ host: { enter: (work: () => void) => work() } }], server: () => server },
  } as unknown as Cluster;
  new Holders(
    { cluster, replay: new Replay(() => {}), checker: new Listening(), count: 4, loyalty: 0, hasShortLeases: true },
    seedPrng(3),
  ).start();
  await engine.run(60_000_000, () => failures.length > 0);
  ok(failures.length === 0, String(failures[0]));
  ok(renewals > 20 && repeated > 10, `${renewals} renewals, ${repeated} grants asked for again`);
});

test("leases that nobody renews must all end in time; where acceptors fail at random, they must keep ending", async () => {
  /** The violations if three leases end at these seconds. */
  async function violations(failRate: number, endSeconds: readonly number[]): Promise<string[]> {
    const engine = new Engine(drain);
    const leases = { size: 3 };
    for (const seconds of endSeconds) {
      engine.after(seconds * 1_000_000, () => leases.size--);
    }
    const found: string[] = [];
    const monitor = { fail: ({ message }: Error) => found.push(message) };
    const cluster = { engine, monitor, run: engine.run.bind(engine), server: () => ({ store: { leases } }) } as unknown as Cluster;
    await new Holders({ cluster, replay: new Replay(() => {}), count: 0, loyalty: 0 }, seedPrng(1)).demandEnds([0], failRate);
    return found.map((message) => /(\d+) leases/.exec(message)?.[1] ?? message);
  }
  deepEqual(await violations(0, [1, 2, 19]), []);
  deepEqual(await violations(0, [15, 30, 45]), ["2"]);
  deepEqual(await violations(0.3, [15, 30, 45]), []);
  deepEqual(await violations(0.3, [15, 30, 70]), ["1"]);
  deepEqual(await violations(0.3, []), ["3"]);
});
