/**
 * Keeps writes out of the log that the state machine would refuse for lack of a right (PROTOCOL §5.5). It only saves work: whatever
 * passes here is checked again when it is applied.
 */
import type { Budget } from "../../../base/budgets.ts";
import type { Caller } from "../../kv/auth/model.ts";
import { checkCommand, checkOwner } from "../../kv/auth/rights.ts";
import type { KvError } from "../../kv/error.ts";
import type { KvStore } from "../../kv/kv-store.ts";
import { type Command, decodeCommand } from "../../kv/operations/command.ts";
import type { Buffers } from "../terms/memory.ts";
import { StoreError } from "../terms/store-error.ts";
import type { ReadWaiter } from "./reads.ts";
import type { WriteNumber, WriteWaiter } from "./write.ts";

/** A write with a client's number may repeat one that was applied, so only the log can refuse it for its keys. */
export function checkAtDoor(store: KvStore, caller: Caller, command: Command, number: WriteNumber | undefined): KvError | undefined {
  const { auth } = store;
  return number === undefined ? checkCommand(auth, caller, command) : checkOwner(auth, caller, store.sessionOwner(number.session));
}

export type DoubtedWrite = {
  readonly encoded: Uint8Array;
  readonly caller: Caller;
  readonly number: WriteNumber | undefined;
  readonly waiter: WriteWaiter;
};

export type Reader = { readonly store: KvStore; read(waiter: ReadWaiter): void };

/** A read round precedes each refusal, because this server may not have applied a grant yet. */
export class SecondLooks {
  private readonly server: Reader;
  /** Of the writes that wait for their round. They have a limit of their own, so they cannot keep allowed writes out. */
  private bytes = 0;
  private readonly budget: Budget;

  constructor(server: Reader, buffers: Buffers) {
    this.server = server;
    this.budget = buffers.open("doubted_writes", () => this.bytes);
  }

  /** Calls `submit` if the right is there after the round, and otherwise answers the write. */
  take({ encoded, caller, number, waiter }: DoubtedWrite, submit: () => void): void {
    if (!this.budget.allows(this.bytes + 1)) {
      waiter.fail(new StoreError("overloaded", "not-applied", "Too many writes wait for a check of their rights. Nothing was written."));
      return;
    }
    const answer = (): number => {
      this.bytes -= encoded.length;
      const { store } = this.server;
      const error = checkAtDoor(store, caller, decodeCommand(encoded), number);
      if (error === undefined) {
        submit();
      } else {
        waiter.done({ kind: "error", revision: store.revision, error });
      }
      return 0;
    };
    const fail = (error: StoreError): void => {
      this.bytes -= encoded.length;
      waiter.fail(error);
    };
    this.bytes += encoded.length;
    const { deadline, policy } = waiter;
    this.server.read({ deadline, policy, isGone: () => waiter.isGone?.() === true, answer, fail });
  }
}
