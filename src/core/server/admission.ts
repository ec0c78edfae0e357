/** What a write must pass before it is queued: room on the disk and in memory, its size, and its caller's rights. */
import { BATCH_PAYLOAD_MAX } from "../../paxos/terms/batch.ts";
import { type Caller, NOBODY } from "../kv/auth/model.ts";
import { stampOf } from "../kv/auth/rights.ts";
import { type Command, encodeCommand, encodeSigned } from "../kv/operations/command.ts";
import type { Lifecycle } from "./lifecycle/lifecycle.ts";
import type { DiskMonitor } from "./monitors/disk-monitor.ts";
import type { MemoryMonitor } from "./monitors/memory-monitor.ts";
import { Arena } from "./requests/arena.ts";
import { checkAtDoor, type Reader, SecondLooks } from "./requests/rights-gate.ts";
import type { WriteNumber, WriteWaiter } from "./requests/write.ts";
import type { WriteQueue } from "./requests/write-queue.ts";
import type { ServerOptions } from "./terms/server-options.ts";
import { StoreError } from "./terms/store-error.ts";

/** The largest command that fits, alone, in a batch and in a Forward. */
export const COMMAND_BYTES_MAX = BATCH_PAYLOAD_MAX - 1024;

type Parts = Pick<ServerOptions, "buffers"> & {
  readonly server: Reader;
  readonly life: Lifecycle;
  readonly disk: DiskMonitor;
  readonly memory: MemoryMonitor;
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
    const { server, life, writes } = this.parts;
    const refusal = life.serves ? this.shortage(command) : life.absence();
    if (refusal !== null) {
      waiter.fail(refusal);
      return;
    }
    const { store } = server;
    const encoded =
      caller !== NOBODY
        ? encodeSigned({ caller, passwordStamp: stampOf(store.auth, caller) }, command, this.arena.take)
        : encodeCommand(command, this.arena.take);
    if (encoded.length > COMMAND_BYTES_MAX) {
      const text = `The write takes ${encoded.length} bytes, at most ${COMMAND_BYTES_MAX} are allowed. Nothing was written.`;
      waiter.fail(new StoreError("too-large", "not-applied", text));
      return;
    }
    if (store.auth.isEnabled && checkAtDoor(store, caller, command, number) !== undefined) {
      this.secondLooks.take({ encoded, caller, number, waiter }, () => writes.submit(encoded, waiter, number, caller));
    } else {
      writes.submit(encoded, waiter, number, caller);
    }
  }

  private shortage(command: Command): StoreError | null {
    const { refusal } = this.parts.disk;
    return refusal === null
      ? this.parts.memory.refusalOf(command)
      : new StoreError("no-space", "not-applied", `${refusal} Nothing was written.`, "disk-full");
  }
}
