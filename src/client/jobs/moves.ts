/**
 * The life of a job. After it was added, it changes only by the moves of `RULES`. The store makes a move only if the job still has the
 * place that the move starts from, so a move may be repeated, and of two that compete only one is made.
 */
import { assert } from "../../base/assert.ts";
import { runtime } from "../runtime.ts";
import type { Scope } from "../scope.ts";
import type { Operation } from "../store/commit.ts";
import { writtenAt } from "../wire/compares.ts";
import { type Place, pairOf, type State, type StoredPlace, VALUES } from "./layout.ts";

type Rule = {
  readonly from: readonly State[];
  /** Without any, the job leaves the store. */
  readonly to: readonly State[];
  readonly tries: (before: number) => number;
};

const counted = (tries: number): number => tries + 1;
const kept = (tries: number): number => tries;
const refunded = (tries: number): number => tries - 1;

/** A claim counts a try. Every end of a claim that is not the job's own doing refunds it. */
const RULES = {
  claim: { from: ["waiting"], to: ["running"], tries: counted },
  complete: { from: ["running"], to: [], tries: kept },
  /** The handler has thrown, timed out, or given up. */
  fail: { from: ["running"], to: ["waiting", "failed"], tries: kept },
  /** The handler has asked for it, or the store has refused the handler's write. */
  postpone: { from: ["running"], to: ["waiting"], tries: refunded },
  /** The worker stops, or did not know that it had the claim. */
  handBack: { from: ["running"], to: ["waiting"], tries: refunded },
  /** The worker is gone. Any job that ran beside this one may be the reason. */
  rescue: { from: ["running"], to: ["waiting"], tries: refunded },
  /** The worker is gone, and this job ran alone in it. */
  blame: { from: ["running"], to: ["waiting", "failed"], tries: kept },
  retry: { from: ["failed"], to: ["waiting"], tries: () => 0 },
  /** A running job only if its worker is gone. */
  discard: { from: ["waiting", "running", "failed"], to: [], tries: kept },
} satisfies Record<string, Rule>;

export type Move = { readonly kind: keyof typeof RULES; readonly from: StoredPlace; readonly to: Place | undefined };
/** How many tries a job has, and the pause after its first failure. */
export type Retries = { readonly tries: number; readonly retryMs: number };
/** What a move chooses of the next place. `lost` starts again from 0 unless it is given. */
type Target = Omit<Place, "id" | "tries" | "lost"> & { readonly lost?: number };

/** The moves of one transaction. The rest of its 128 operations is left for those inside a move, and for guards. */
export const MOVES_MAX = 100;
/** After so many lost claims in a row, a job runs alone. */
const LOST_SHARED_MAX = 2;
/** Pauses between tries stop doubling here. */
const RETRY_MS_MAX = 3600 * 1000;
const ERROR_LENGTH_MAX = 1000;
/** The key of a failed job is so much shorter than that of a running one that this still adds nothing to a store. */
const BRIEF_ERROR = "(store full)";
export const WORKER_LOST = "its worker died or lost its claim";

export function runsAlone({ lost }: Place): boolean {
  return lost >= LOST_SHARED_MAX;
}

export function claim(job: StoredPlace, worker: string): Move {
  return move("claim", job, { state: "running", worker, lost: job.lost });
}

export function complete(job: StoredPlace): Move {
  return move("complete", job);
}

export function fail(job: StoredPlace, retries: Retries, error: string): Move {
  return move("fail", job, afterFailure(job, retries, error));
}

export function giveUp(job: StoredPlace, reason: string): Move {
  return move("fail", job, failed(reason));
}

export function postpone(job: StoredPlace, delayMs: number): Move {
  return move("postpone", job, delayed(delayMs));
}

export function handBack(job: StoredPlace): Move {
  return move("handBack", job, { state: "waiting", lost: job.lost });
}

/** For a job whose worker is gone. */
export function recover(job: StoredPlace, retries: Retries): Move {
  const lost = job.lost + 1;
  return runsAlone(job)
    ? move("blame", job, { ...afterFailure(job, retries, WORKER_LOST), lost })
    : move("rescue", job, { state: "waiting", lost });
}

export function retry(job: StoredPlace): Move {
  return move("retry", job, { state: "waiting", lost: job.lost });
}

export function discard(job: StoredPlace): Move {
  return move("discard", job);
}

/** The same move for a full store: without its error and time. */
export function briefly(move: Move): Move {
  return move.to?.state === "failed" ? { ...move, to: { ...move.to, error: BRIEF_ERROR, failedAtMs: undefined } } : move;
}

/** A move as one operation of a transaction. Its response says whether it was made, and with `readsValue` ends with the job's value. */
export function operationOf(scope: Scope<unknown>, { from, to }: Move, readsValue = false): Operation {
  const key = scope.key(from.name);
  const value = () => ({ key: scope.key(VALUES + from.id) });
  const arrival = to === undefined ? { requestDeleteRange: value() } : { requestPut: pairOf(scope, to) };
  const success = [{ requestDeleteRange: { key } }, arrival, ...(readsValue ? [{ requestRange: value() }] : [])];
  return { requestTxn: { compare: [writtenAt(key, from.revision)], success } };
}

function move(kind: Move["kind"], from: StoredPlace, target?: Target): Move {
  const rule: Rule = RULES[kind];
  assert(rule.from.includes(from.state), "a move starts from a state of its rule");
  assert(target === undefined ? rule.to.length === 0 : rule.to.includes(target.state), "a move ends in a state of its rule");
  const tries = rule.tries(from.tries);
  assert(tries >= 0, "only a try that was counted is refunded");
  return { kind, from, to: target && { id: from.id, tries, lost: 0, ...target } };
}

function afterFailure(job: Place, { tries, retryMs }: Retries, error: string): Target {
  const doubledMs = Math.min(retryMs * 2 ** Math.min(job.tries - 1, 32), RETRY_MS_MAX);
  return job.tries < tries ? delayed(Math.max(retryMs, doubledMs)) : failed(error);
}

/** Without any delay, the job would keep its place in front of the others. */
function delayed(delayMs: number): Target {
  return { state: "waiting", dueAtUs: Math.ceil(runtime.wallMs() + Math.max(1, delayMs)) * 1000 };
}

function failed(error: string): Target {
  return { state: "failed", failedAtMs: Math.floor(runtime.wallMs()), error: error.slice(0, ERROR_LENGTH_MAX) };
}
