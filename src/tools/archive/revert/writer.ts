/** Writes the steps of a revert in batches, each key guarded by the revision that the plan saw. It must never undo a write that came later. */
import type { Caller } from "../../../client/calls/caller.js";
import { hasCode, isPassing } from "../../../client/checks.js";
import { insist, keepAlive } from "../../../client/waiting.js";
import { writtenAt } from "../../../client/wire/compares.js";
import { KV } from "../../../client/wire/etcd.js";
import { bytesOf } from "../../../terminal/output/text.js";
import { batchesOf } from "../../keys/changes.js";
import type { Deletions } from "./deletions.js";
import { type Earlier, isSame, type Step } from "./plan.js";

/** A batch is repeated for this long while the servers are away: enough for an election or a restart. */
const RETRY_MS_MAX = 30_000;

export type Outcome =
  | "reverted"
  /** Another client wrote the key after the plan. */
  | "conflict"
  /** No request that the cluster accepts holds the pair and its guard. */
  | "too-large"
  /** The key's lease ended after the plan. */
  | "lease-ended";

export type WriterOptions = {
  readonly earlier: Earlier;
  /** Begun before the plan. */
  readonly deletions: Deletions;
  /** Stops the work between two transactions. */
  readonly signal: AbortSignal;
  /** Called once for each step whose outcome is known. */
  readonly onOutcome: (step: Step, outcome: Outcome) => void;
};

export class RevertWriter {
  private readonly caller: Caller;
  private readonly options: WriterOptions;

  constructor(caller: Caller, options: WriterOptions) {
    this.caller = caller;
    this.options = options;
  }

  /** One transaction at a time, which leaves the cluster room for its other clients. */
  async write(steps: readonly Step[]): Promise<void> {
    const { earlier, signal } = this.options;
    // A key is sent three times: in its guard, and in both branches.
    const sizeOf = (step: Step): number => 3 * bytesOf(step.key).length + (earlier.get(bytesOf(step.key))?.value.length ?? 0);
    for (const batch of batchesOf(steps, sizeOf)) {
      const waiting = [batch];
      for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
        signal.throwIfAborted();
        waiting.push(...(await this.attempt(next)));
      }
    }
  }

  /** Returns the batches that are left to write, each smaller than the given one. */
  private async attempt(given: readonly Step[]): Promise<ReadonlyArray<readonly Step[]>> {
    const { deletions, onOutcome } = this.options;
    if (given.some(isRestore)) {
      deletions.throwIfLost();
    }
    const batch = given.filter((step) => !(isRestore(step) && deletions.has(step.key)));
    for (const step of given.filter((one) => !batch.includes(one))) {
      onOutcome(step, "conflict");
    }
    const [first] = batch;
    if (first === undefined) {
      return [];
    }
    const answer = await this.send(batch).catch(refusalOf);
    if (typeof answer === "string" && batch.length > 1) {
      return [batch.slice(batch.length >> 1), batch.slice(0, batch.length >> 1)];
    }
    if (typeof answer === "string") {
      onOutcome(first, answer);
    } else if (answer.succeeded) {
      await this.settle(batch, answer.header.revision);
    } else {
      return [await this.sortOut(batch, answer.responses)];
    }
    return [];
  }

  /** A key may have come and gone just before the batch, which the watch tells only now. That deletion is then made again. */
  private async settle(batch: readonly Step[], revision: number): Promise<void> {
    const { deletions, onOutcome } = this.options;
    if (batch.some(isRestore)) {
      await deletions.hearUpTo(revision);
    }
    for (const step of batch) {
      const isUndone = isRestore(step) && deletions.has(step.key, revision);
      if (isUndone) {
        await this.send([{ ...step, kind: "delete", seenRevision: revision }]);
      }
      onOutcome(step, isUndone ? "conflict" : "reverted");
    }
  }

  /** Returns the steps of a failed transaction whose guards held. A key that is as wanted is done, perhaps by an attempt without answer. */
  private async sortOut(batch: readonly Step[], responses: Answer["responses"]): Promise<readonly Step[]> {
    const { earlier, deletions, onOutcome } = this.options;
    const untouched: Step[] = [];
    for (const [index, step] of batch.entries()) {
      const now = responses[index]?.responseRange?.kvs[0];
      const revision = now?.modRevision ?? 0;
      if (revision === step.seenRevision) {
        untouched.push(step);
      } else if (isSame(earlier.get(bytesOf(step.key)), now)) {
        await (isRestore(step) && deletions.hearUpTo(revision));
        onOutcome(step, isRestore(step) && deletions.has(step.key, revision) ? "conflict" : "reverted");
      } else {
        onOutcome(step, "conflict");
      }
    }
    return untouched;
  }

  /** The guards make it safe to send the transaction again when its answer is lost. If one fails, the answer shows each key. */
  private async send(batch: readonly Step[]): Promise<Answer> {
    const keyed = batch.map((step) => ({ ...step, key: bytesOf(step.key) }));
    const request = {
      compare: keyed.map(({ key, seenRevision }) => writtenAt(key, seenRevision)),
      success: keyed.map(({ kind, key, lease }) =>
        kind === "delete" ? { requestDeleteRange: { key } } : { requestPut: { key, value: this.options.earlier.get(key)?.value, lease } },
      ),
      failure: keyed.map(({ key }) => ({ requestRange: { key } })),
    };
    // The signal ends only the repetition: a deletion that `settle` owes must still be sent.
    const mayPass = (error: unknown): boolean => (isPassing(error) || hasCode(error, "session-expired")) && !this.options.signal.aborted;
    return await keepAlive(insist(() => this.caller.write(KV.txn, request), { endsAt: performance.now() + RETRY_MS_MAX }, mayPass));
  }
}

type Answer = ReturnType<typeof KV.txn.decode>;

/** The errors that one step can cause for its whole batch. Others are thrown. */
function refusalOf(error: unknown): Outcome {
  if (hasCode(error, "too-large")) {
    return "too-large";
  }
  if (hasCode(error, "lost")) {
    return "lease-ended";
  }
  throw error;
}

function isRestore({ kind }: Step): boolean {
  return kind === "restore";
}
