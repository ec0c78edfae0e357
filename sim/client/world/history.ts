/**
 * What the store has held, and when: the truth by which the client is judged. It is copied from the servers' state machines, which the
 * other seeds check, so it also follows a restore. It must never ask a client.
 */
import { present } from "../../../src/base/assert.ts";
import type { Entry } from "../../../src/client/index.ts";
import { NOBODY } from "../../../src/core/kv/auth/model.ts";
import type { KvStore } from "../../../src/core/kv/kv-store.ts";
import { FIRST_KEY, type Pair } from "../../../src/core/kv/model.ts";
import { BatchCursor } from "../../../src/core/kv/operations/batch.ts";
import { decodeCommand, readSignature } from "../../../src/core/kv/operations/command.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { MICROS_A_MILLI } from "../../engine/engine.ts";

/** The namespace of all programs. Keys are named without it. */
export const ROOT = "/";

export type Stored = Omit<Entry<string>, "keyBytes">;
type Moment = { readonly revision: number; readonly at: number };
/** `entry` is undefined for a deletion. */
export type Version = Moment & { readonly key: string; readonly entry: Stored | undefined; readonly isRestored: boolean };

export class History {
  readonly versions: Version[] = [];
  /** The leases whose time ran out. */
  readonly expired = new Set<string>();
  compacted = 0;
  /** The revision to which the last restore or recovery jumped. */
  restored = 0;
  private readonly cluster: Cluster;
  private readonly moments: Moment[] = [{ revision: 1, at: 0 }];
  private readonly byKey = new Map<string, Version[]>();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  get revision(): number {
    return present(this.moments.at(-1), "a store has a revision").revision;
  }

  revisionAt(time: number): number {
    return this.moments.findLast(({ at }) => at <= time)?.revision ?? 0;
  }

  /** Whether `holds` is true of some revision from `floor` on. */
  some(floor: number, holds: (revision: number) => boolean): boolean {
    return (this.moments.findLast(({ revision }) => revision < floor || holds(revision))?.revision ?? -1) >= floor;
  }

  /** The first change under `prefix` that follows a revision, or another change. */
  firstAfter(last: number | Version, prefix: string): Version | undefined {
    const { versions } = this;
    const at = typeof last === "number" ? versions.findLastIndex(({ revision }) => revision <= last) : versions.lastIndexOf(last);
    return versions.slice(at + 1).find(({ key }) => key.startsWith(prefix));
  }

  of(key: string): readonly Version[] {
    return this.byKey.get(key) ?? [];
  }

  /** All changes of the keys that begin with `prefix`, in their order. */
  under(prefix: string): readonly Version[] {
    return this.versions.filter(({ key }) => key.startsWith(prefix));
  }

  entry(key: string, revision = this.revision): Stored | undefined {
    return this.of(key).findLast((version) => version.revision <= revision)?.entry;
  }

  /** In the order of their keys. */
  entries(prefix: string, revision = this.revision): readonly Stored[] {
    const keys = [...this.byKey.keys()].filter((key) => key.startsWith(prefix));
    return keys.sort().flatMap((key) => this.entry(key, revision) ?? []);
  }

  /** The oldest key of a lock or election. */
  holder(name: string, revision = this.revision): Stored | undefined {
    return this.entries(`${name}/`, revision).toSorted((a, b) => a.createRevision - b.createRevision)[0];
  }

  deletion(key: string): Version | undefined {
    return this.of(key).find(({ entry }) => entry === undefined);
  }

  /** A server is about to apply these commands. */
  noteExpiries(payload: Uint8Array): void {
    for (const cursor = new BatchCursor(payload); cursor.nextGroup();) {
      while (cursor.nextCommand()) {
        const from = readSignature(payload, cursor.commandFrom, cursor.commandEnd, { caller: NOBODY, passwordStamp: 0 });
        const command = decodeCommand(payload.subarray(from, cursor.commandEnd));
        if (command.kind === "endLease") {
          this.expired.add(hexOf(command.lease));
        }
      }
    }
  }

  /** Copies what is new. It must run between any two events of the engine. */
  update(): void {
    for (const { server } of this.cluster.machines) {
      const store = server?.store;
      if (store !== undefined && !store.busy) {
        this.compacted = Math.max(this.compacted, store.compactedRevision);
        if (store.compactedRevision > this.revision) {
          this.copyAll(store);
        } else if (store.revision > this.revision) {
          this.copyEvents(store);
        }
      }
    }
  }

  private copyEvents(store: Pick<KvStore, "history">): void {
    const reader = store.history(this.revision + 1);
    while (reader.next()) {
      const event = reader.event(false);
      const entry = event.kind === "put" ? storedOf(event.pair) : undefined;
      this.add({ key: keyOf(event.kind === "put" ? event.pair.key : event.key), entry, revision: reader.revision, isRestored: false });
    }
    reader.close();
  }

  private copyAll(store: Pick<KvStore, "range" | "revision">): void {
    const result = store.range({ key: FIRST_KEY, rangeEnd: FIRST_KEY });
    const entries = new Map(("pairs" in result ? result.pairs : []).map((pair) => [keyOf(pair.key), storedOf(pair)]));
    this.restored = store.revision;
    for (const key of new Set([...this.byKey.keys(), ...entries.keys()])) {
      this.add({ key, entry: entries.get(key), revision: store.revision, isRestored: true });
    }
  }

  private add(change: Omit<Version, "at">): void {
    const version = { ...change, at: this.cluster.engine.now / MICROS_A_MILLI };
    this.versions.push(version);
    this.byKey.set(version.key, [...this.of(version.key), version]);
    if (version.revision > this.revision) {
      this.moments.push(version);
    }
  }
}

export function keyOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("utf8", ROOT.length);
}

/** Equal for equal entries. */
export function textOf(entry: Omit<Entry<unknown>, "keyBytes"> | undefined): string {
  return entry ? `${entry.key}=${entry.value}@${entry.revision}/${entry.createRevision}/${entry.version}/${entry.lease ?? "-"}` : "absent";
}

function hexOf(lease: bigint): string {
  return BigInt.asUintN(64, lease).toString(16).padStart(16, "0");
}

function storedOf({ key, value, modRevision, createRevision, version, lease }: Pair): Stored {
  const entry = { key: keyOf(key), value: Buffer.from(value).toString(), revision: modRevision, createRevision, version };
  return lease === 0n ? entry : { ...entry, lease: hexOf(lease) };
}
