/**
 * One server of a transcript: the real core, a disk that syncs when it is told to, and a state machine that is a
 * hash. Runs the effects one by one, and lets server-checks.ts see each step. It has no time, no
 * network and no randomness of its own: the transcript decides when things happen and what is lost.
 */
import { assert, present, unreachable } from "../../base/assert.ts";
import { ByteReader, ByteWriter, concatBytes } from "../../base/bytes.ts";
import { chainHash, type Hash64, hashBytes, ZERO_HASH } from "../../base/hash64.ts";
import { crc32 } from "../../base/native.ts";
import { readHash, writeHash } from "../codec/message-fields.ts";
import { foundersConfiguration } from "../membership/restored.ts";
import { createReplica, type ReplicaOptions, type ReplicaState, snapshotBase, step } from "../replica.ts";
import type { Batch } from "../terms/batch.ts";
import type { Effect, Event } from "../terms/effect.ts";
import { type Address, type DiskId, type Micros, SLOT_ZERO, type Slot, slot } from "../terms/ids.ts";
import type { Header, Message, SnapshotMeta } from "../terms/message.ts";
import { applyRecord, copyDurable, type Durable, emptyDurable } from "../terms/record.ts";
import type { History } from "./invariants/cluster.ts";
import { ServerChecks } from "./server-checks.ts";

export type PersistEffect = Extract<Effect, { kind: "persist" }>;
export type SnapshotFile = { readonly meta: SnapshotMeta; readonly chunks: Map<number, Uint8Array> };

/** A disk: `durable` is synced, and `queue` was written since and may be lost from the end. */
export type ScriptedDisk = {
  durable: Durable;
  queue: PersistEffect[];
  readonly snapshots: Map<Slot, SnapshotFile>;
  incoming: SnapshotFile | null;
};

/** The callbacks of the transcript that drives a server. */
export type ScriptedHooks = {
  readonly send: (from: ScriptedServer, to: readonly Address[], header: Header, message: Message) => void;
  /** The server itself will want this event in its present life, some time later. */
  readonly later: (server: ScriptedServer, make: (now: Micros) => Event) => void;
  /** Whether the disk takes a snapshot chunk just now. */
  readonly takesChunk: (server: ScriptedServer) => boolean;
  /** After an effect was run. */
  readonly ran: (server: ScriptedServer, effect: Effect) => void;
};

/** Bytes of one chunk: a snapshot has several, so that a transfer can be cut in the middle. */
const CHUNK_BYTES = 8;

export class ScriptedServer {
  /** Read at each start. */
  options: ReplicaOptions;
  disk: ScriptedDisk;
  /** The state machine: what it applied, as a hash. */
  machine: { index: Slot; hash: Hash64 };
  /** Null while the process is down. */
  state: ReplicaState | null = null;
  private readonly hooks: ScriptedHooks;
  /** Null if the invariants are off. */
  private readonly checks: ServerChecks | null;
  /** Names each start, whatever its disk says of those before. */
  private starts = 0;

  constructor(parts: { options: ReplicaOptions; disk: DiskId; hooks: ScriptedHooks; history: History | null }) {
    this.options = parts.options;
    this.hooks = parts.hooks;
    this.checks = parts.history && new ServerChecks(this, parts.history);
    this.disk = { durable: emptyDurable(parts.disk), queue: [], snapshots: new Map(), incoming: null };
    this.machine = { index: SLOT_ZERO, hash: ZERO_HASH };
  }

  get address(): Address {
    return this.options.address;
  }

  /** Which life this is: the boot count, 0 before the first. */
  get life(): number {
    return this.disk.durable.boot;
  }

  /** Starts the process on what the disk holds: the boot count is raised and synced first. Returns the effects of `start`, not yet run. */
  start(now: Micros): readonly Effect[] {
    assert(this.state === null && this.disk.queue.length === 0, "a server starts once it is down");
    applyRecord(this.disk.durable, { kind: "boot", diskId: this.disk.durable.diskId, boot: this.life + 1, start: ++this.starts });
    this.checks?.started();
    this.loadMachine();
    this.state = createReplica({ ...this.options, seed: this.options.seed + this.life });
    return this.deliver({ kind: "start", durable: copyDurable(this.disk.durable), now });
  }

  /** From slot 1 on its disk holds these values as decided, whatever the others decided: its log is judged by itself from now on. */
  learnOther(decided: readonly Batch[]): void {
    this.checks?.diverged(decided);
    decided.forEach((batch, i) => {
      applyRecord(this.disk.durable, { kind: "learn", slot: slot(i + 1), batch });
    });
  }

  /** The cluster that it founds gets another id than the first, and is judged by itself. */
  foundApart(history: History): void {
    this.options = { ...this.options, seed: this.options.seed + 1000 };
    this.checks?.judgeBy(history);
  }

  /** Makes the empty disk that of a restored founder, with the state after `batch` in slot 1. */
  restore(batch: Batch): void {
    const { durable } = this.disk;
    const configuration = foundersConfiguration(this.options.list, this.address, durable.diskId);
    const base = { index: slot(1), chain: chainHash(ZERO_HASH, batch.digest), configuration };
    applyRecord(durable, { kind: "snapshotInstalled", meta: this.writeSnapshot(base, batch.digest) });
    this.checks?.restoredFrom(batch);
  }

  /** A copy of the synced state. */
  copyDisk(): ScriptedDisk {
    const { durable, snapshots } = this.disk;
    return { durable: copyDurable(durable), queue: [], snapshots: new Map(snapshots), incoming: null };
  }

  /** An older copy takes the place of the disk, while the server is down. Its earlier promises are no longer checked. */
  putBack(copy: ScriptedDisk): void {
    assert(this.state === null, "a disk is exchanged while its server is down");
    this.disk = copy;
    this.checks?.forgetPledges();
  }

  /** The process ends at once. Of what was written but not synced the first `kept` persists survive. */
  crash(kept: number): void {
    for (const effect of this.disk.queue.splice(0).slice(0, kept)) {
      this.applySynced(effect);
    }
    this.state = null;
    this.disk.incoming = null;
  }

  /** One step of the core, checked. The effects are not yet run. */
  deliver(event: Event): readonly Effect[] {
    const state = present(this.state, "a server that is down gets no events");
    return this.checks === null ? step(state, event) : this.checks.step(state, event);
  }

  /** Runs one effect; a crash may come between any two. */
  run(effect: Effect): void {
    switch (effect.kind) {
      case "send":
        this.hooks.send(this, effect.to, effect.header, effect.message);
        break;
      case "persist":
        this.disk.queue.push(effect);
        break;
      case "apply":
        assert(effect.slot === this.machine.index + 1, `slot ${effect.slot} is applied next to ${this.machine.index}`);
        this.machine = { index: effect.slot, hash: chainHash(effect.slot === 1 ? this.origin() : this.machine.hash, effect.batch.digest) };
        break;
      case "readReady":
        assert(effect.index <= this.machine.index, "a read is answered from a state that has applied its slot");
        break;
      case "sendEvicted":
        this.sendEvicted(effect);
        break;
      case "sendChunk":
        this.sendChunk(effect);
        break;
      case "receiveSnapshot":
        this.disk.incoming = { meta: effect.meta, chunks: new Map() };
        break;
      case "storeChunk":
        this.storeChunk(effect);
        break;
      case "loadSnapshot":
        this.hooks.later(this, (now) => ({ kind: "snapshotLoaded", meta: effect.meta, ok: this.install(effect.meta), now }));
        break;
      case "takeSnapshot":
        this.snapshotSoon();
        break;
      case "trim":
      case "changeDone":
      case "dial":
      case "forget":
      case "refused":
      case "coordination":
      case "handoverDone":
      case "wake":
      case "notice":
      case "leaving":
      case "quarantined":
      case "halt":
        break;
      default:
        unreachable(effect);
    }
    this.hooks.ran(this, effect);
  }

  /** The state before slot 1, which a real server takes from its first configuration too. */
  private origin(): Hash64 {
    const origin = this.state?.durable.trimmedConfiguration?.origin;
    return origin === undefined ? ZERO_HASH : hashBytes(origin);
  }

  /** A peer that joins needs a snapshot. */
  private snapshotSoon(): void {
    const meta = this.takeSnapshot();
    if (meta !== null) {
      this.hooks.later(this, (now) => ({ kind: "snapshotTaken", meta, now }));
    }
  }

  /** Syncs the oldest `count` persists; their pledges are returned in order, to be sent before the `persisted` event. */
  sync(count: number): { readonly lsn: number; readonly sends: PersistEffect["thenSend"] } {
    const synced = this.disk.queue.splice(0, count);
    for (const effect of synced) {
      this.applySynced(effect);
    }
    return { lsn: synced.at(-1)?.lsn ?? 0, sends: synced.flatMap((effect) => effect.thenSend) };
  }

  /** A pledge whose record is synced leaves. */
  sendPledge(pledge: PersistEffect["thenSend"][number]): void {
    this.checks?.pledged(pledge);
    this.hooks.send(this, pledge.to, pledge.header, pledge.message);
  }

  /** Writes a snapshot of the machine's state; null where there is nothing new. The driver delivers `snapshotTaken` some time later. */
  takeSnapshot(): SnapshotMeta | null {
    const { state } = this;
    const { index, hash } = this.machine;
    if (state === null || index !== state.decided || index <= (state.durable.snapshot?.index ?? 0)) {
      return null;
    }
    return this.writeSnapshot({ index, ...snapshotBase(state, index) }, hash);
  }

  private writeSnapshot(base: Pick<SnapshotMeta, "index" | "chain" | "configuration">, hash: Hash64): SnapshotMeta {
    const { index } = base;
    const bytes = new ByteWriter().u64(index);
    writeHash(bytes, hash);
    const content = bytes.raw(new Uint8Array(4)).finish();
    const chunks = chunksOf(content);
    const meta: SnapshotMeta = {
      ...base,
      stateHash: hash,
      chunks: chunks.size,
      bytes: content.length,
      hash: hashBytes(content),
    };
    this.disk.snapshots.set(index, { meta, chunks });
    return meta;
  }

  private applySynced(effect: PersistEffect): void {
    const { durable } = this.disk;
    for (const record of effect.records) {
      applyRecord(durable, record);
      this.checks?.synced(record);
      if (record.kind === "snapshot" || record.kind === "snapshotInstalled") {
        for (const index of this.disk.snapshots.keys()) {
          if (index < record.meta.index) {
            this.disk.snapshots.delete(index);
          }
        }
      }
    }
  }

  /** The machine of a new life is the newest durable snapshot. */
  private loadMachine(): void {
    const index = this.disk.durable.snapshot?.index;
    this.machine = { index: SLOT_ZERO, hash: ZERO_HASH };
    if (index !== undefined) {
      const file = present(this.disk.snapshots.get(index), "the file of a durable snapshot is there");
      this.machine = machineOf(file);
    }
  }

  private sendEvicted({ to, header, reply, digests }: Extract<Effect, { kind: "sendEvicted" }>): void {
    const { learned, accepted } = this.disk.durable;
    const entries = digests.map((digest, i) => {
      const slot = (reply.from + i) as Slot;
      const batch = learned.get(slot) ?? accepted.get(slot)?.batch;
      assert(batch?.digest === digest, `the evicted batch of slot ${slot} is on disk`);
      return batch;
    });
    this.hooks.send(this, [to], header, { ...reply, entries: [...entries, ...reply.entries] });
  }

  private sendChunk({ to, header, index, chunk }: Extract<Effect, { kind: "sendChunk" }>): void {
    const bytes = this.disk.snapshots.get(index)?.chunks.get(chunk);
    if (bytes !== undefined) {
      this.hooks.send(this, [to], header, { kind: "snapshotChunk", index, chunk, bytes, crc: crc32(bytes) });
    }
  }

  private storeChunk({ index, chunk, bytes }: Extract<Effect, { kind: "storeChunk" }>): void {
    const { incoming } = this.disk;
    assert(incoming !== null && incoming.meta.index === index, "a chunk is stored of the snapshot that is being received");
    if (!this.hooks.takesChunk(this)) {
      return;
    }
    incoming.chunks.set(chunk, bytes);
    this.hooks.later(this, (now) => ({ kind: "chunkStored", index, chunk, now }));
  }

  /** Verifies what was received and puts it in place of the machine's state. */
  private install(meta: SnapshotMeta): boolean {
    const { incoming } = this.disk;
    assert(incoming !== null && incoming.meta.index === meta.index, "the snapshot to be loaded is the one that was received");
    if (incoming.chunks.size !== meta.chunks || hashBytes(contentOf(incoming)) !== meta.hash) {
      return false;
    }
    this.checks?.installing(meta);
    this.disk.snapshots.set(meta.index, incoming);
    this.disk.incoming = null;
    this.machine = machineOf(incoming);
    assert(this.machine.hash === meta.stateHash, "a snapshot holds the state that its record names");
    return true;
  }
}

function contentOf(file: SnapshotFile): Uint8Array {
  return concatBytes([...file.chunks].sort(([a], [b]) => a - b).map(([, bytes]) => bytes));
}

function machineOf(file: SnapshotFile): { index: Slot; hash: Hash64 } {
  const reader = new ByteReader(contentOf(file));
  assert(reader.u64() === file.meta.index, "a snapshot holds the state of its own slot");
  return { index: file.meta.index, hash: readHash(reader) };
}

function chunksOf(content: Uint8Array): Map<number, Uint8Array> {
  const chunks = new Map<number, Uint8Array>();
  for (let at = 0; at < content.length; at += CHUNK_BYTES) {
    chunks.set(chunks.size, content.slice(at, at + CHUNK_BYTES));
  }
  return chunks;
}
