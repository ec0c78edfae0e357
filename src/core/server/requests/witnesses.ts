/**
 * Tells calls whether it was their own command that ran under their number, for the audit log. A reply does not say so: it may be the kept
 * reply to another command, and none comes after the deadline, though the write may still be applied.
 */
import type { Budget } from "../../../base/budgets.ts";
import { equalBytes } from "../../../base/bytes.ts";
import { NO_SESSION } from "../../kv/model.ts";
import type { Execution, Reply } from "../../kv/operations/reply.ts";
import type { Buffers } from "../terms/memory.ts";
import type { Write, WriteNumber, WriteWaiter } from "./write.ts";

/** The memory of a command that is followed after its call failed, besides its bytes. */
const OVERDUE_OVERHEAD_BYTES = 1024;

export type ExpiryListener = (reply: Reply, execution: Execution) => void;
type Numbered = Pick<WriteNumber, "session" | "seq">;
type Overdue = { readonly command: Uint8Array; readonly waiter: WriteWaiter };

export class Witnesses {
  private expiryListener: ExpiryListener | undefined;
  /** Calls that share a number may differ in their commands. */
  private readonly commands = new WeakMap<WriteWaiter, Uint8Array>();
  private readonly overdue = new Map<string, readonly Overdue[]>();
  private overdueBytes = 0;
  /** Whether anybody has asked. Until then there is nothing to tell. */
  isUsed = false;
  /** Beyond it the oldest overdue commands give way: most of them were lost, and never run. */
  private readonly budget: Budget;

  constructor(buffers: Buffers) {
    this.budget = buffers.open("audited_writes", () => this.overdueBytes);
  }

  /** Calls `listener` for each lease that runs out. No call stands behind that. */
  onExpiry(listener: ExpiryListener): void {
    this.isUsed = true;
    this.expiryListener = listener;
  }

  note(waiter: WriteWaiter, command: Uint8Array): void {
    this.isUsed = true;
    this.commands.set(waiter, command);
  }

  /** The call fails, but its write may still be applied. */
  follow(number: Numbered, waiter: WriteWaiter): void {
    const command = this.commands.get(waiter);
    if (command === undefined) {
      return;
    }
    this.commands.delete(waiter);
    const key = keyOf(number);
    const earlier = this.overdue.get(key) ?? [];
    if (!earlier.some((one) => equalBytes(one.command, command))) {
      this.overdue.set(key, [...earlier, { command: command.slice(), waiter }]);
      this.overdueBytes += command.length + OVERDUE_OVERHEAD_BYTES;
    }
    for (const oldest of this.overdue.keys()) {
      if (this.budget.allows(this.overdueBytes)) {
        break;
      }
      this.take(oldest);
    }
  }

  /** The number was applied here. Of the calls that sent the command which ran, the first made the change, and all others repeat it. */
  tell(number: Numbered, write: Write | undefined, reply: Reply, execution: Execution | "repeat"): void {
    if (number.session === NO_SESSION && reply.kind === "leaseEnded" && execution !== "repeat") {
      this.expiryListener?.(reply, execution);
    }
    const waiters = write?.waiters ?? [];
    const overdue = this.overdue.size > 0 ? this.take(keyOf(number)) : [];
    const hasRun = (command: Uint8Array | undefined): boolean =>
      command !== undefined && execution !== "repeat" && equalBytes(command, execution.command());
    const author = overdue.find(({ command }) => hasRun(command))?.waiter ?? waiters.find((one) => hasRun(this.commands.get(one)));
    author?.witness?.(reply, execution);
    for (const waiter of waiters) {
      if (waiter !== author) {
        waiter.witness?.(reply, "repeat");
      }
    }
  }

  private take(key: string): readonly Overdue[] {
    const found = this.overdue.get(key) ?? [];
    this.overdue.delete(key);
    this.overdueBytes -= found.reduce((sum, { command }) => sum + command.length + OVERDUE_OVERHEAD_BYTES, 0);
    return found;
  }
}

function keyOf({ session, seq }: Numbered): string {
  return `${session} ${seq}`;
}
