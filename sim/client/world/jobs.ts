/** The queue that all clients share: where the store has had each job, and what the programs have done with it. */
import type { History, Stored } from "./history.ts";

export const QUEUE = "jobs";
/** That of all workers. Few, so that troubles use them up. */
export const TRIES = 3;
/** A job that has lost so many claims in a row runs alone, and pays for further losses. */
export const LOST_FREE = 2;
export const VALUES = `${QUEUE}/values/`;
export const WORKERS = `${QUEUE}/workers/`;
export const IDS = `${QUEUE}/ids/`;
/** Only `Job.complete` writes here, under the id of the job. */
export const RESULTS = "results/";
export const STATES = ["waiting", "running", "failed"] as const;

/** The key that says where a job stands. That of a running job is its claim. `lost` counts the claims that were lost in a row. */
export type Place = Stored & {
  readonly state: (typeof STATES)[number];
  readonly id: string;
  readonly tries: number;
  readonly lost: number;
  readonly error: string | undefined;
};
export type Standing = { readonly value: string | undefined; readonly places: readonly Place[] };
/** What one revision did to one job. */
export type Move = { readonly id: string; readonly revision: number; readonly at: number; readonly from: Standing; readonly to: Standing };

/** One call of `work`. It began at the time `from`, and the revision `floor`. */
export type Worker = {
  readonly client: number;
  readonly from: number;
  readonly floor: number;
  readonly concurrency: number;
  readonly timeoutMs: number;
  /** Whether the program has stopped it, or closed its client. */
  isStopping(): boolean;
  /** Whether troubles may have made it stop, or drop the ends of its tries as it stopped. */
  mayHaveGivenUp(): boolean;
};

/** How a try ended, as its handler saw it. `stopped`: it failed while its worker stopped. `aborted`: its claim was in doubt by then. */
export type End =
  | { readonly kind: "returned" | "failed" | "timed out" | "stopped" | "aborted" }
  | { readonly kind: "gave up"; readonly reason: string }
  | { readonly kind: "postponed"; readonly dueAtMs: number };

/** One call of a handler. A job does not show its claim, so after a lost claim or a restore several may fit. */
export type Try = {
  readonly id: string;
  readonly tries: number;
  readonly claims: readonly Place[];
  readonly worker: Worker;
  /** On the steady clock of its client. */
  readonly timesOutAt: number;
  isRunning: boolean;
  /** Whether a fence or a full store may have refused its `complete`. */
  mayBeRefused?: () => boolean;
  end?: End & { readonly at: number };
};

/** A call that retries or discards one job, or all that have a state. It may have an effect after `floor`, and up to `doneAt`. */
export type Order = { readonly verb: "retry" | "discard"; readonly target: string; readonly floor: number; doneAt: number };

export class Jobs {
  readonly tries: Try[] = [];
  readonly orders: Order[] = [];
  /** By their leases, as far as tries have shown them. */
  readonly workers = new Map<string, Worker>();
  /** By the value of a delayed job: the producer's wall clock at its call, plus the delay. */
  readonly dueAtMs = new Map<string, number>();
  /** By the value of a job: the `id` that its producer gave, and the time of the call. */
  readonly givenIds = new Map<string, { readonly id: string; readonly from: number }>();
  private readonly history: History;

  constructor(history: History) {
    this.history = history;
  }

  /** In the order of their keys. */
  places(state: Place["state"], revision?: number): readonly Place[] {
    return this.history.entries(`${QUEUE}/${state}/`, revision).flatMap(placeOf);
  }

  /** All claims that a job has had so far. */
  claims(id: string): readonly Place[] {
    const versions = this.history.under(`${QUEUE}/running/`).filter(({ key, isRestored }) => !isRestored && idOf(key) === id);
    return versions.flatMap(({ entry }) => (entry === undefined ? [] : placeOf(entry)));
  }

  /** Whether the store has both the claim and the key of its worker. */
  isHeld(claim: Place, revision?: number): boolean {
    const { history } = this;
    const isThere = history.entry(claim.key, revision)?.createRevision === claim.createRevision;
    return isThere && history.entry(WORKERS + leaseOf(claim), revision) !== undefined;
  }

  /** The tries that may have been made under this claim. */
  triesOf(claim: Place): readonly Try[] {
    return this.tries.filter(({ claims }) => claims.some(({ revision, key }) => revision === claim.revision && key === claim.key));
  }

  /** Those after the revision `floor`, without those of a restore. The moves of each job are in their order. */
  moves(floor = 0): readonly Move[] {
    const versions = [VALUES, ...STATES.map((state) => `${QUEUE}/${state}/`)].flatMap((prefix) => this.history.under(prefix));
    const changes = versions.filter(({ revision, isRestored }) => revision > floor && !isRestored);
    return [...Map.groupBy(changes, ({ key }) => idOf(key))].flatMap(([id, changed]) => {
      const own = versions.filter(({ key }) => idOf(key) === id);
      const keys = [...new Set(own.map(({ key }) => key))];
      const standingAt = (revision: number): Standing => ({
        value: this.history.entry(VALUES + id, revision)?.value,
        places: keys.flatMap((key) => this.history.entry(key, revision) ?? []).flatMap(placeOf),
      });
      const times = new Map(changed.toSorted((a, b) => a.revision - b.revision).map(({ revision, at }) => [revision, at]));
      return [...times].map(([revision, at]) => ({ id, revision, at, from: standingAt(revision - 1), to: standingAt(revision) }));
    });
  }
}

/** The lease of a worker is its name in the keys. */
export function leaseOf(claim: Place): string {
  return claim.key.split("/").at(-2) ?? "";
}

function idOf(key: string): string {
  return key.slice(key.lastIndexOf("/") + 1);
}

function placeOf(entry: Stored): readonly Place[] {
  const states = STATES.filter((state) => entry.key.startsWith(`${QUEUE}/${state}/`));
  const [, tries, lost = 0, error] = /^(\d+)(?:,(\d+))?(?:,\d+)?(?: (.*))?$/s.exec(entry.value) ?? [];
  return states.map((state) => ({ ...entry, state, id: idOf(entry.key), tries: Number(tries), lost: Number(lost), error }));
}
