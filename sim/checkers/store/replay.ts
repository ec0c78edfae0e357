/** Replays the decided log in the reference model, and reports the results by the labels that clients use. It never looks at a server. */
import { assert } from "../../../src/base/assert.ts";
import { NOBODY } from "../../../src/core/kv/auth/model.ts";
import { SESSIONS_MAX } from "../../../src/core/kv/limits.ts";
import type { Operation, OperationResult } from "../../../src/core/kv/model.ts";
import { BatchCursor } from "../../../src/core/kv/operations/batch.ts";
import { type Command, decodeCommand, readSignature } from "../../../src/core/kv/operations/command.ts";
import type { Reply } from "../../../src/core/kv/operations/reply.ts";
import { Model, type Origin } from "../../model/model.ts";
import { labelOf } from "../../workload/texts.ts";

/** The prefix of keys that are locks. Their holders keep no history, so writes to them are not reported. */
export const LOCK = "lock";
/** The prefix of the keys that users write. They have checks of their own. */
export const TENANT = "tenant";
/** The same for Kubernetes and the explorer. */
const PATH = "/";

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

/** A command's write of one key. */
type Write = Pick<Execution, "kind" | "key" | "value" | "expected" | "result">;

/** The model, as far as the log is decided. */
export class Replay {
  readonly model: Model;
  /** The last slot applied. */
  slot = 0;
  /** The model's versions, with labels. */
  readonly changes: Change[] = [];
  /** The encoded commands that ran, with their replies, by the revision of the reply. */
  readonly runs = new Map<number, { readonly command: Uint8Array; readonly reply: Reply }[]>();
  /** Each is called after every command that runs. */
  readonly onRan: ((origin: Origin, command: Command, reply: Reply) => void)[] = [];
  onLeaseGranted: (id: bigint) => void = () => {};
  /** Called when a lease ends, with the time at which its slot was first applied. */
  onLeaseEnded: (id: bigint, at: number) => void = () => {};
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
      for (let continuesGroup = false; cursor.nextCommand(); continuesGroup = true) {
        const { session, seq, firstUnacked } = cursor;
        const signature = { caller: NOBODY, passwordStamp: 0 };
        const from = readSignature(payload, cursor.commandFrom, cursor.commandEnd, signature);
        this.run({ slot, session, seq, firstUnacked, signature, continuesGroup }, payload.subarray(from, cursor.commandEnd), at);
      }
    }
  }

  private run(origin: Origin, bytes: Uint8Array, at: number): void {
    const { model, changes, runs } = this;
    const command = decodeCommand(bytes);
    const { executed } = model.counts;
    const reply = model.request(origin, command);
    if (model.counts.executed === executed) {
      return;
    }
    for (const { revision, key, pair } of model.versions.all.slice(changes.length)) {
      changes.push({ revision, key: labelOf(key), value: pair === undefined ? null : labelOf(pair.value) });
    }
    runs.getOrInsert(reply.revision, []).push({ command: bytes, reply });
    for (const listener of this.onRan) {
      listener(origin, command, reply);
    }
    const writes = writesOf(command, reply);
    if (reply.kind === "leaseGranted") {
      this.onLeaseGranted(reply.lease);
    } else if (reply.kind === "leaseEnded" && (command.kind === "endLease" || command.kind === "revokeLease")) {
      this.onLeaseEnded(command.lease, at);
    }
    const { slot, session, seq } = origin;
    for (const write of writes.filter(({ key }) => ![LOCK, TENANT, PATH].some((prefix) => key.startsWith(prefix)))) {
      this.onExecution({ slot, session, seq, at, revision: reply.revision, ...write });
    }
  }
}

/** A transaction with a compare is a compare-and-set of its first key. Its other writes count only if the compare holds. */
function writesOf(command: Command, reply: Reply): readonly Write[] {
  if (command.kind === "put" || command.kind === "deleteRange") {
    return writesOfStep(command, reply);
  }
  if (command.kind !== "txn") {
    return [];
  }
  const [compare] = command.compares;
  const hasFailed = reply.kind === "txn" && !reply.succeeded;
  const steps = command.success.slice(0, hasFailed ? 1 : undefined);
  const [first, ...others] = steps.flatMap((step, at) => writesOfStep(step, reply.kind === "txn" ? reply.results[at] : reply));
  if (first === undefined || compare === undefined) {
    return first === undefined ? [] : [first, ...others];
  }
  const expected = compare.target === "value" ? labelOf(compare.operand) : null;
  return [{ ...first, kind: "cas", expected, result: hasFailed ? "not-swapped" : first.result }, ...others];
}

/** The delete of a range counts for the keys that it found, which clients always ask for. */
function writesOfStep(step: Operation, result: Reply | OperationResult | undefined): readonly Write[] {
  const done = result?.kind === "error" ? "refused" : "done";
  if (step.kind === "put") {
    return [{ kind: "put", key: labelOf(step.key), value: labelOf(step.value), expected: null, result: done }];
  }
  if (step.kind !== "deleteRange") {
    return [];
  }
  const found = result?.kind === "deleteRange" ? result : undefined;
  const gone = step.rangeEnd === undefined ? [step] : (found?.previous ?? []);
  return gone.map(({ key }) => ({
    kind: "delete",
    key: labelOf(key),
    value: null,
    expected: null,
    result: found?.deleted === 0 ? "nothing" : done,
  }));
}
