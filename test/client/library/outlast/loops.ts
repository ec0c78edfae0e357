/** The rows of the table in outlast.slow.test.ts: each long-lived loop of the client, and how it shows that it works. */
import assert from "node:assert/strict";
import { ONLY_IN_FULL } from "../../../../src/base/testing/run-settings.ts";
import { type ClientEvent, json, type RequestOptions, type Store } from "../../../../src/client/index.ts";
import { until } from "../../../support/wait.ts";
import { eventually, Reader } from "../faults/cast.ts";

/** The name of every lock, election and queue, and the prefix of what is watched. Each cell has a namespace of its own. */
export const NAME = "name";
/** No lease ends while a state lasts. */
const LONG = { ttlSeconds: 600 };
/** The state has usually begun by then. */
const DUE_MS = 2000;

export type Cell = {
  /** The client under test. */
  readonly db: Store<string>;
  readonly events: readonly ClientEvent[];
  /** Another client, with the same namespace. */
  readonly other: Store<string>;
  /** For the call that starts the loop. */
  readonly options: RequestOptions;
  /** Whether the state ends with a restore. */
  readonly isRestored: boolean;
  /** Whether the store comes back without what the loop has written. */
  readonly forgets: boolean;
};

export type Run = {
  /** What the user awaits. It must not reject. */
  readonly result: Promise<unknown>;
  /** Resolves once the loop is at work. Default: when `result` does. */
  started?(): Promise<unknown>;
  /** Gives the loop something to do during the state, and resolves when that is done. */
  stir?(): Promise<unknown>;
  /** Shows after the state that the loop still works. */
  goesOn(): Promise<unknown>;
};

export type Loop = {
  readonly title: string;
  /** Its start is a single call, which may fail. */
  readonly startsByCall?: boolean;
  /** It needs a working store to get into position, so it never starts during the state. */
  readonly isEarlyOnly?: boolean;
  /** It joins a queue of locks, which a stray key blocks. */
  readonly queues?: boolean;
  readonly skip?: string | false;
  start(cell: Cell): Run;
};

/** A single call may still meet the end of the state. */
function put(db: Store<string>, key: string, value: string): Promise<unknown> {
  return until(`a put of ${key}`, () => db.put(key, value));
}

export const LOOPS: readonly Loop[] = [
  {
    title: "elect",
    queues: true,
    start({ db }) {
      let terms = 0;
      let resign = (): void => {};
      const lead = async (): Promise<void> => {
        // The next term may have to wait for the lease of one that could not be given back.
        for await (const { signal } of db.elect(NAME, "ours", { ttlSeconds: 3 })) {
          terms++;
          await new Promise<void>((resolve) => {
            resign = resolve;
            signal.addEventListener("abort", resign);
          });
        }
      };
      const nextTerm = (): Promise<void> => {
        const before = terms;
        resign();
        return eventually("the next term", () => terms > before);
      };
      return { result: lead(), started: () => eventually("a term", () => terms > 0), stir: nextTerm, goesOn: nextTerm };
    },
  },
  {
    title: "leaders",
    start({ db, other }) {
      const reader = new Reader(db.as(json()).leaders(NAME));
      const goesOn = async (): Promise<void> => {
        await other.as(json()).elect(NAME, "theirs", LONG)[Symbol.asyncIterator]().next();
        await reader.sees("the leader", (value) => value === "theirs");
      };
      return { result: reader.ended, started: () => reader.sees("that nobody leads", (value) => value === undefined), goesOn };
    },
  },
  {
    title: "a held lock",
    queues: true,
    start({ db, forgets }) {
      const result = db.lock(NAME, LONG);
      const goesOn = async (): Promise<void> => {
        const lock = await result;
        await (forgets ? eventually("the loss", () => lock.signal.aborted) : put(lock.guard(db), "guarded", ""));
        assert.equal(lock.signal.aborted, forgets);
      };
      return { result, goesOn };
    },
  },
  {
    title: "a waiting lock",
    isEarlyOnly: true,
    start({ db, other }) {
      const first = other.lock(NAME, LONG);
      const second = first.then(() => db.lock(NAME, LONG));
      const goesOn = async (): Promise<void> => {
        await (await first).release();
        await second;
      };
      return { result: second, started: () => eventually("the waiter", async () => (await other.count()) === 2), goesOn };
    },
  },
  {
    title: "a lease",
    startsByCall: true,
    skip: ONLY_IN_FULL, // the first renewal takes 10 s
    start({ db, events, options, forgets }) {
      const result = db.lease({ ...options, ttlSeconds: 30 });
      const renewals = (): number => events.filter(({ kind }) => kind === "lease-renewed" || kind === "lease-lost").length;
      const goesOn = async (): Promise<void> => {
        const lease = await result;
        await (forgets || until("a put", () => db.put("leased", "", { lease })));
        assert.equal(lease.signal.aborted, forgets);
      };
      return { result, stir: () => eventually("a renewal", () => renewals() > 0), goesOn };
    },
  },
  {
    title: "announce",
    startsByCall: true,
    start({ db, other, options }) {
      const comesBack = async (): Promise<void> => {
        await until("a delete", () => other.delete("present"));
        await eventually("the key to come back", async () => (await other.get("present")) === "here");
      };
      // Under a fence nobody can delete the key, so there is nothing to wait for.
      const stir = (): Promise<unknown> => other.delete("present", { timeoutMs: 1000 }).then(comesBack, () => {});
      return { result: db.announce("present", "here", { ...options, ...LONG }), stir, goesOn: comesBack };
    },
  },
  {
    title: "watch",
    start({ db, events, other, isRestored }) {
      const reader = new Reader(db.watch({ prefix: NAME }));
      let hasEnded = false;
      void Promise.allSettled([reader.ended]).then(() => {
        hasEnded = true;
      });
      const hasRead = (): boolean => events.some((event) => event.kind === "request" && event.error === undefined);
      const goesOn = async (): Promise<void> => {
        await put(other, `${NAME}/key`, "new");
        // A restored etcd repeats revisions, and a quiet watch cannot tell which of them it has missed.
        while (isRestored && reader.items.length === 0 && !hasEnded) {
          await put(other, `${NAME}/key`, "new");
        }
        await reader.sees("the put", ({ value }) => value === "new");
      };
      return { result: reader.ended, started: () => eventually("its first read", hasRead), goesOn };
    },
  },
  {
    title: "a live map",
    startsByCall: true,
    start({ db, other, options }) {
      const result = db.as(json()).live({ prefix: NAME }, options);
      const goesOn = async (): Promise<void> => {
        const live = await result;
        await put(other, `${NAME}/key`, "1");
        await eventually("the map to follow", () => live.get(`${NAME}/key`) === 1 && live.isCurrent);
      };
      return { result, goesOn };
    },
  },
  {
    title: "an idle worker",
    start({ db, other, forgets }) {
      const done = new Set<string>();
      const result = db.queue(NAME).work(({ value }) => done.add(value), LONG);
      // Nobody can add a job in most states, so this one becomes due by itself.
      const added = other.queue(NAME).add("delayed", { delayMs: DUE_MS });
      added.catch(() => undefined); // a worker that starts during the state does without it
      const started = () => eventually("the worker", async () => (await other.count({ prefix: `${NAME}/workers/` })) === 1);
      const stir = () => added.then(() => eventually("the delayed job", () => forgets || done.has("delayed")));
      return { result, started, stir, goesOn: () => completesAnother(other, done) };
    },
  },
  {
    title: "a worker with a job",
    isEarlyOnly: true,
    start({ db, other }) {
      const done = new Set<string>();
      const mayEnd = Promise.withResolvers<void>();
      let runs = 0;
      const result = db.queue(NAME).work(async ({ value }) => {
        runs++;
        await mayEnd.promise;
        done.add(value);
      }, LONG);
      const started = () =>
        other
          .queue(NAME)
          .add("long")
          .then(() => eventually("the handler", () => runs > 0));
      const stir = (): Promise<void> => {
        mayEnd.resolve();
        return untilNoJobs(other);
      };
      const goesOn = async (): Promise<void> => {
        await completesAnother(other, done);
        assert.equal(runs, 2);
      };
      return { result, started, stir, goesOn };
    },
  },
];

function untilNoJobs(other: Store<string>): Promise<void> {
  return eventually("the jobs to be completed", async () => (await other.count({ prefix: `${NAME}/values/` })) === 0);
}

async function completesAnother(other: Store<string>, done: ReadonlySet<string>): Promise<void> {
  await until("a new job", () => other.queue(NAME).add("another", { id: "another" }));
  await eventually("its handler", () => done.has("another"));
  await untilNoJobs(other);
}
