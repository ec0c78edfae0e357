/** What a write must pass before it is queued: room on the disk and in memory, its size, its caller's rights, the cluster's level. */
import { LEVEL_MAX, type LevelRules, lowestLevel, rulesOf } from "../../base/levels.js";
import { MICROS_A_MILLI } from "../../base/time.js";
import { currentLevel, hasIdentity, type ReplicaStatus } from "../../paxos/replica.js";
import { type Caller, NOBODY } from "../kv/auth/model.js";
import { stampOf } from "../kv/auth/rights.js";
import { type Command, encodeCommand, encodeSigned, levelOfCommand } from "../kv/operations/command.js";
import type { Lifecycle } from "./lifecycle/lifecycle.js";
import type { ReplicaDriver } from "./loop/replica-driver.js";
import type { DiskMonitor } from "./monitors/disk-monitor.js";
import type { MemoryMonitor } from "./monitors/memory-monitor.js";
import { Arena } from "./requests/arena.js";
import type { Changes } from "./requests/changes.js";
import { whatIsMissing } from "./requests/explain.js";
import { checkAtDoor, type Reader, SecondLooks } from "./requests/rights-gate.js";
import type { WriteNumber, WriteWaiter } from "./requests/write.js";
import type { WriteQueue } from "./requests/write-queue.js";
import type { ServerOptions } from "./terms/server-options.js";
import { StoreError } from "./terms/store-error.js";

/** The largest command that fits, alone, in a batch and in a Forward. */
export function commandBytesMax({ batchBytesMax }: LevelRules): number {
  return batchBytesMax - 1024;
}

export type AdmittingServer = Reader & { replicaStatus(): ReplicaStatus };

type Parts = Pick<ServerOptions, "clock" | "finishesUpgrade" | "buffers"> & {
  readonly server: AdmittingServer;
  readonly life: Lifecycle;
  readonly driver: ReplicaDriver;
  readonly disk: DiskMonitor;
  readonly memory: MemoryMonitor;
  readonly changes: Changes;
  readonly writes: WriteQueue;
};

export class Admission {
  private readonly parts: Parts;
  private readonly arena = new Arena();
  private readonly secondLooks: SecondLooks;

  constructor(parts: Parts) {
    this.parts = parts;
    this.secondLooks = new SecondLooks(parts.server, parts.buffers);
  }

  submit(command: Command, waiter: WriteWaiter, number: WriteNumber | undefined, caller: Caller): void {
    const { server, life, driver, writes } = this.parts;
    const refusal = life.serves ? this.shortage(command) : life.absence();
    if (refusal !== null) {
      waiter.fail(refusal);
      return;
    }
    const { store } = server;
    const level = currentLevel(driver.replica);
    const encoded =
      caller !== NOBODY && (rulesOf(level).hasUsers || command.kind === "auth")
        ? encodeSigned({ caller, passwordStamp: stampOf(store.auth, caller) }, command, this.arena.take)
        : encodeCommand(command, this.arena.take);
    const levelBySize = lowestLevel((rules) => encoded.length <= commandBytesMax(rules));
    if (levelBySize === undefined) {
      const text = `The write takes ${encoded.length} bytes, at most ${commandBytesMax(rulesOf(LEVEL_MAX))} are allowed. Nothing was written.`;
      waiter.fail(new StoreError("too-large", "not-applied", text));
      return;
    }
    const needed = level === LEVEL_MAX ? level : Math.max(levelBySize, levelOfCommand(command));
    if (store.auth.isEnabled && checkAtDoor(store, caller, command, number) !== undefined) {
      this.secondLooks.take({ encoded, caller, number, waiter }, () => writes.submit(encoded, waiter, number, caller));
    } else if (needed <= level) {
      writes.submit(encoded, waiter, number, caller);
    } else if (hasIdentity(driver.replica)) {
      void this.reachLevel(needed, waiter, () =>
        life.serves ? writes.submit(encoded, waiter, number, caller) : waiter.fail(life.absence()),
      );
    } else {
      waiter.fail(new StoreError("unavailable", "not-applied", whatIsMissing(this.parts.server.replicaStatus())));
    }
  }

  private shortage(command: Command): StoreError | null {
    const { refusal } = this.parts.disk;
    return refusal === null
      ? this.parts.memory.refusalOf(command)
      : new StoreError("no-space", "not-applied", `${refusal} Nothing was written.`, "disk-full");
  }

  /** A command above the cluster's level is refused with the remedy, unless a local cluster finishes its upgrade (PROTOCOL §4.10). */
  private async reachLevel(needed: number, waiter: WriteWaiter, submit: () => void): Promise<void> {
    const { finishesUpgrade, clock, changes, life, driver } = this.parts;
    const level = currentLevel(driver.replica);
    const withinMs = (waiter.deadline - clock.nowMicros()) / MICROS_A_MILLI;
    const outcome = finishesUpgrade === true ? await changes.request({ kind: "raiseLevel", level: needed }, withinMs) : null;
    if (outcome?.ok === true) {
      life.guard(submit);
      return;
    }
    const remedy = outcome?.text ?? "Upgrade every server, then run `synod upgrade finish`.";
    const text = `This request needs cluster level ${needed}, and the cluster is at level ${level}. ${remedy} Nothing was written.`;
    waiter.fail(new StoreError("old-level", "not-applied", text));
  }
}
