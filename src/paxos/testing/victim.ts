/**
 * One real replica among servers that say anything: its disk, its clock, and nobody who judges what it decides.
 * Everything that it writes must be read back by its next life, and every message that it sends must be encodable. It fails by throwing.
 */
import { assert } from "../../base/assert.ts";
import { ByteReader, ByteWriter } from "../../base/bytes.ts";
import { type Hash64, ZERO_HASH } from "../../base/hash64.ts";
import { nextChance, nextInt, type Prng } from "../../base/prng.ts";
import { encodeEnvelope } from "../codec/message-codec.ts";
import { readRecord, writeRecord } from "../codec/record-codec.ts";
import { canPropose, createReplica, type ReplicaOptions, type ReplicaState, snapshotBase, step } from "../replica.ts";
import type { Effect, Event } from "../terms/effect.ts";
import type { Address, Slot } from "../terms/ids.ts";
import type { Header, Message, SnapshotMeta } from "../terms/message.ts";
import { applyRecord, copyDurable, type Durable } from "../terms/record.ts";
import { randomBatch } from "./random-message.ts";

type WithoutNow<E> = E extends Event ? Omit<E, "now"> : never;

export class Victim {
  state: ReplicaState;
  /** It was told to end for good: removed, or in quarantine by the word of a majority. */
  hasHalted = false;
  now = 0;
  /** The cases that it reached, so that a test can require them. */
  readonly seen = new Set<string>();
  private readonly prng: Prng;
  private readonly options: ReplicaOptions;
  private readonly disk: Durable;
  private unsynced: Extract<Effect, { kind: "persist" }>[] = [];
  /** Events that its storage has yet to report. */
  private due: WithoutNow<Event>[] = [];
  private nextId = 1;

  constructor(prng: Prng, options: ReplicaOptions, disk: Durable) {
    this.prng = prng;
    this.options = options;
    this.disk = disk;
    this.state = this.restart();
  }

  /** A new life on what the disk holds: nothing that anyone made it write may keep it from starting. */
  restart(): ReplicaState {
    this.unsynced = [];
    this.due = [];
    applyRecord(this.disk, { kind: "boot", diskId: this.disk.diskId, boot: this.disk.boot + 1, start: nextInt(this.prng, 1, 1_000_000) });
    this.state = createReplica({ ...this.options, seed: nextInt(this.prng, 0, 1_000_000) });
    this.deliver({ kind: "start", durable: copyDurable(this.disk) });
    return this.state;
  }

  hear(address: Address, header: Header, message: Message): void {
    this.deliver({ kind: "receive", address, header, message });
  }

  /** Something happens that no other server causes: time, the disk, a client, an operator, a crash. */
  live(): void {
    const { prng } = this;
    this.now += nextInt(prng, 0, nextChance(prng, 0.05) ? 3_000_000 : 30_000);
    const report = this.due.shift();
    const id = this.nextId++;
    switch (nextInt(prng, 0, 12)) {
      case 0:
        return this.deliver({ kind: "read", id });
      case 1:
        return canPropose(this.state) ? this.deliver({ kind: "propose", batch: randomBatch(prng) }) : undefined;
      case 2:
        return this.deliver({
          kind: "change",
          id,
          change: { kind: "promote", replica: this.disk.replica },
          deadline: this.now + 1_000_000,
        });
      case 3:
        return nextChance(prng, 0.2) ? void this.restart() : this.deliver({ kind: "nominate" });
      case 4:
        return this.takeSnapshot();
      case 5:
      case 6:
      case 7:
        return this.sync();
      default:
        return this.deliver(report ?? { kind: "tick" });
    }
  }

  private deliver(event: WithoutNow<Event>): void {
    if (!this.hasHalted) {
      for (const effect of step(this.state, { ...event, now: this.now } as Event)) {
        this.run(effect);
      }
    }
  }

  private run(effect: Effect): void {
    this.seen.add(effect.kind === "apply" ? `apply ${effect.batch.kind}` : effect.kind);
    if (effect.kind === "coordination" && effect.active) {
      this.seen.add("coordinates");
    }
    switch (effect.kind) {
      case "send":
        encodeEnvelope(effect.header, effect.message);
        return;
      case "persist":
        this.unsynced.push(effect);
        return;
      case "storeChunk":
        this.due.push({ kind: "chunkStored", index: effect.index, chunk: effect.chunk });
        return;
      case "loadSnapshot":
        this.due.push({ kind: "snapshotLoaded", meta: effect.meta, ok: nextChance(this.prng, 0.8) });
        return;
      case "halt":
      case "quarantined":
        this.hasHalted = true;
        return;
      default:
        return;
    }
  }

  private sync(): void {
    const synced = this.unsynced.splice(0);
    const last = synced.at(-1);
    for (const { records, thenSend } of synced) {
      for (const record of records) {
        const bytes = new ByteWriter();
        writeRecord(bytes, record);
        const reader = new ByteReader(bytes.finish().slice());
        applyRecord(this.disk, readRecord(reader));
        assert(reader.remaining === 0, "a record is read back whole");
      }
      for (const { header, message } of thenSend) {
        encodeEnvelope(header, message);
      }
    }
    if (last !== undefined) {
      this.deliver({ kind: "persisted", lsn: last.lsn });
    }
  }

  private takeSnapshot(): void {
    const { decided, durable } = this.state;
    if (decided > Math.max(durable.trimmed, durable.snapshot?.index ?? 0)) {
      this.deliver({ kind: "snapshotTaken", meta: this.metaOf(decided, ZERO_HASH) });
    }
  }

  private metaOf(index: Slot, hash: Hash64): SnapshotMeta {
    return { index, stateHash: hash, ...snapshotBase(this.state, index), chunks: 1, bytes: 1, hash };
  }
}
