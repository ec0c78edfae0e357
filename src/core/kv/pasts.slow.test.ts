/**
 * Replicas with different pasts must agree. A store also holds what is not replicated: caches, counters and deferred clean-up. So two stores
 * get one random log. The busy one has long readers, slices and maintenance. The other has none, and is often loaded anew from a snapshot.
 * Every reply, event, hash and read must be equal. `sim/mutants/store.txt` has the bugs that a short run must catch.
 */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_MAX } from "../../base/levels.ts";
import { nextChance, type Prng, seedPrng } from "../../base/prng.ts";
import { sized } from "../../base/testing/run-settings.ts";
import { KINDS, type KvErrorKind } from "./error.ts";
import type { KvStore } from "./kv-store.ts";
import type { SessionLimits } from "./sessions/session-table.ts";
import { Store } from "./store.ts";
import { chunksOf, restoreWith } from "./testing/kit.ts";
import { BusyStore, type Question } from "./testing/log/busy-store.ts";
import { CHANGES, COMMANDS } from "./testing/log/commands.ts";
import { pick } from "./testing/log/draw.ts";
import { applyAtOnce, equalLines, lineOf } from "./testing/log/lines.ts";
import { type Batch, type LogOptions, RandomLog, runLogs } from "./testing/log/random-log.ts";
import { finish, glance, READERS, type Reader, WHOLE_READERS } from "./testing/log/readers.ts";
import { FOLDERS } from "./testing/log/requests.ts";
import { countShortcuts } from "./testing/log/shortcuts.ts";

/** The refusals that only an API gives, and those that take far more memory than these logs. */
const OUT_OF_REACH: readonly KvErrorKind[] = [
  ...(["invalid-sort", "auth-revision-old", "permission-not-given"] as const),
  ...(["value-too-large", "too-many-leases", "too-many-users", "too-many-quotas"] as const),
];

/** Enough for the longest reply. */
const AMPLE_BYTES = 4 * 1024 * 1024;
/** With little memory a store has small pages, and moves its records often. */
const MEMORY_BYTES = [64 * 1024, 256 * 1024, AMPLE_BYTES, Number.POSITIVE_INFINITY];

const shortcuts = countShortcuts();
/** The kinds of command that were carried out, and the kinds of refusal. */
const seen = new Set<string>();

function note({ commands }: Batch, outcomes: readonly string[]): void {
  for (const [at, command] of commands.entries()) {
    const kinds = command.kind === "auth" ? [command.kind, command.change.kind] : [command.kind];
    for (const name of outcomes[at] === "done" ? kinds : outcomes.slice(at, at + 1)) {
      seen.add(name);
    }
  }
}

/** The hash, and every counter that is kept up as commands come. */
function countersOf(store: KvStore): string[] {
  const { clientSessions, auth } = store;
  const counters = [store.footprintBytes, clientSessions.replyBytes, clientSessions.overheadBytes, auth.tokenBytes];
  const quotas = store.quotas.all.map(({ prefix, limitBytes, usedBytes }) => [prefix, limitBytes, usedBytes]);
  return [store.stateHash(), lineOf({ ...store.stats(), memoryBytes: undefined }), lineOf(counters), lineOf(quotas)];
}

/** What a store holds once its clean-up is done. */
function holdingsOf(store: KvStore): Record<string, number> {
  ok(store instanceof Store);
  const { versions, index, log, leases, pins } = store["mvcc"];
  let linkedLeases = 0;
  for (let lease = leases["order"].first; lease !== undefined; lease = lease.after) {
    linkedLeases++;
  }
  const rows = versions["cells"].end - versions["cells"].freeCount;
  return { rows, keys: index.size, events: log.end - log.first, linkedLeases, pins: pins.size, images: store["sessions"]["images"].size };
}

function reload(store: KvStore, limits: SessionLimits, prng: Prng): KvStore {
  const restore = Store.restore(limits);
  restore.fitTo(pick(prng, MEMORY_BYTES.slice(0, -1)));
  return restoreWith(restore, chunksOf(store.openReadView()), pick(prng, [10, 1e9]));
}

const questionOf = (reader: Reader, store: KvStore): Question => ({ reader, expected: finish(reader.read(store, 1e9)) ?? [] });

function runLog(options: LogOptions): void {
  const log = new RandomLog(options);
  const prng = seedPrng(-options.seed);
  let reloaded: KvStore = Store.empty(log.limits);
  let busy = new BusyStore(Store.empty(log.limits), prng);
  busy.store.fitTo(pick(prng, options.size > 1000 ? MEMORY_BYTES.slice(0, 2) : MEMORY_BYTES));
  for (const batch of log.batches(() => reloaded)) {
    const where = `slot ${batch.slot}`;
    // What costs as much as the store is large is done less often in a large one.
    const often = Math.min(1, 1500 / (reloaded.stats().dataBytes / 128 + 1)) ** 0.75;
    const aim = { prng, store: reloaded, size: options.size, folder: pick(prng, FOLDERS), wideChance: 0.3 * often };
    const read = glance(aim);
    equalLines(read(busy.store), read(reloaded), `${where}: short reads`);
    const question = busy.hasRoomForReader && nextChance(prng, 0.8 * often) ? questionOf(pick(prng, READERS)(aim), reloaded) : undefined;
    if (nextChance(prng, 0.3 * often)) {
      reloaded = reload(nextChance(prng, 0.5) ? reloaded : busy.store, log.limits, prng);
      reloaded.fitTo(AMPLE_BYTES);
    }
    const { replies, events } = applyAtOnce(reloaded, batch);
    equalLines(busy.apply(batch, events, question).lines, replies.lines, `${where}: the replies`);
    equalLines(countersOf(busy.store), countersOf(reloaded), `${where}: the hash and the counters`);
    note(batch, replies.outcomes);
    if (batch.endsPhase === "grow") {
      for (const reader of WHOLE_READERS) {
        busy.open(questionOf(reader, reloaded));
      }
    } else if (batch.endsPhase === "shrink" || batch.endsPhase === "sparse") {
      busy.settle();
      const fresh = reload(reloaded, log.limits, prng);
      deepEqual(holdingsOf(busy.store), holdingsOf(fresh), `${where}: what is left after the clean-up`);
      // A store that was loaded gets readers and maintenance too.
      busy = nextChance(prng, 0.3) ? new BusyStore(fresh, prng) : busy;
    } else if (batch.commands.some(({ kind }) => kind === "compact") && nextChance(prng, (1 - often) / 2)) {
      busy.settle(); // in a large store, slices of maintenance seldom get as far as shrinking the tables
    }
  }
}

test("two stores with different pasts agree on random logs", () => {
  runLogs(LEVEL_MAX, sized({ short: { small: 10, medium: 2, large: 1 }, full: { small: 100, medium: 25, large: 5 } }), runLog);
});

test("the logs had every kind of command and of refusal", () => {
  const wanted = [...Object.keys(COMMANDS), ...Object.keys(CHANGES), ...KINDS.filter((kind) => !OUT_OF_REACH.includes(kind)), "repeat"];
  deepEqual(
    wanted.filter((name) => !seen.has(name)),
    [],
  );
});

test("the stores took every shortcut", () => {
  deepEqual(
    [...shortcuts].filter(([, count]) => count === 0).map(([name]) => name),
    [],
  );
});
