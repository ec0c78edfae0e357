/**
 * Keeps writes out of the log that the state machine would refuse for lack of a right (PROTOCOL §5.5). It only saves work: whatever
 * passes here is checked again when it is applied.
 */
import type { Caller } from "../../kv/auth/model.js";
import { checkCommand, checkOwner } from "../../kv/auth/rights.js";
import type { KvError } from "../../kv/error.js";
import type { KvStore } from "../../kv/kv-store.js";
import { type Command, decodeCommand } from "../../kv/operations/command.js";
import type { ReadWaiter } from "./reads.js";
import type { WriteNumber, WriteWaiter } from "./write.js";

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

/** The read that precedes a refusal, because this server may not have applied a grant yet. It calls `submit` if the right is there. */
export function secondLook(server: { readonly store: KvStore }, write: DoubtedWrite, submit: () => void): ReadWaiter {
  const { encoded, caller, number, waiter } = write;
  return {
    deadline: waiter.deadline,
    needsCoordinator: waiter.needsCoordinator === true,
    isGone: () => waiter.isGone?.() === true,
    fail: (error) => waiter.fail(error),
    answer: () => {
      const { store } = server;
      const error = checkAtDoor(store, caller, decodeCommand(encoded), number);
      if (error === undefined) {
        submit();
      } else {
        waiter.done({ kind: "error", revision: store.revision, error });
      }
      return 0;
    },
  };
}
