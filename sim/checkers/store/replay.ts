/** Replays the decided log in the reference model, and reports the results by the labels that clients use. It never looks at a server. */
import { assert } from "../../../src/base/assert.js";
import { NOBODY } from "../../../src/kv/auth/model.js";
import { SESSIONS_MAX } from "../../../src/kv/limits.js";
import { BatchCursor } from "../../../src/kv/operations/batch.js";
import { type Command, decodeCommand, readSignature } from "../../../src/kv/operations/command.js";
import type { Reply } from "../../../src/kv/operations/reply.js";
import { Model, type Origin } from "../../model/model.js";
import { labelOf } from "../../workload/texts.js";

/** The prefix of keys that are locks. Their holders keep no history, so writes to them are not reported. */
export const LOCK = "lock";
/** The prefix of the keys that users write. Each such write begins with a put, and goes to `onTenantWrite`. */
export const TENANT = "tenant";

/** One event of the history; `value` is null for a delete. */
export type Change = { readonly revision: number; readonly key: string; readonly value: string | null };

/** The result of a client's command, when it ran for the first and only time. */
export type Execution = {
  readonly slot: number;
  /** When the slot was first applied anywhere. Microseconds of true time. */
  readonly at: number;
  readonly kind: "put" | "delete" | "cas";
  readonly key: string;
  /** The value written, of a put or cas. */
  readonly value: string | null;
  /** The value that a cas compares with; null for an absent key. */
  readonly expected: string | null;
  /** done: it changed the state, or found nothing to change. not-swapped: the compare failed. refused: for want of space or of a right. */
  readonly result: "done" | "nothing" | "not-swapped" | "refused";
  /** The store's after it. */
  readonly revision: number;
  readonly session: number;
  readonly seq: number;
};

type Write = Pick<Execution, "kind" | "key" | "value" | "expected">;

/** The model, as far as the log is decided. */
export class Replay {
  readonly model: Model;
  /** The last slot applied. */
  slot = 0;
  /** The model's versions, with labels. */
  readonly changes: Change[] = [];
  onLeaseGranted: (id: bigint) => void = () => {};
  /** Called when a lease ends, with the time at which its slot was first applied. */
  onLeaseEnded: (id: bigint, at: number) => void = () => {};
  onUsersChanged: (slot: number) => void = () => {};
  onTenantWrite: (value: string, reply: Reply) => void = () => {};
  private readonly onExecution: (execution: Execution) => void;

  constructor(onExecution: (execution: Execution) => void, sessionsMax: number = SESSIONS_MAX) {
    this.onExecution = onExecution;
    this.model = new Model(sessionsMax);
  }

  get revision(): number {
    return this.model.revision;
  }

  /** The last change of a key up to `revision`; undefined before the first. */
  versionAt(key: string, revision: number): Change | undefined {
    return this.changes.findLast((change) => change.revision <= revision && change.key === key);
  }

  /** Passes over a slot without commands. */
  skip(slot: number): void {
    assert(slot === this.slot + 1, "the model applies slots in order");
    this.slot = slot;
  }

  /** Runs the commands of the next slot, which a server first applied at `at`. */
  apply(slot: number, payload: Uint8Array, at: number): void {
    this.skip(slot);
    const cursor = new BatchCursor(payload);
    while (cursor.nextGroup()) {
      while (cursor.nextCommand()) {
        const { session, seq, firstUnacked } = cursor;
        const signature = { caller: NOBODY, passwordStamp: 0 };
        const from = readSignature(payload, cursor.commandFrom, cursor.commandEnd, signature);
        this.run({ slot, session, seq, firstUnacked, signature }, decodeCommand(payload.subarray(from, cursor.commandEnd)), at);
      }
    }
  }

  private run(origin: Origin, command: Command, at: number): void {
    const { model, changes } = this;
    const { executed } = model.counts;
    const reply = model.request(origin, command);
    if (model.counts.executed === executed) {
      return;
    }
    const write = writeOf(command);
    for (const { revision, key } of model.versions.all.slice(changes.length)) {
      changes.push({ revision, key: write?.key ?? labelOf(key), value: write?.value ?? null });
    }
    if (reply.kind === "auth") {
      this.onUsersChanged(origin.slot);
    } else if (write?.key.startsWith(TENANT) === true) {
      this.onTenantWrite(write.value ?? "", reply);
    } else if (reply.kind === "leaseGranted") {
      this.onLeaseGranted(reply.lease);
    } else if (reply.kind === "leaseEnded" && (command.kind === "endLease" || command.kind === "revokeLease")) {
      this.onLeaseEnded(command.lease, at);
    } else if (write !== null && !write.key.startsWith(LOCK)) {
      const { slot, session, seq } = origin;
      this.onExecution({ slot, session, seq, at, result: resultOf(reply), revision: reply.revision, ...write });
    }
  }
}

/** The client's operation that a command stands for; null for other commands. */
function writeOf(command: Command): Write | null {
  switch (command.kind) {
    case "put":
      return { kind: "put", key: labelOf(command.key), value: labelOf(command.value), expected: null };
    case "deleteRange":
      assert(command.rangeEnd === undefined, "simulated clients delete one key at a time");
      return { kind: "delete", key: labelOf(command.key), value: null, expected: null };
    case "txn": {
      const [compare] = command.compares;
      const [put, ...others] = [...command.success, ...command.failure];
      if (put === undefined) {
        return null;
      }
      if (put.kind === "put" && labelOf(put.key).startsWith(TENANT)) {
        return writeOf(put);
      }
      assert(compare !== undefined && put.kind === "put" && others.length === 0, "simulated transactions compare and swap");
      const expected = compare.target === "value" ? labelOf(compare.operand) : null;
      return { kind: "cas", key: labelOf(put.key), value: labelOf(put.value), expected };
    }
    default:
      return null;
  }
}

function resultOf(reply: Reply): Execution["result"] {
  if (reply.kind === "txn" && !reply.succeeded) {
    return "not-swapped";
  }
  if (reply.kind === "deleteRange" && reply.deleted === 0) {
    return "nothing";
  }
  return reply.kind === "error" ? "refused" : "done";
}
