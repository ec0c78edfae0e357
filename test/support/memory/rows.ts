/** The table of `npm run bench -- memory --companions`: which companion joins which store, and at which servers. */
import { LARGE, overwrite, TINY } from "../fill.ts";
import { PATIENCE_MS } from "../wait.ts";
import {
  type Companion,
  frozenMember,
  manyWatchers,
  promptReader,
  promptWatcher,
  restartedMember,
  type Seat,
  slowReaders,
} from "./companions.ts";
import { READERS, type ReaderName } from "./readers.ts";
import { LEASE, type Stage } from "./stage.ts";

/** The history holds a delete of this share of the quota, so that watchers can resume before it. */
const RESUMABLE_SHARE = 0.4;

/** Rows share the cluster of a store that `isShared`, one after another. */
type StoreKind = { readonly isShared: boolean; readonly prepare: (stage: Stage) => Promise<void> };

/** The state in which a companion finds the store. Tiny keys belong to the lease, and are deleted in the companion's presence. */
export const STORES = {
  tiny: { isShared: false, prepare: (stage) => stage.step("fill", () => stage.fillWithHistory(TINY, LEASE)) },
  "few-tiny": { isShared: false, prepare: (stage) => stage.step("fill", () => stage.fill(TINY, { share: RESUMABLE_SHARE })) },
  refilled: {
    isShared: true,
    async prepare(stage) {
      await stage.step("fill", () => stage.fillWithHistory(TINY, 0));
      await stage.step("delete", () => stage.deleteAll("txn"));
      await stage.compact();
      await stage.step("fill with large values", () => stage.fillWithHistory(LARGE, 0));
    },
  },
  large: { isShared: true, prepare: (stage) => stage.step("fill", () => stage.fillWithHistory(LARGE, 0)) },
  half: {
    isShared: true,
    prepare: (stage) =>
      stage.step("fill", async () => {
        const keys = await stage.fill(LARGE, { share: 1 / 2 });
        await overwrite(stage.writerAddress, LARGE, { keys, puts: 4 * keys, patienceMs: PATIENCE_MS });
      }),
  },
} as const satisfies Readonly<Record<string, StoreKind>>;

const READER_NAMES = Object.keys(READERS) as readonly ReaderName[];
const PROMPT_READERS = ["range", "range-json", "range-stream", "txn", "snapshot", "backup"] as const;

export const COMPANIONS: Readonly<Record<string, Companion>> = {
  watchers: manyWatchers({ folders: 1, deletes: "txn" }),
  "overlapping-watchers": manyWatchers({ folders: 3, deletes: "range" }),
  "resuming-watchers": manyWatchers({ folders: 1, deletes: "range", resumes: true }),
  "lease-watchers": manyWatchers({ folders: 1, deletes: "lease" }),
  ...Object.fromEntries(READER_NAMES.map((name) => [`slow-${name}`, slowReaders(name)])),
  "slow-readers": slowReaders(...READER_NAMES.filter((name) => READERS[name].role !== "backup")),
  frozen: frozenMember,
  restarted: restartedMember,
  ...Object.fromEntries(PROMPT_READERS.map((name) => [`prompt-${name}`, promptReader(name)])),
  "prompt-watch": promptWatcher,
};

export type MemoryRow = {
  readonly store: keyof typeof STORES;
  readonly companion: string;
  /** The companion runs at all of these at once. */
  readonly at: readonly Seat["place"][];
  /** Whether the writers use the companion's first server, or one without a companion. */
  readonly writers: "same" | "other";
};

type Seating = Pick<MemoryRow, "at" | "writers">;

const AT_BOTH: Seating = { at: ["coordinator", "follower"], writers: "other" };
const COORDINATOR_SAME: Seating = { at: ["coordinator"], writers: "same" };
const COORDINATOR_OTHER: Seating = { at: ["coordinator"], writers: "other" };
const FOLLOWER_SAME: Seating = { at: ["follower"], writers: "same" };
const FOLLOWER_OTHER: Seating = { at: ["follower"], writers: "other" };
const EVERY_SEATING = [COORDINATOR_SAME, COORDINATOR_OTHER, FOLLOWER_SAME, FOLLOWER_OTHER];

function rowsOf(store: MemoryRow["store"], companions: readonly string[], seatings: readonly Seating[]): readonly MemoryRow[] {
  return companions.flatMap((companion) => seatings.map((seating) => ({ store, companion, ...seating })));
}

function namesOf(prefix: string, names: readonly string[]): readonly string[] {
  return names.map((name) => `${prefix}-${name}`);
}

const IN_JSON = READER_NAMES.filter((name) => "jsonPath" in READERS[name]);
const BY_GRPC = READER_NAMES.filter((name) => !IN_JSON.includes(name));

/** A fill with tiny keys takes most of a row's time, so those rows have several companions at once where they cannot shield each other. */
export const MEMORY_ROWS: readonly MemoryRow[] = [
  ...rowsOf("tiny", ["watchers", "overlapping-watchers", "lease-watchers", "slow-readers"], [AT_BOTH]),
  ...rowsOf("few-tiny", ["resuming-watchers"], [AT_BOTH]),
  ...rowsOf("tiny", ["slow-snapshot", "frozen"], [FOLLOWER_OTHER]),
  ...rowsOf("tiny", ["slow-backup"], [COORDINATOR_SAME]),
  ...rowsOf("tiny", ["restarted"], [COORDINATOR_SAME, FOLLOWER_SAME]),
  ...rowsOf("refilled", namesOf("slow", BY_GRPC), EVERY_SEATING),
  ...rowsOf("refilled", namesOf("slow", IN_JSON), [COORDINATOR_SAME, FOLLOWER_OTHER]),
  // A member that has dropped its state has never held the tiny keys, so this is the last row of its cluster.
  ...rowsOf("refilled", ["frozen"], [COORDINATOR_OTHER]),
  ...rowsOf("large", ["slow-range", "slow-snapshot", "frozen"], [FOLLOWER_OTHER]),
  ...rowsOf("half", namesOf("prompt", [...PROMPT_READERS, "watch"]), [COORDINATOR_SAME, FOLLOWER_OTHER]),
];

export function titleOf({ store, companion, at, writers }: MemoryRow): string {
  return `${store}, ${companion} at ${at.join(" and ")}, writers at ${writers === "same" ? "the same" : "another"} server`;
}
