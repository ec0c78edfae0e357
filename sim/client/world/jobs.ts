/** The queue that all clients share: where the store has had each job, and what the programs have done with it. */
import type { History, Stored } from "./history.ts";

export const QUEUE = "jobs";
/** That of all workers. Few, so that troubles use them up. */
export const TRIES = 3;
export const VALUES = `${QUEUE}/values/`;
/** Only `Job.complete` writes here, under the id of the job. */
export const RESULTS = "results/";
export const STATES = ["waiting", "running", "failed"] as const;

/** The key that says where a job stands. That of a running job is its claim. */
export type Place = Stored & { readonly state: (typeof STATES)[number]; readonly id: string; readonly tries: number };
export type Standing = { readonly value: string | undefined; readonly places: readonly Place[] };
/** What one revision did to one job. */
export type Move = { readonly id: string; readonly revision: number; readonly from: Standing; readonly to: Standing };

/** One call of a handler. A job shows only its id and its tries, so after `retry` or a restore several claims may fit. */
export type Try = { readonly id: string; readonly tries: number; readonly claims: readonly Place[] };

export class Jobs {
  readonly tries: Try[] = [];
  /** The tries whose handler returned without a call of `complete`, and whether their signal had aborted by then. */
  readonly returned = new Map<Try, { readonly wasAborted: boolean }>();
  /** By the value of a delayed job: the producer's wall clock at its call, plus the delay. */
  readonly dueAtMs = new Map<string, number>();
  /** The ids that were given to `discard`. */
  readonly discarded = new Set<string>();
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
    return isThere && history.entry(`${QUEUE}/workers/${leaseOf(claim)}`, revision) !== undefined;
  }

  /** All but those of a restore. */
  moves(): readonly Move[] {
    const versions = [VALUES, ...STATES.map((state) => `${QUEUE}/${state}/`)].flatMap((prefix) => this.history.under(prefix));
    return [...new Set(versions.map(({ key }) => idOf(key)))].flatMap((id) => {
      const own = versions.filter(({ key }) => idOf(key) === id);
      const keys = [...new Set(own.map(({ key }) => key))];
      const at = (revision: number): Standing => ({
        value: this.history.entry(VALUES + id, revision)?.value,
        places: keys.flatMap((key) => this.history.entry(key, revision) ?? []).flatMap(placeOf),
      });
      const revisions = new Set(own.filter(({ isRestored }) => !isRestored).map(({ revision }) => revision));
      return [...revisions].map((revision) => ({ id, revision, from: at(revision - 1), to: at(revision) }));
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
  return states.map((state) => ({ ...entry, state, id: idOf(entry.key), tries: Number.parseInt(entry.value, 10) }));
}
