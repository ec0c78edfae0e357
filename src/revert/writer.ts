/** Writes the steps of a revert in batches, each key guarded by the revision that the plan saw. It must never undo a write that came later. */
import { BATCH_KEYS_MAX, batchesOf, TXN_BYTES_MAX } from "./batches.ts";
import type { Deletions } from "./deletions.ts";
import { isSame } from "./differences.ts";
import type { Step } from "./plan.ts";
import { type Entry, keyAfter, type Stop, type StorePort, spanOfKey, type TxnAnswer } from "./port.ts";

export type Outcome =
  | "reverted"
  /** Another client wrote the key after the plan. */
  | "conflict"
  /** No request that the cluster accepts holds the pair and its guard. */
  | "too-large"
  /** The key's lease ended after the plan. */
  | "lease-ended";

export type WriterOptions = {
  /** Begun before the plan. */
  readonly deletions: Deletions;
  /** Stops the work between two transactions. The steps without an outcome can then be written by another call. */
  readonly signal: Stop;
  /** Called once for each step whose outcome is known. */
  readonly onOutcome: (step: Step, outcome: Outcome) => void;
  /** Transactions at a time. The default is one, which leaves the cluster most room for its other clients. */
  readonly lanes?: number;
  /** For a plan that holds no values. */
  readonly lookUp?: (key: Uint8Array) => Uint8Array | undefined;
};

export class RevertWriter {
  private readonly port: StorePort;
  private readonly options: WriterOptions;

  constructor(port: StorePort, options: WriterOptions) {
    this.port = port;
    this.options = options;
  }

  /** `steps` are in the order of their keys. Ends only when no transaction is under way any more, also after an error. */
  async write(steps: readonly Step[]): Promise<void> {
    // A key is sent three times: in its guard, and in both branches.
    const sizeOf = (step: Step): number => 3 * step.key.length + (this.wantedBy(step)?.value.length ?? 0);
    // What may fit one transaction is tried as one, so that it is atomic.
    const mayFit = steps.length <= BATCH_KEYS_MAX && steps.reduce((sum, step) => sum + sizeOf(step), 0) <= TXN_BYTES_MAX;
    const batches = batchesOf(steps, mayFit ? () => 0 : sizeOf);
    const lanes = Array.from({ length: this.options.lanes ?? 1 }, () => this.writeEach(batches));
    await Promise.allSettled(lanes);
    await Promise.all(lanes);
  }

  /** The lanes share `batches`. An error in one closes the generator, and so ends the others. */
  private async writeEach(batches: Iterable<readonly Step[]>): Promise<void> {
    for (const batch of batches) {
      const waiting = [batch];
      for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
        this.options.signal.throwIfAborted();
        waiting.push(...(await this.attempt(next)).filter((rest) => rest.length > 0));
      }
    }
  }

  /** Returns the batches that are left to write, each smaller than the given one. */
  private async attempt(batch: readonly Step[]): Promise<ReadonlyArray<readonly Step[]>> {
    const { deletions, onOutcome } = this.options;
    if (batch.some(isRestore)) {
      deletions.throwIfLost();
    }
    const deleted = batch.filter((step) => isRestore(step) && deletions.has(step.key));
    if (deleted.length > 0) {
      for (const step of deleted) {
        onOutcome(step, "conflict");
      }
      return [batch.filter((step) => !deleted.includes(step))];
    }
    const answer = await this.sendQuickly(batch).catch((error: unknown) => this.refusalOf(error));
    if (typeof answer !== "string") {
      return [await (answer.succeeded ? this.settle(batch, answer.revision) : this.sortOut(batch, answer))];
    }
    if (batch.length > 1) {
      return [batch.slice(batch.length >> 1), batch.slice(0, batch.length >> 1)];
    }
    for (const step of batch) {
      onOutcome(step, answer);
    }
    return [];
  }

  /** A key may have come and gone just before the batch, which the watch tells only now. That deletion is then made again. */
  private async settle(batch: readonly Step[], revision: number): Promise<readonly []> {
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
    return [];
  }

  /** Returns the steps of a failed transaction whose guards held. A key that is as wanted is done, perhaps by an attempt without answer. */
  private async sortOut(batch: readonly Step[], { found }: TxnAnswer): Promise<readonly Step[]> {
    const { deletions, onOutcome } = this.options;
    const untouched: Step[] = [];
    for (const [index, step] of batch.entries()) {
      const now = found[index]?.[0];
      const revision = now?.modRevision ?? 0;
      if (revision === step.seenRevision) {
        untouched.push(step);
      } else if (isSame(this.wantedBy(step), now)) {
        if (isRestore(step)) {
          await deletions.hearUpTo(revision);
        }
        onOutcome(step, isRestore(step) && deletions.has(step.key, revision) ? "conflict" : "reverted");
      } else {
        onOutcome(step, "conflict");
      }
    }
    return untouched;
  }

  /**
   * Deleted keys are first tried with one guard for their whole span, which leaves a third of the operations. They were absent when the
   * plan was made, so any that exists now has been written after `revisionLast`.
   */
  private async sendQuickly(batch: readonly Step[]): Promise<TxnAnswer> {
    const { deletions, signal } = this.options;
    const [first, last] = [batch[0], batch.at(-1)];
    if (first === undefined || last === undefined || first === last || !batch.every(isRestore)) {
      return await this.send(batch);
    }
    const guard = { key: first.key, rangeEnd: keyAfter(last.key), written: "up-to", revision: deletions.revisionLast } as const;
    const puts = batch.flatMap((step) => this.wantedBy(step) ?? []);
    const answer = await this.port.txn({ guards: [guard], puts, deletes: [], reads: [] }, signal);
    return answer.succeeded ? answer : await this.send(batch);
  }

  /** The guards make it safe to send the transaction again when its answer is lost. If one fails, the answer shows each key. */
  private send(batch: readonly Step[]): Promise<TxnAnswer> {
    const txn = {
      guards: batch.map(({ key, seenRevision }) => ({ ...spanOfKey(key), written: "at", revision: seenRevision }) as const),
      puts: batch.flatMap((step) => this.wantedBy(step) ?? []),
      deletes: batch.flatMap(({ kind, key }) => (kind === "delete" ? spanOfKey(key) : [])),
      reads: batch.map(({ key }) => spanOfKey(key)),
    };
    // The signal ends only the repetition: a deletion that `settle` owes must still be sent.
    return this.port.txn(txn, this.options.signal);
  }

  private wantedBy({ kind, key, lease, after }: Step): Entry | undefined {
    const value = kind === "delete" ? undefined : (after ?? this.options.lookUp?.(key));
    return value && { key, value, lease };
  }

  /** The errors that one step can cause for its whole batch. Others are thrown. */
  private refusalOf(error: unknown): Outcome {
    const refusal = this.port.refusalOf(error);
    if (refusal === undefined || refusal === "compacted") {
      throw error;
    }
    return refusal;
  }
}

function isRestore({ kind }: Step): boolean {
  return kind === "restore";
}
