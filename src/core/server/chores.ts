/** All that a server does because time passes, and all that its parts warn of. */
import { MICROS_A_MILLI } from "../../base/time.ts";
import type { Micros } from "../../paxos/terms/ids.ts";
import { durableDecided } from "../../paxos/terms/record.ts";
import type { Parts } from "./parts.ts";

/** A pause in the writes that is worth a sync of its own for the decided slot. */
const REST_MS = 1000;

export type Chore = {
  tick?(now: Micros): void;
  /** What `synod status` shows now. */
  readonly warnings?: readonly string[];
};

/** The chores, in the order of their ticks and warnings. `missing` says why requests wait. */
export function choresOf(parts: Parts, missing: () => string): readonly Chore[] {
  const { meter, work, replica } = parts;
  return [
    { tick: () => parts.memoryLimit?.watch() },
    parts.disk,
    parts.largeCommand,
    { tick: () => tickReplica(parts) },
    { tick: () => keepDecidedAtRest(parts) },
    parts.knowledge,
    { tick: (now) => expireCalls(parts, now, missing) },
    parts.backlog,
    parts.linkHandover,
    parts.proposals,
    parts.quota,
    parts.memory,
    parts.retention,
    parts.notices,
    parts.memberNews,
    parts.housekeeping,
    parts.reclaimer,
    { tick: (now) => parts.life.serves && parts.snapshots.tick(now) },
    { tick: () => meter.mark(parts.writes.waiting) },
    { tick: (now) => work.look(now, parts.applier, replica.peers, replica.stalled) },
  ];
}

function tickReplica({ driver, watches }: Parts): void {
  if (watches.isWatched !== driver.replica.isEager) {
    driver.deliver({ kind: "eager", isEager: watches.isWatched });
  }
  driver.deliver({ kind: "tick" });
}

/** The decided slot reaches the disk with the next write. Without one, a restart that finds no quorum would not show the last. */
function keepDecidedAtRest({ driver, disk }: Parts): void {
  const { now, decided, decidedAt, durable } = driver.replica;
  if (decided > durableDecided(durable) && now - decidedAt >= REST_MS * MICROS_A_MILLI && disk.refusal === null) {
    driver.deliver({ kind: "keepDecided" });
  }
}

/** Fails the reads, writes and lease calls that may wait no longer. The leases do their own timed work in the same tick. */
function expireCalls({ knowledge, disk, reads, writes, leases }: Parts, now: Micros, missing: () => string): void {
  const { outage } = knowledge;
  reads.expire(now, () => `The request was not answered in time: ${missing()}`, outage);
  const { refusal } = disk;
  if (refusal !== null) {
    writes.refuseUnsent(refusal);
  }
  writes.expire(now, () => `The request was not confirmed in time: ${refusal ?? missing()}`, outage, refusal !== null);
  leases.tick({ now, outage }, () => `The lease's coordinator did not answer in time: ${missing()}`);
}
