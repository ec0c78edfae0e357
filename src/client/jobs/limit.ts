/**
 * The option `limit` of `work`. A worker counts the running jobs in a live copy, and claims on the condition that nobody else has claimed
 * since. Jobs can only have ended meanwhile, so the limit holds however old the copy is.
 */
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import { NEVER } from "../waiting.ts";
import type { Mirror } from "../watch/mirror.ts";
import { notWrittenAfter } from "../wire/compares.ts";
import type { Compare } from "../wire/etcd.ts";
import { placeOf, RUNNING } from "./layout.ts";
import type { Roster } from "./roster.ts";

/** So many jobs may be claimed under `condition`. If none, some may be in `waitMs`. */
export type Room = { readonly jobs: number; readonly waitMs: number; readonly condition?: Compare };

export class Limit {
  private readonly max: number;
  private readonly scope: Scope<unknown>;
  private readonly mirror: Mirror<Uint8Array>;
  private readonly running = new Set<string>();
  /** On the steady clock. When a job ends at the limit, the workers learn of it together, and take turns. */
  private opensAt = 0;
  /** The revision of the copy for which the last room was given, and one that is known to be outdated. */
  private countedAt = 0;
  private outdated: number | undefined;

  /** `mirror` is that of the folder `running/`. */
  constructor(max: number, scope: Scope<unknown>, mirror: Mirror<Uint8Array>, roster: Roster) {
    this.max = max;
    this.scope = scope;
    this.mirror = mirror;
    for (const entry of mirror.entries.values()) {
      this.count(entry?.key ?? "", entry?.value);
    }
    mirror.listeners.add((changes) => {
      const wasFull = this.running.size >= max;
      for (const change of changes) {
        this.count(change.key, change.type === "put" ? change.value : undefined);
      }
      this.opensAt = wasFull ? runtime.steadyMs() + roster.pauseMsFor(mirror.revision) : this.opensAt;
      this.outdated = undefined;
    });
  }

  room(): Room {
    const { revision } = this.mirror;
    const jobs = this.max - this.running.size;
    const waitMs = jobs <= 0 || revision === this.outdated ? NEVER : this.opensAt - runtime.steadyMs();
    this.countedAt = revision;
    return waitMs > 0
      ? { jobs: 0, waitMs }
      : { jobs, waitMs: NEVER, condition: notWrittenAfter(this.scope.span({ prefix: RUNNING }), revision) };
  }

  /** A job was claimed since the last room was given, by this worker or another. There is no room until the copy shows it. */
  onOutdated(): void {
    this.outdated = this.countedAt;
  }

  private count(name: string, value: Uint8Array | undefined): void {
    if (value !== undefined && placeOf(this.scope, { key: this.scope.key(name), value, modRevision: 0 }) !== undefined) {
      this.running.add(name);
    } else {
      this.running.delete(name);
    }
  }
}
