/**
 * Random readers of every kind that a store has. A reader opens in its first step, and yields wherever a server may do other work. Its
 * lines must be those of the moment at which it opened, however late it takes its further steps.
 */
import { equal, ok } from "node:assert/strict";
import { byteString } from "../../../../base/bytes.ts";
import { nextChance, nextInt } from "../../../../base/prng.ts";
import type { ChosenReads, EventsWanted, HistoryReader, KvStore, PinnedRange } from "../../kv-store.ts";
import { newFound, type PairList, type Pin, type RangeRequest } from "../../model.ts";
import { checkTxn } from "../../operations/txn-check.ts";
import { Positions } from "../../versions/positions.ts";
import { pick } from "./draw.ts";
import { chunkLine, foundLine, lineOf, pairLine, resultLines } from "./lines.ts";
import {
  type Aim,
  ALL_KEYS,
  allOf,
  drawKey,
  drawRange,
  drawRevision,
  drawTxn,
  FOLDERS,
  type Folder,
  hotKeysAfter,
  keyOf,
  leasesOf,
} from "./requests.ts";

/** Ends with undefined if a compaction has rightly ended it. */
export type Reading = Generator<undefined, string[] | undefined, undefined>;

export type Reader = {
  readonly name: string;
  /** Whether it may open while a batch is under way. It then shows the last revision that is complete. */
  readonly opensInBatch?: true;
  /** `units`: the work of one step. */
  read(store: KvStore, units: number): Reading;
};

type Lines = Generator<undefined, string[], undefined>;

const found = newFound();

export function* listLines(lists: Iterable<PairList>, units: number): Lines {
  const lines: string[] = [];
  for (const list of lists) {
    for (let index = 0; index < list.length; index++) {
      if (lines.push(list.find(index, found) ? foundLine(found) : "gap") % units === 0) {
        yield;
      }
    }
    yield;
  }
  return lines;
}

/** Pauses before the work begins, and releases `pin` when the work ends or is given up. */
export function* holding(pin: Pick<Pin, "release">, work: Reading): Reading {
  try {
    yield;
    return yield* work;
  } finally {
    pin.release();
  }
}

const snapshot = (): Reader => ({
  name: "snapshot",
  read(store, units) {
    const view = store.openReadView();
    function* work(): Lines {
      const lines = [`${view.slot} ${view.revision} ${view.stateHash}`];
      while (!view.done) {
        const chunk = view.next(units);
        lines.push(...(chunk === undefined ? [] : [chunkLine(chunk)]));
        yield;
      }
      return lines;
    }
    return holding({ release: () => view.close() }, work());
  },
});

const exported = (): Reader => ({
  name: "export",
  read(store, units) {
    const image = store.openHistoryImage();
    function* work(): Lines {
      const lines = yield* listLines(image.slices(), units);
      for (const lease of image.leases()) {
        lines.push(...(lease === undefined ? [] : [lineOf(lease)]));
        yield;
      }
      return [...lines, lineOf([image.revision, image.compactedRevision, image.users])];
    }
    return holding({ release: () => image.close() }, work());
  },
});

/** An answer goes through its pairs twice: to measure and to encode them. */
function* rangeLines(range: PinnedRange, units: number): Lines {
  range.few();
  let measured = 0;
  for (const { length } of range.slices()) {
    measured += length;
    yield;
  }
  const lines = yield* listLines(range.slices(), units);
  equal(lines.length, measured, "both passes over a pinned range have the same pairs");
  return [...lines, lineOf(range.result())];
}

function pinnedRange(request: RangeRequest): Reader {
  return {
    name: `pinned range ${lineOf(request)}`,
    opensInBatch: true,
    *read(store, units) {
      const range = store.pinRange(request);
      return "kind" in range ? [range.kind] : yield* holding(range.pin, rangeLines(range, units));
    },
  };
}

function* chosenLines({ succeeded, reads }: ChosenReads, units: number): Lines {
  let lines = [`succeeded: ${succeeded}`];
  for (const read of reads) {
    lines = lines.concat(yield* "reads" in read ? chosenLines(read, units) : rangeLines(read, units));
  }
  return lines;
}

function pinnedTxn(aim: Aim): Reader {
  const request = drawTxn({ ...aim, wideChance: 0.2 }, [drawRange]);
  return {
    name: `pinned transaction ${lineOf(request)}`,
    opensInBatch: true,
    *read(store, units) {
      if (checkTxn(request) !== undefined) {
        return [];
      }
      const txn = store.pinTxn(request);
      function* work(): Lines {
        const chosen = yield* txn.choose();
        return "kind" in chosen ? [chosen.kind] : yield* chosenLines(chosen, units);
      }
      return yield* holding(txn.pin, work());
    },
  };
}

function scan(aim: Aim): Reader {
  const request = drawRange({ ...aim, wideChance: 0.5 });
  return {
    name: `scan ${lineOf(request)}`,
    opensInBatch: true,
    *read(store, units) {
      const at = request.revision || store.revision;
      const range = store.openRange(request);
      try {
        if (!range.step(0.1)) {
          do {
            yield;
          } while (!range.step(units));
          if ("kind" in range.result()) {
            ok(store.compactedRevision >= at, "only a compaction ends a scan");
            return undefined;
          }
        }
        const result = range.result();
        return "kind" in result ? [result.kind] : resultLines({ kind: "range", ...result });
      } finally {
        range.close();
      }
    },
  };
}

const leaseKeys = (): Reader => ({
  name: "keys of the leases",
  opensInBatch: true,
  read(store, units) {
    const leases = FOLDERS.flatMap(leasesOf).flatMap((id) => store.leases.get(id) ?? []);
    const scans = leases.map((lease) => store.openLeaseKeys(lease));
    function* work(): Lines {
      return (yield* listLines(
        scans.map(({ list }) => list),
        units,
      )).sort();
    }
    return holding({ release: () => scans.forEach((one) => void one.close()) }, work());
  },
});

/** The events that a slow watcher of half of the keys is sent. */
function pinnedEvents(aim: Aim): Reader {
  const from = Math.min(Math.max(drawRevision(aim), aim.store.compactedRevision + 1, 2), aim.store.revision + 1);
  const wants = ({ bytes, keyFrom, keyLength }: HistoryReader): boolean => (bytes[keyFrom + keyLength - 1] ?? 0) % 2 === 0;
  return {
    name: `events from ${from}`,
    *read(store, units) {
      const reader = store.history(from);
      const positionFrom = reader.position + 1;
      const positions = new Positions(positionFrom);
      while (reader.next()) {
        if (wants(reader)) {
          positions.add(reader.position);
        }
      }
      const wanted: EventsWanted = {
        positions,
        entryFrom: 0,
        positionFrom,
        positionLast: reader.position,
        revisionFrom: from,
        withPrevious: true,
        wants,
      };
      const events = reader.pin(wanted);
      return yield* holding(events.pin, listLines(events.slices(), units));
    },
  };
}

/** The later pages of a list come first, so that each finds what the log has left. A remembered count must be what counting gives. */
function pageLines(store: KvStore, folder: Folder, revision: number, isBackwards: boolean): string[] {
  return [4, 3, 2, 1, 0].flatMap((skipped) => {
    const request = { ...hotKeysAfter(folder, skipped, isBackwards), revision, limit: 1 };
    const [page, counted] = [store.range(request), store.range({ ...request, countOnly: true })];
    if ("kind" in page || "kind" in counted) {
      return [];
    }
    equal(page.count, counted.count, "the count of a page");
    return resultLines({ kind: "range", ...page });
  });
}

function walkLines(store: KvStore, { key, rangeEnd }: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }): string[] {
  const lines: string[] = [];
  for (const walk = store.walkKeys(key, rangeEnd); walk.next();) {
    const name = byteString(walk.bytes.subarray(walk.keyFrom, walk.keyFrom + walk.keyLength));
    lines.push(...(walk.state === "none" ? [] : [`${name} ${walk.state} ${walk.revision} ${walk.valueLength} ${walk.lease}`]));
  }
  return lines;
}

/** Reads that are done at once. */
export function glance(aim: Aim): (store: KvStore) => string[] {
  const { prng, folder } = aim;
  const [key, before, historyBytes] = [drawKey(aim), drawRevision(aim), nextInt(prng, 0, aim.store.stats().historyBytes + 1)];
  const keys = nextChance(prng, aim.wideChance) ? allOf(folder) : { key: keyOf(folder, 0), rangeEnd: keyOf(folder, nextInt(prng, 12, 30)) };
  const [revision, isBackwards] = [pick(prng, [0, before]), nextChance(prng, 0.3)];
  return (store) => {
    return [
      ...Array.from(store.versionsOf(key, before + 1), (one) => (one.kind === "put" ? pairLine(one.pair) : lineOf(one))),
      ...pageLines(store, folder, revision, isBackwards),
      ...walkLines(store, keys),
      `compact to ${Math.max(store.revisionLeaving(historyBytes), store.compactedRevision + 1)}`,
      `idle sessions ${store.clientSessions
        .surplus(0, store.appliedSlot - 3)
        .map(({ id }) => id)
        .sort()}`,
      `tokens ${store.auth.surplusTokens(0).sort()}`,
    ];
  };
}

export const READERS: readonly ((aim: Aim) => Reader)[] = [
  snapshot,
  snapshot,
  exported,
  (aim) => pinnedRange(drawRange({ ...aim, wideChance: 0.7 })),
  pinnedTxn,
  scan,
  leaseKeys,
  pinnedEvents,
];

/** Those that go through the whole store. */
export const WHOLE_READERS: readonly Reader[] = [snapshot(), exported(), pinnedRange(ALL_KEYS)];

/** All steps at one go. */
export function finish(reading: Reading): string[] | undefined {
  for (;;) {
    const step = reading.next();
    if (step.done === true) {
      return step.value;
    }
  }
}
