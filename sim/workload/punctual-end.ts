/** Checks that a long lease ends on time in a healed cluster, although the coordinator changes more often than there are beats. */
import { MICROS_A_MILLI, MICROS_A_SECOND } from "../../src/base/time.ts";
import { leaseId } from "../../src/core/kv/model.ts";
import { END_LATE_MS, END_LATE_SHARE } from "../../src/core/server/lease/lease-clock.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { seconds } from "../narrate/words.ts";
import { Violation } from "../observer.ts";
import type { Scenario } from "../scenario/scenario.ts";
import { ShortLeases } from "./short-leases.ts";

/** No holder uses this id. */
const LEASE = leaseId(1n);
const GRANT_WAIT_MS = 10_000;
const HANDOVER_EVERY_MICROS = 2_300_000;
/** What a beat, and the End, may lose to a commit and a handover. */
const CHANGE_SECONDS = 0.5;
/** What they lose instead with a `failRate`: each Prepare or Propose that is ignored waits for its retransmission, which may fail too. */
const FAILING_CHANGE_SECONDS = 3;

/** Does nothing without long leases. */
export async function demandEndOnTime(cluster: Cluster, core: readonly number[], scenario: Scenario): Promise<void> {
  const { engine, monitor, tally, census } = cluster;
  const { leaseTiming: timing, settings } = scenario;
  const [first = 0] = core;
  if (timing === undefined) {
    return;
  }
  const ttlSeconds = 3 * timing.longSeconds;
  const lives = (): boolean => core.some((index) => cluster.server(index)?.store.leases.get(LEASE) !== undefined);
  void new ShortLeases(cluster).grant({ server: first, waitMs: GRANT_WAIT_MS }, LEASE, ttlSeconds);
  await cluster.run(engine.now + GRANT_WAIT_MS * MICROS_A_MILLI, lives);
  if (!lives()) {
    return; // the quota is used up
  }
  const grantedAt = engine.now;
  const beats = Math.ceil((ttlSeconds * (1 + END_LATE_SHARE) + END_LATE_MS / 1000) / timing.beatSeconds) + 1;
  const changeSeconds = settings.failRate > 0 ? FAILING_CHANGE_SECONDS : CHANGE_SECONDS;
  // An idle server ticks once for each Ping. A beat may just miss the last tick of one coordinator, and wait for the first of the next.
  const slipSeconds = Math.max(1, (2 * settings.pingMs) / 1000 + changeSeconds);
  const deadline = grantedAt + (beats * (timing.beatSeconds + slipSeconds) + slipSeconds) * MICROS_A_SECOND;
  // With only half of the voters, each new coordinator decides nothing until the others have timed out (PROTOCOL §1.5).
  const isMajority = census.isSomeQuorum(({ index }) => core.includes(index), "majority");
  while (lives() && engine.now < deadline && monitor.failure === null) {
    if (isMajority) {
      handOn(cluster, core);
    }
    await cluster.run(Math.min(deadline, engine.now + HANDOVER_EVERY_MICROS), () => !lives());
  }
  const lived = `a lease of ${ttlSeconds} s that nobody renews`;
  if (lives()) {
    monitor.fail(new Violation("liveness", `${lived} lasts ${seconds(engine.now - grantedAt)} s amid handovers`));
  } else {
    tally.add("long lease ended on time");
  }
}

function handOn(cluster: Cluster, core: readonly number[]): void {
  const from = cluster.coordinator();
  const successor = cluster.addresses[core[(core.indexOf(from ?? 0) + 1) % core.length] ?? 0];
  if (from !== null && successor !== undefined) {
    cluster.machine(from).host?.enter(() => cluster.server(from)?.elect(successor));
  }
}
