/**
 * Runs the production recovery tool on copies of the remaining directories. The power may fail, and the tool then runs again. It is a
 * violation if the tool hangs or changes its input.
 */

import { present } from "../../src/base/assert.ts";
import { nextChance, nextInt, nextU32, type Prng, splitPrng } from "../../src/base/prng.ts";
import { NOTE_BYTES } from "../../src/core/kv/versions/left-values.ts";
import { prepareRecovery, type Recovery, RecoveryRefused } from "../../src/core/offline/forced-recovery.ts";
import type { Merged } from "../../src/core/offline/merge.ts";
import { recoveryReport } from "../../src/core/offline/recovery-report.ts";
import { type RestoreRequest, restore } from "../../src/core/offline/restore.ts";
import type { FileSystem } from "../../src/core/ports/file.ts";
import type { Random } from "../../src/core/ports/random.ts";
import { readDirectory } from "../../src/core/storage/directory/read-directory.ts";
import type { Address } from "../../src/paxos/terms/ids.ts";
import type { Durable } from "../../src/paxos/terms/record.ts";
import { MachineClock } from "../cluster/machine-clock.ts";
import { SimDisk } from "../disk/sim-disk.ts";
import { SimFileSystem } from "../disk/sim-file-system.ts";
import type { Engine } from "../engine/engine.ts";
import { MICROS_A_MILLI } from "../engine/engine.ts";
import { Host } from "../engine/host.ts";
import type { Tally } from "../engine/tally.ts";
import { Violation } from "../observer.ts";

/** A wall clock that is set, in 2027: the tool takes the next revision from it. */
const WALL_MICROS = 1_800_000_000_000_000;

/** The files of a data directory, by name. */
export type Files = ReadonlyMap<string, Uint8Array>;

/** The input of one recovery. */
export type Task = {
  /** Directories that are left, by their paths. */
  readonly from: ReadonlyMap<string, Files>;
  /** The address of the server that will run on the new one. */
  readonly address: Address;
  readonly segmentBytes: number;
  /** The other members leave the roster, as with `force_new_cluster`. */
  readonly isAlone?: boolean;
};

/** The input of a restore on one member. */
export type RestoreTask = Omit<Task, "from"> & Pick<RestoreRequest, "members" | "revisions"> & { readonly file: Uint8Array };

/** A finished recovery: the tool's `report`, the new directory's `files`, and the `durable` state that a start finds there. */
export type Made = {
  readonly kind: "made";
  readonly merged: Merged;
  readonly report: readonly string[];
  readonly durable: Durable;
  readonly files: Files;
};

/** The time and randomness of the operator's machine. */
export type Bench = { readonly engine: Engine; readonly tally: Tally; readonly prng: Prng };

/** How long the tool may take. */
const TOOL_MS = 60_000;
const SPEEDS = { diskMin: 20, diskMax: 200 };
/** The chance that the power goes while the new directory is made, and after how many effects at most. */
const POWER_CHANCE = 0.4;
const EFFECTS_MAX = 60;

/** Recovers as the task says; refused where the tool says so. */
export async function recoverOnBench(bench: Bench, task: Task): Promise<Made | { readonly kind: "refused"; readonly text: string }> {
  const tool = new Tool(bench, task);
  const recovery = await tool.prepare("/new");
  if (recovery instanceof RecoveryRefused) {
    return { kind: "refused", text: recovery.message };
  }
  const report = recoveryReport(recovery, "/new", task.address);
  const directory = (await tool.carryOut(recovery)) ? "/new" : await tool.again("/again");
  return { kind: "made", merged: recovery.merged, report, ...(await tool.result(directory)) };
}

/** Returns the files of the restored directory. */
export async function restoreOnBench(bench: Bench, task: RestoreTask): Promise<Files> {
  const tool = new Tool(bench, { ...task, from: new Map([["/backup", new Map([["snapshot", task.file]])]]) });
  await tool.restore(task, "/backup/snapshot", "/new");
  return (await tool.result("/new")).files;
}

class Tool {
  private readonly bench: Bench;
  private readonly task: Task;
  private readonly disk: SimDisk;
  private readonly clock: MachineClock;
  private readonly random: Random;
  private lives = 0;
  /** The present process of the tool, and the disk as it sees it. */
  private run: { readonly host: Host; readonly files: FileSystem };

  constructor(bench: Bench, task: Task) {
    const { engine, tally, prng } = bench;
    this.bench = bench;
    this.task = task;
    this.disk = new SimDisk({ engine, tally, prng: splitPrng(prng), speeds: SPEEDS });
    this.clock = new MachineClock(engine, { mono: 0, wall: WALL_MICROS });
    this.random = { bytes: (count) => Uint8Array.from({ length: count }, () => nextU32(prng) & 0xff) };
    this.run = this.begin();
    for (const [path, files] of task.from) {
      this.disk.place(path, files);
    }
  }

  private begin(): Tool["run"] {
    this.lives++;
    const host = new Host(this.bench.engine, { index: -1, life: this.lives }, () => {});
    return { host, files: new SimFileSystem(this.disk, host) };
  }

  /** Lets the tool read the directories. Returns its plan or its refusal. */
  async prepare(to: string): Promise<Recovery | RecoveryRefused> {
    const { task, random } = this;
    const { host, files } = this.run;
    const done = await this.finish(
      prepareRecovery({
        fileSystem: files,
        clock: this.clock.portOf(host),
        random,
        segmentBytes: task.segmentBytes,
        from: [...task.from.keys()],
        to,
        address: task.address,
        isAlone: task.isAlone === true,
      }).catch((error: unknown) => {
        if (error instanceof RecoveryRefused) {
          return error;
        }
        throw new Violation("recover", `whole directories cannot be read: ${error instanceof Error ? error.message : String(error)}`);
      }),
    );
    return present(done, "nothing ends the tool before it writes");
  }

  async restore(task: RestoreTask, file: string, directory: string): Promise<void> {
    const { host, files } = this.run;
    const tools = { fileSystem: files, clock: this.clock.portOf(host), random: this.random, segmentBytes: task.segmentBytes };
    await this.finish(restore({ ...task, file, directory }, { ...tools, keptBytesMax: NOTE_BYTES }));
  }

  /** False if the power went meanwhile. */
  async carryOut(recovery: Recovery): Promise<boolean> {
    const { prng, tally } = this.bench;
    const { host } = this.run;
    if (nextChance(prng, POWER_CHANCE)) {
      host.planCrash({ boundary: null, count: nextInt(prng, 1, EFFECTS_MAX + 1), after: nextChance(prng, 0.5) });
    }
    await this.finish(recovery.carryOut());
    host.planCrash(null);
    if (host.alive) {
      await this.finish(recovery.release());
      return true;
    }
    tally.add("recovery interrupted");
    this.disk.losePower();
    this.run = this.begin();
    return false;
  }

  /** A second try, into another directory: nothing that the first one left counts. */
  async again(to: string): Promise<string> {
    const recovery = await this.prepare(to);
    if (recovery instanceof RecoveryRefused) {
      throw new Violation("recover", `a second try is refused: ${recovery.message}`);
    }
    await this.finish(recovery.carryOut());
    await this.finish(recovery.release());
    return to;
  }

  /** Cuts the power as soon as the tool is done, and reads what a start would find. */
  async result(directory: string): Promise<Pick<Made, "durable" | "files">> {
    this.run.host.kill();
    this.disk.losePower();
    this.run = this.begin();
    const read = present(await this.finish(readDirectory(this.run.files, directory)), "nothing ends the tool any more");
    await this.finish(read.release());
    const copy = this.disk.copy();
    for (const [path, files] of this.task.from) {
      demandSame(path, files, copy.get(path));
    }
    return { durable: read.durable, files: present(copy.get(directory), "the directory was made") };
  }

  /** Waits for work of the tool; null if the power went. */
  private async finish<T>(work: Promise<T>): Promise<T | null> {
    const { engine } = this.bench;
    const { host } = this.run;
    const end = engine.now + TOOL_MS * MICROS_A_MILLI;
    const value = await engine
      .finish(work, end, () => !host.alive)
      .catch((error: unknown) => {
        throw error instanceof Violation ? error : new Violation("recover", `the tool fails: ${String(error)}`);
      });
    if (value === null && host.alive) {
      throw new Violation("recover", `the tool is not done within ${TOOL_MS} ms`);
    }
    return host.alive ? value : null;
  }
}

function demandSame(path: string, before: Files, after: Files | undefined): void {
  const isSame = (name: string, content: Uint8Array): boolean => {
    const held = after?.get(name);
    return held !== undefined && held.length === content.length && held.every((byte, at) => byte === content[at]);
  };
  const changed = [...before].find(([name, content]) => !isSame(name, content));
  if (changed !== undefined || after?.size !== before.size) {
    throw new Violation("recover", `the tool changed ${path}, which it was to read: ${changed?.[0] ?? "other files"}`);
  }
}
