/** What other clients and members do while a store is emptied, filled and overwritten. A companion throws if it gets a wrong answer. */
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { keyAtShare, LARGE, type OverwriteOptions, type Overwritten, overwrite, type Shape, TINY } from "../fill.ts";
import { PATIENCE_MS, within } from "../wait.ts";
import { PacedReader, type ReaderCall, type ReadingOptions, type ReadOutcome } from "./paced-reader.ts";
import { READERS, type ReaderKind, type ReaderName, watchOf } from "./readers.ts";
import { ALL, type DeleteKind, LEASE, MIB, type Stage, WAIT_MS } from "./stage.ts";
import { events } from "./tallies.ts";

const WATCHERS = 200;
/** The overwrites add up to this many times the limit, which is about five times the room for data and history at 512 MiB. */
const OVERWRITTEN_LIMITS = 2;
/** After writes of this many times the limit, the others have a new snapshot and have dropped the log that a frozen member needs. */
const MISSED_LIMITS = 1;
/** A slow reader takes this share of the limit in a second: 0.5 MiB at 512 MiB. It never counts as one that has stopped. */
const SLOW_SHARE = 1 / 1024;
/** Tiny keys make a short answer by gRPC, which must last through a long delete. */
const SLOWER_SHARE = SLOW_SHARE / 4;
/** Steady writers write the first share of the limit in a second, and the second share in all. */
const STEADY_SHARE = 1 / 32;
const STEADY_SHARE_IN_ALL = 1 / 8;
/** A slow backup may make its server refuse puts for as long as it lasts, so the writers give up soon. */
const BACKUP_PATIENCE_MS = 2000;
/** The list of a lease's keys is a long answer only if the keys are long or many. */
const LARGE_KEYS: Shape = { keyBytes: 50_000, valueBytes: 50_000, putsAtOnce: 2 };

/** A server at which a companion runs. */
export type Seat = { readonly place: "coordinator" | "follower"; readonly index: number };

export type Companion = (stage: Stage, seats: readonly [Seat, ...Seat[]]) => Promise<void>;

type NamedReader = { readonly name: string; readonly reader: PacedReader };

async function open(stage: Stage, { index }: Seat, call: ReaderCall, options: ReadingOptions): Promise<PacedReader> {
  const { cluster } = stage;
  let { request } = call;
  if (call.isAdmin === true) {
    const { clusterId, configuration } = await cluster.statusOf(index);
    request = { ...request, target: { cluster_id: clusterId, epoch: String(configuration?.epoch) } };
  }
  return cluster.own(await PacedReader.open(cluster.server(index).clientAddress, { ...call, request }, options));
}

function openSlow(stage: Stage, seat: Seat, kind: ReaderKind, keys: number): Promise<PacedReader> {
  const share = stage.shape === TINY && kind.jsonPath === undefined ? SLOWER_SHARE : SLOW_SHARE;
  return open(stage, seat, kind, { tally: kind.tallyOf(keys), bytesPerSecond: stage.limitBytes * share });
}

function finish({ name, reader }: NamedReader): Promise<ReadOutcome> {
  return within(`${name} to get its answer`, reader.finish(), WAIT_MS);
}

async function demandWhole(named: NamedReader): Promise<void> {
  const { kind, text } = await finish(named);
  if (kind !== "whole") {
    throw new Error(`${named.name} kept up, but got: ${text}`);
  }
}

/** Lets the readers read the rest, and notes how each ended. */
async function demandWholeOrReason(stage: Stage, readers: readonly NamedReader[]): Promise<void> {
  const namesByText = new Map<string, readonly string[]>();
  const judge = async (named: NamedReader): Promise<void> => {
    const wasOver = named.reader.isOver;
    const outcome = await finish(named);
    if (outcome.kind === "wrong") {
      throw new Error(`${named.name} got: ${outcome.text}`);
    }
    const text = wasOver && outcome.kind === "whole" ? "whole before the writes ended" : outcome.text;
    namesByText.set(text, [...(namesByText.get(text) ?? []), named.name]);
  };
  await stage.step("read the rest", () => Promise.all(readers.map(judge)));
  for (const [text, names] of namesByText) {
    stage.cells.push(`${names.join(" and ")}: "${text}"`);
  }
}

function leaseOf(shape: Shape | undefined): number {
  return shape === LARGE_KEYS ? LEASE : 0;
}

function overwriteLarge(stage: Stage, options: OverwriteOptions): Promise<Overwritten> {
  const isOver = (): boolean => stage.isClosed || options.isOver?.() === true;
  return overwrite(stage.writerAddress, stage.shape ?? LARGE, { ...options, lease: leaseOf(stage.shape), isOver });
}

type Pressure = { readonly limits?: number; readonly mayBeRefused?: boolean; readonly isOver?: () => boolean };

/** Deletes the tiny keys if the store has them. Then it fills the store with large values, and overwrites those again and again. */
async function press(stage: Stage, pressure: Pressure = {}): Promise<void> {
  const { limits = OVERWRITTEN_LIMITS, mayBeRefused = false, isOver = () => false } = pressure;
  if (stage.shape === TINY) {
    await stage.step("delete", () => stage.deleteAll("txn"));
  }
  const keys = await stage.keysInQuota(LARGE);
  const puts = (limits * stage.limitBytes) / LARGE.valueBytes;
  let written = "";
  await stage.step("overwrite", async () => {
    const result = await overwriteLarge(stage, { keys, puts, patienceMs: mayBeRefused ? BACKUP_PATIENCE_MS : PATIENCE_MS, isOver });
    written = `${Math.round((result.puts * LARGE.valueBytes) / MIB)} MiB written`;
    if (result.hasGivenUp) {
      written += ` until "${result.failure}"`;
    }
    if (result.hasGivenUp && !(mayBeRefused && result.failure.includes("too many requests"))) {
      throw new Error(written);
    }
  });
  stage.cells.push(written);
}

/** Gives a store of large values the keys that a reader needs, if an earlier companion has left others. */
async function restock(stage: Stage, shape: Shape): Promise<void> {
  if (stage.shape !== TINY && stage.shape !== shape) {
    await stage.step("fill again", async () => {
      await stage.deleteAll("range");
      await stage.fill(shape, { lease: leaseOf(shape) });
    });
  }
}

/** Readers that take their answers slowly while the keys are overwritten. The writes stop early once no reader is left. */
export function slowReaders(...names: readonly ReaderName[]): Companion {
  return async (stage, seats) => {
    await restock(stage, names.includes("lease-keys") ? LARGE_KEYS : LARGE);
    const has = (role: ReaderKind["role"]): boolean => names.some((name) => READERS[name].role === role);
    const readers: NamedReader[] = [];
    await stage.step("begin", async () => {
      const keys = await stage.count();
      for (const name of names) {
        // Only the first delete finds any keys.
        for (const seat of READERS[name].role === "delete" ? seats.slice(0, 1) : seats) {
          readers.push({
            name: seats.length > 1 ? `${name} at the ${seat.place}` : name,
            reader: await openSlow(stage, seat, READERS[name], keys),
          });
        }
      }
      if (has("delete")) {
        stage.shape = undefined;
      } else if (has("watch")) {
        await stage.deleteAll("txn");
      }
    });
    await press(stage, { mayBeRefused: has("backup"), isOver: () => readers.every(({ reader }) => reader.isOver) });
    await demandWholeOrReason(stage, readers);
  };
}

type WatchersOptions = {
  /** The number of neighbouring folders that each watcher covers. There are as many folders as watchers. */
  readonly folders: number;
  readonly deletes: DeleteKind;
  /** Whether the watchers come after the delete, and ask for its revision. */
  readonly resumes?: boolean;
};

/** Hundreds of watchers, each with a range and a connection of its own, get one delete of all keys with the previous pairs. */
export function manyWatchers({ folders, deletes, resumes = false }: WatchersOptions): Companion {
  return async (stage, seats) => {
    const ranges: { readonly range: typeof ALL; readonly keys: number }[] = [];
    for (let folder = 0; folder < WATCHERS; folder++) {
      const range = { key: btoa(keyAtShare(folder / WATCHERS)), range_end: btoa(keyAtShare((folder + folders) / WATCHERS)) };
      ranges.push({ range, keys: await stage.count(range) });
    }
    const { revision } = await stage.cluster.statusOf(stage.writer);
    const start = resumes ? { start_revision: String(revision + 1n) } : {};
    const watch = (seat: Seat): Promise<NamedReader>[] =>
      ranges.map(async ({ range, keys }, number) => ({
        name: `watcher ${number} at the ${seat.place}`,
        reader: await open(stage, seat, watchOf({ ...range, ...start }), { tally: events(keys) }),
      }));
    await stage.step("delete", async () => {
      if (resumes) {
        await stage.deleteAll(deletes);
      }
      const watchers = await Promise.all(seats.flatMap(watch));
      if (!resumes) {
        await stage.deleteAll(deletes);
      }
      await Promise.all(watchers.map(demandWhole));
    });
    stage.cells.push(`${seats.length * ranges.reduce((sum, { keys }) => sum + keys, 0)} events`);
    await stage.step("fill with large values", () => stage.fill(LARGE));
  };
}

/** A member with a watcher and a slow reader is stopped until it needs a snapshot, for which it must drop its state. */
export const frozenMember: Companion = async (stage, [seat]) => {
  await restock(stage, LARGE);
  const server = stage.cluster.server(seat.index);
  const logFrom = server.log.length;
  const readers: NamedReader[] = [];
  await stage.step("begin", async () => {
    const tally = events(Number.POSITIVE_INFINITY);
    readers.push({ name: "watcher", reader: await open(stage, seat, watchOf({ key: btoa("watched") }), { tally }) });
    readers.push({ name: "range", reader: await openSlow(stage, seat, READERS.range, await stage.count()) });
    await stage.ask(KV.method.deleteRange, { key: btoa("watched") }); // a full store would refuse a put
  });
  server.signal("SIGSTOP");
  stage.frozen = seat.index;
  await stage.cluster.awaitCoordinator(stage.cluster.others(seat.index));
  await press(stage, { limits: MISSED_LIMITS });
  stage.frozen = undefined;
  await stage.step("catch up", async () => server.signal("SIGCONT"));
  if (!server.log.slice(logFrom).includes('"state-dropped"')) {
    throw new Error("the member has caught up without dropping its state");
  }
  await demandWholeOrReason(stage, readers);
};

/** One server restarts after the delete, and takes the fill. The others must give back the rows of the deleted keys to hold it. */
export const restartedMember: Companion = async (stage, [{ place, index }]) => {
  const { cluster } = stage;
  await stage.step("delete", () => stage.deleteAll("txn"));
  // A start from an older snapshot would replay the deleted keys.
  await stage.step("write until a snapshot", async () => {
    await stage.compact();
    const { decidedSlot } = await cluster.statusOf(stage.writer);
    while ((await cluster.statusOf(index)).snapshotSlot <= decidedSlot) {
      await overwriteLarge(stage, { keys: LARGE.putsAtOnce, puts: 100, patienceMs: PATIENCE_MS });
    }
  });
  await stage.step("restart", async () => {
    await cluster.server(index).kill();
    cluster.start(index);
  });
  if (place === "coordinator" && (await cluster.awaitCoordinator()) !== index) {
    await cluster.admin().handover(cluster.server(index).paxosAddress);
  }
  await press(stage, { limits: 1 });
};

/** Overwrites the keys at a steady pace while `read` runs. No write may fail. */
async function underSteadyWrites(stage: Stage, read: (puts: number, isWriting: () => boolean) => Promise<void>): Promise<void> {
  const putsInLimit = stage.limitBytes / LARGE.valueBytes;
  const puts = LARGE.putsAtOnce * Math.ceil((putsInLimit * STEADY_SHARE_IN_ALL) / LARGE.putsAtOnce);
  const options = { keys: await stage.count(), puts, putsPerSecond: putsInLimit * STEADY_SHARE, patienceMs: 0 };
  let isWriting = true;
  const write = async (): Promise<void> => {
    const { failure } = await overwriteLarge(stage, options);
    isWriting = false;
    if (failure !== "") {
      throw new Error(`a steady write failed: ${failure}`);
    }
  };
  await stage.step("steady writes", () => Promise.all([write(), read(puts, () => isWriting)]));
}

/** A reader at full speed asks again and again under steady writes, and must get every answer whole. */
export function promptReader(name: ReaderName): Companion {
  return async (stage, [seat]) => {
    const keys = await stage.count();
    let answers = 0;
    await underSteadyWrites(stage, async (_, isWriting) => {
      for (; isWriting(); answers++) {
        await demandWhole({ name, reader: await open(stage, seat, READERS[name], { tally: READERS[name].tallyOf(keys) }) });
      }
    });
    stage.cells.push(`whole answers: ${answers}`);
  };
}

/** A watcher at full speed must get every one of the steady writes. */
export const promptWatcher: Companion = async (stage, [seat]) => {
  const { revision } = await stage.cluster.statusOf(stage.writer);
  const call = watchOf({ ...ALL, start_revision: String(revision + 1n) });
  await underSteadyWrites(stage, async (puts) => {
    await demandWhole({ name: "the watcher", reader: await open(stage, seat, call, { tally: events(puts) }) });
  });
};
