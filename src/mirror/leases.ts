/** Gives the target the source's leases, which make no events, and renews them all: an expiry there would make a revision. */

import { hasServerCode } from "../client/calls/call-error.ts";
import { hasCode } from "../client/checks.ts";
import { Lease } from "../client/wire/etcd.ts";
import { LEASE_CALLS_MAX } from "../follow/cluster.ts";
import type { Change } from "./change.ts";
import { inGroups } from "./in-groups.ts";
import { hexId } from "./inventory.ts";
import { type Mirror, pause } from "./mirror.ts";
import type { Side } from "./side.ts";
import { LATER_REMEDIES, stop } from "./stops.ts";

/** For a lease that had ended when the source was asked. The deletion of its keys is on its way. */
const GONE_TTL_SECONDS = 60;
/** A snapshot has the remaining time only of leases from this length on. */
const LONG_TTL_SECONDS = 300;
const RENEW_CHECK_MS = 100;
/** A frozen server must not hold up a renewal for longer than a short lease lives. */
const RENEW_TIMEOUT_MS = 2000;

/** The granted seconds of each lease. */
export type LeaseTimes = ReadonlyMap<bigint, number>;
/** `renewedAt`: when the last successful renewal was sent. */
type Held = { readonly id: bigint; readonly ttl: number; renewedAt: number };

/** The leases of a store, with those that have run out behind a fence. */
export async function readLeases(side: Side): Promise<LeaseTimes> {
  const times = await inGroups(await listLeases(side), LEASE_CALLS_MAX, async (id) => [id, await ttlOf(side, id)] as const);
  return new Map(times.filter(([, ttl]) => ttl > 0));
}

export class Leases {
  /** A lease that has ended in the target since the last `match`, and was not renewed in time. */
  private lapsed: bigint | undefined;
  private readonly mirror: Mirror;
  private readonly held = new Map<bigint, Held>();

  constructor(mirror: Mirror) {
    this.mirror = mirror;
  }

  /** Takes over the leases that the target has. */
  async adopt(): Promise<void> {
    const ids = new Set(await listLeases(this.mirror.target));
    for (const id of this.held.keys()) {
      if (!ids.delete(id)) {
        this.held.delete(id);
      }
    }
    await inGroups([...ids], LEASE_CALLS_MAX, (id) => this.takeOver(id));
  }

  /** Renews each lease after a third of its time, the most urgent first. */
  async keepAlive(): Promise<never> {
    for (;;) {
      const [now, all] = [this.mirror.clock.steadyMs(), [...this.held.values()]];
      this.mirror.status.shortestLeaseSeconds = all.reduce<number | undefined>((min, { ttl }) => Math.min(min ?? ttl, ttl), undefined);
      const due = all.filter((lease) => endOf(lease, 1 / 3) <= now).sort((a, b) => endOf(a) - endOf(b));
      await Promise.all(due.slice(0, LEASE_CALLS_MAX).map((lease) => this.renew(lease)));
      await pause(due.length > LEASE_CALLS_MAX ? 0 : RENEW_CHECK_MS, this.mirror);
    }
  }

  /** The shortest come last, so that they keep most of their time. Throws if a lease has run out. */
  async renewAll(): Promise<void> {
    await inGroups(
      [...this.held.values()].sort((a, b) => b.ttl - a.ttl),
      LEASE_CALLS_MAX,
      (lease) => this.renew(lease),
    );
    this.throwIfLapsed();
  }

  /** Whether each lease is known to have half of its time left. Throws if one has run out. */
  areLive(): boolean {
    this.throwIfLapsed();
    const nowMs = this.mirror.clock.steadyMs();
    return [...this.held.values()].every((lease) => endOf(lease, 1 / 2) > nowMs);
  }

  throwIfLapsed(): void {
    if (this.lapsed !== undefined) {
      const error = stop("target-written", `the lease ${hexId(this.lapsed)} ran out in the target before the mirror could renew it`);
      throw this.mirror.status.hasSourceStopped ? error.with({ hint: LATER_REMEDIES["target-written"] }) : error;
    }
  }

  /** Grants the leases that these revisions are the first to name. */
  async provideFor(changes: readonly Change[]): Promise<void> {
    const ids = new Set(changes.flatMap(({ puts }) => puts.map(({ lease }) => lease).filter((id) => id !== 0n && !this.held.has(id))));
    await inGroups([...ids], LEASE_CALLS_MAX, async (id) => this.grant(id, (await ttlOf(this.mirror.source, id)) || GONE_TTL_SECONDS));
  }

  /** The target lacks one of the leases of this revision. */
  forget({ puts }: Change): void {
    for (const { lease } of puts) {
      this.held.delete(lease);
    }
  }

  /** The target must have every revision that the source had when `wanted` was read, and get none meanwhile. */
  async match(wanted: LeaseTimes, isFenced: boolean): Promise<void> {
    const { source, target } = this.mirror;
    this.lapsed = undefined;
    await this.adopt();
    const differing = (): bigint[] =>
      [...new Set([...wanted.keys(), ...this.held.keys()])].filter((id) => wanted.get(id) !== this.held.get(id)?.ttl);
    await inGroups(differing(), LEASE_CALLS_MAX, async (id) => {
      const ttl = wanted.get(id);
      if (this.held.has(id)) {
        if ((await target.read(Lease.timeToLive, { id, keys: true })).keys.length > 0) {
          // Without a fence, the lease may have been granted after `wanted` was read.
          if (ttl === (await ttlOf(source, id))) {
            throw this.difference(id, wanted);
          }
          return;
        }
        await this.revoke(id);
      }
      if (ttl !== undefined) {
        await this.grant(id, ttl);
      }
    });
    const [left] = isFenced ? differing() : [];
    if (left !== undefined) {
      throw this.difference(left, wanted);
    }
  }

  async revoke(id: bigint): Promise<void> {
    this.held.delete(id);
    await this.mirror.target.insist((caller) =>
      caller.write(Lease.revoke, { id }).catch((error: unknown) => (hasCode(error, "lost") ? undefined : Promise.reject(error))),
    );
  }

  private async grant(id: bigint, ttl: number): Promise<void> {
    const sentAt = this.mirror.clock.steadyMs();
    const granted = await this.mirror.target.insist((caller) =>
      caller
        .write(Lease.grant, { id, ttl })
        .catch((error: unknown) => (hasServerCode(error, "lease-exists") ? undefined : Promise.reject(error))),
    );
    if (granted !== undefined && granted.ttl > ttl) {
      throw stop("lease-too-short", `the source has a lease of ${ttl} s, and the target grants none below ${granted.ttl} s`);
    }
    if (granted === undefined) {
      await this.takeOver(id);
    } else {
      this.held.set(id, { id, ttl, renewedAt: sentAt });
    }
  }

  /** A renewal does not tell the granted time: Synod may answer with less. */
  private async takeOver(id: bigint): Promise<void> {
    const lease = { id, ttl: await ttlOf(this.mirror.target, id), renewedAt: this.mirror.clock.steadyMs() };
    if (lease.ttl > 0) {
      this.held.set(id, lease);
      await this.renew(lease);
    }
    // Without checkpoints, etcd 3.5 renews a restored lease only to the time that it had left. It would run out between two renewals.
    const left = lease.ttl < LONG_TTL_SECONDS ? lease.ttl : (await this.mirror.target.read(Lease.timeToLive, { id })).ttl;
    if (left >= 0 && left < lease.ttl / 2) {
      throw stop("lease-cut", `the target renews the lease ${hexId(id)} to ${left} s, not to ${lease.ttl} s`);
    }
  }

  private async renew(lease: Held): Promise<void> {
    const [{ id }, sentAt] = [lease, this.mirror.clock.steadyMs()];
    const { ttl } = await this.mirror.target.insist((caller) => caller.read(Lease.keepAlive, { id }, { timeoutMs: RENEW_TIMEOUT_MS }));
    if (ttl > 0) {
      lease.renewedAt = sentAt;
    } else if (this.held.get(id) === lease) {
      this.held.delete(id);
      this.lapsed = this.mirror.clock.steadyMs() >= endOf(lease) ? id : this.lapsed;
    }
  }

  private difference(id: bigint, wanted: LeaseTimes): Error {
    const [there, here] = [wanted.get(id), this.held.get(id)?.ttl].map((ttl) => (ttl === undefined ? "is absent" : `has ${ttl} s`));
    return stop("lease-differs", `the lease ${hexId(id)} ${there} in the source, and ${here} in the target`);
  }
}

/** When this share of the lease's time has passed since its renewal. */
function endOf({ ttl, renewedAt }: Held, share = 1): number {
  return renewedAt + ttl * 1000 * share;
}

/** An etcd lists the leases that it has applied, without asking its leader. */
function listLeases(side: Side): Promise<readonly bigint[]> {
  return side.atOneServer(async (server) => {
    await server.read();
    return (await side.caller.at(server.endpoint, Lease.leases, {})).leases.map(({ id }) => id);
  });
}

/** 0 if the lease is gone. */
async function ttlOf(side: Side, id: bigint): Promise<number> {
  return (await side.read(Lease.timeToLive, { id })).grantedTtl;
}
