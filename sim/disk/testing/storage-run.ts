/**
 * The real storage over a simulated disk, for tests: lives of processes, driven by virtual time, with a model of what the log
 * must give back. One scripted life uses every part of the storage.
 */
import assert from "node:assert/strict";
import { hashBytes } from "../../../src/base/hash64.ts";
import { nextChance, nextInt, type Prng, seedPrng, splitPrng } from "../../../src/base/prng.ts";
import type { Clock } from "../../../src/core/ports/clock.ts";
import type { FileSystem } from "../../../src/core/ports/file.ts";
import { openStorage, type Storage } from "../../../src/core/storage/storage.ts";
import { StorageFailure } from "../../../src/core/storage/storage-failure.ts";
import {
  accept,
  checkSnapshot,
  chunksAt,
  commit,
  DIRECTORY,
  IDENTITY,
  Model,
  payload,
  SMALL_SEGMENT,
  seededRandom,
  snapshotBase,
  takeSnapshot,
  textOf,
  trimTo,
} from "../../../src/core/storage/testing/storage-world.ts";
import { ballot } from "../../../src/paxos/terms/ballot.ts";
import { commandsBatch } from "../../../src/paxos/terms/batch.ts";
import { slot } from "../../../src/paxos/terms/ids.ts";
import type { SnapshotMeta } from "../../../src/paxos/terms/message.ts";
import type { WalRecord } from "../../../src/paxos/terms/record.ts";
import { MachineClock } from "../../cluster/machine-clock.ts";
import { Engine } from "../../engine/engine.ts";
import { type CrashPlan, Host } from "../../engine/host.ts";
import { Tally } from "../../engine/tally.ts";
import { drain } from "../../testing/drain.ts";
import { SimDisk, type SimDiskOptions } from "../sim-disk.ts";
import { SimFileSystem } from "../sim-file-system.ts";

const FOREVER_MICROS = 3_600_000_000;

/** One process, its ports, and the failures that its storage reported. */
export type Life = { readonly host: Host; readonly fileSystem: FileSystem; readonly clock: Clock; readonly failures: StorageFailure[] };

/** The speed and size of the disk, and the size of segments. */
export type WorldOptions = Partial<Pick<SimDiskOptions, "speeds">> & { readonly capacity?: number; readonly segmentBytes?: number };

/** One disk, across the lives of its storage. */
export class StorageRun {
  readonly engine = new Engine(drain);
  readonly tally = new Tally();
  readonly disk: SimDisk;
  /** Commits asked for, as the model has them, and how many of them were acknowledged. */
  readonly model = new Model();
  readonly commits = { issued: 0, acknowledged: 0 };
  private readonly segmentBytes: number;
  private readonly prng: Prng;
  private readonly ended = new Set<Host>();
  private lives = 0;

  constructor(seed: number, options: WorldOptions = {}) {
    this.prng = seedPrng(seed);
    const { segmentBytes = SMALL_SEGMENT, capacity = Number.POSITIVE_INFINITY, ...others } = options;
    this.segmentBytes = segmentBytes;
    this.disk = new SimDisk({
      engine: this.engine,
      prng: splitPrng(this.prng),
      speeds: { diskMin: 50, diskMax: 400 },
      tally: this.tally,
      ...others,
    });
    this.disk.capacity = capacity;
  }

  /** A process begins. `power`: a planned crash takes the power with it. */
  begin(plan: CrashPlan | null = null, power = false): Life {
    this.lives++;
    const host: Host = new Host(this.engine, { index: 0, life: this.lives }, () => this.end(host, power));
    const clock = new MachineClock(this.engine, { mono: 0, wall: 0 }).portOf(host);
    host.planCrash(plan);
    return { host, clock, fileSystem: new SimFileSystem(this.disk, host), failures: [] };
  }

  /** The process dies, if it has not; and the power goes, if so wished. */
  end(host: Host, power: boolean): void {
    if (!this.ended.has(host)) {
      this.ended.add(host);
      host.kill();
      this.clear(power);
    }
  }

  private clear(power: boolean): void {
    if (power) {
      this.disk.losePower();
    }
    this.disk.left();
  }

  open(life: Life): Promise<Storage> {
    return openStorage({
      fileSystem: life.fileSystem,
      clock: life.clock,
      random: seededRandom(life.host.life),
      directory: DIRECTORY,
      segmentBytes: this.segmentBytes,
      reserveBytes: 0,
      onFailure: (failure) => life.failures.push(failure),
    });
  }

  /** Runs until `work` settles. Returns null if the process dies or its storage fails first. */
  during<T>(life: Life, work: Promise<T>): Promise<T | StorageFailure | null> {
    const isOver = (): boolean => !life.host.alive || life.failures.length > 0;
    return this.engine
      .finish(work, this.engine.now + FOREVER_MICROS, isOver)
      .catch((error: unknown) => (error instanceof StorageFailure ? error : Promise.reject(error)));
  }

  /** Opens in a new life and checks that every acknowledged commit is there; the storage, and its life. */
  async reopen(what: string): Promise<{ readonly life: Life; readonly storage: Storage }> {
    const life = this.begin();
    const storage = await this.during(life, this.open(life));
    assert.ok(storage !== null && !(storage instanceof StorageFailure), `${what}: ${storage}`);
    this.check(storage, what);
    assert.equal(await this.during(life, checkSnapshot(storage)), undefined, what);
    return { life, storage };
  }

  /** Checks that the recovered state includes every acknowledged commit. With `older` it may use an older snapshot. */
  check(storage: Storage, what: string, older = false): void {
    const text = (whole: string): string => (older ? whole.replace(/"snapshot":.*?,"trimmed":/, "") : whole);
    const found = this.model.texts.map(text).lastIndexOf(text(textOf(storage.durable)));
    assert.notEqual(found, -1, `${what}: the recovered state never was\n${textOf(storage.durable)}`);
    assert.ok(found >= this.commits.acknowledged, `${what}: ${this.commits.acknowledged} acknowledged, ${found} left`);
    this.model.rewindTo(found, storage.durable);
    this.commits.issued = found;
    this.commits.acknowledged = found;
  }

  async commit(life: Life, storage: Storage, records: readonly WalRecord[]): Promise<void> {
    if (!life.host.alive) {
      await new Promise(() => {});
    }
    this.model.apply(records);
    this.commits.issued++;
    await commit(storage, records);
    this.commits.acknowledged = this.commits.issued;
  }

  /** A life that rolls, seals, snapshots, trims, recycles, installs and stops. */
  async script(life: Life): Promise<true> {
    const storage = await this.open(life);
    const prng = seedPrng(3);
    const go = (records: readonly WalRecord[]): Promise<void> => this.commit(life, storage, records);
    await go([IDENTITY]);
    await go([{ kind: "promise", ballot: ballot(1, 1) }]);
    for (let at = 1; at <= 6; at++) {
      await go([accept(at, 1, payload(prng, 1500)), { kind: "decided", slot: slot(at - 1) }]);
    }
    await pause(life, 12);
    await go([{ kind: "snapshot", meta: await takeSnapshot(storage.snapshots, 4) }]);
    await go([trimTo(4)]);
    await go([{ kind: "learn", slot: slot(7), batch: commandsBatch(payload(prng, 30)) }]);
    for (let at = 8; at <= 14; at++) {
      await go([accept(at, 2, payload(prng, 2500))]);
    }
    await go([accept(15, 2, payload(prng, SMALL_SEGMENT + 100))]);
    await go([{ kind: "snapshotInstalled", meta: await install(storage, 13) }]);
    for (let at = 16; at <= 18; at++) {
      await go([accept(at, 3, payload(prng, 2000))]);
    }
    await pause(life, 12);
    await storage.close();
    return true;
  }

  /** Makes `count` random operations: commits of all kinds, snapshots and pauses. */
  async commitAtRandom(life: Life, storage: Storage, count: number): Promise<true> {
    const prng = splitPrng(this.prng);
    const { durable } = this.model;
    if (durable.replica === 0) {
      await this.commit(life, storage, [IDENTITY]);
    }
    for (let i = 0; i < count; i++) {
      await this.randomOperation(life, storage, prng);
    }
    return true;
  }

  private async randomOperation(life: Life, storage: Storage, prng: Prng): Promise<void> {
    const { durable } = this.model;
    const top = Math.max(durable.trimmed, durable.snapshot?.index ?? 0, ...durable.accepted.keys(), ...durable.learned.keys());
    const index = storage.snapshots.latest()?.index ?? 0;
    const go = (records: readonly WalRecord[]): Promise<void> => this.commit(life, storage, records);
    const round = durable.promised.round + nextInt(prng, 0, 2);
    switch (nextInt(prng, 0, 10)) {
      case 0:
        return await go([{ kind: "promise", ballot: ballot(round, 1) }]);
      case 1:
        return await go([
          { kind: "learn", slot: slot(nextInt(prng, durable.trimmed + 1, top + 3)), batch: commandsBatch(payload(prng, 50)) },
        ]);
      case 2:
        return await go([{ kind: "decided", slot: slot(nextInt(prng, 0, top + 1)) }]);
      case 3:
        return top > index ? await go([{ kind: "snapshot", meta: await takeSnapshot(storage.snapshots, top) }]) : undefined;
      case 4:
        return index > durable.trimmed ? await go([trimTo(nextInt(prng, durable.trimmed + 1, index + 1))]) : undefined;
      case 5:
        return nextChance(prng, 0.3) ? await go([{ kind: "snapshotInstalled", meta: await install(storage, top + 2) }]) : undefined;
      case 6:
        return await pause(life, nextInt(prng, 1, 40));
      default: {
        const count = nextInt(prng, 1, 4);
        const bytes = nextChance(prng, 0.05) ? 20_000 : nextInt(prng, 0, 4000);
        return await go(Array.from({ length: count }, (_, i) => accept(top + 1 + i, round, payload(prng, bytes))));
      }
    }
  }
}

/** Waits on the virtual clock of `life`. */
export function pause(life: Life, millis: number): Promise<void> {
  return new Promise((resolve) => life.clock.after(millis, resolve));
}

/** The names, sizes and hashes of all files. */
export function fingerprint(disk: SimDisk): string {
  const parts: string[] = [];
  for (const [path, names] of disk.copy()) {
    for (const [name, content] of names) {
      parts.push(`${path}/${name} ${content.length} ${hashBytes(content)}`);
    }
  }
  return parts.join("\n");
}

async function install(storage: Storage, index: number): Promise<SnapshotMeta> {
  const writer = await storage.snapshots.create(snapshotBase(index));
  for (const chunk of chunksAt(index)) {
    await writer.push(chunk);
  }
  const meta = await writer.finish();
  const receiver = await storage.snapshots.receive(meta);
  for (const [i, chunk] of chunksAt(index).entries()) {
    await receiver.storeChunk(i, chunk);
  }
  assert.equal(await receiver.finish(), true);
  return meta;
}
