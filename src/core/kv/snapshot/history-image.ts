/** See `HistoryImage`. The first walk sorts the leases, and the versions that are older than the history: eight bytes for each. */
import { SLICE_UNITS } from "../../../base/slices.ts";
import type { Auth } from "../auth/auth-table.ts";
import { listUsers } from "../auth/listing.ts";
import { IndexCursor } from "../index/index-cursor.ts";
import { orderBy } from "../index/row-orders.ts";
import { type RowOrder, SortedRows } from "../index/sorted-rows.ts";
import type { HistoryImage, PortableLease } from "../kv-store.ts";
import { LEASE_TIMING, secondsPassed } from "../leases/beats.ts";
import type { Lease, LeaseImage } from "../leases/lease-table.ts";
import { isLogout } from "../leases/logout-leases.ts";
import { FIRST_KEY, OPEN_END, type Pair, revision } from "../model.ts";
import { eachPair } from "../operations/reply-pairs.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import { Rows } from "../versions/rows.ts";
import { NO_ROW, type Row } from "../versions/versions.ts";

/** Items, with undefined for each pause. */
type Paced<T> = Generator<T | undefined, void>;

/** The leases of a fenced store get their full time, because their holders go on renewing them there until they move. */
export function openHistoryImage(mvcc: Mvcc, auth: Auth, isFenced: boolean): HistoryImage {
  const { versions, log, compactedRevision, oldestRevision } = mvcc;
  const pin = mvcc.pin(compactedRevision);
  const leaseImage = mvcc.leases.openImage();
  const eventFrom = log.after(compactedRevision);
  const eventEnd = log.end;
  let oldRows: Uint32Array | undefined;
  let leaseOrder: Uint32Array | undefined;
  const leases: Lease[] = [];
  const idOf = (at: number): bigint => BigInt.asUintN(64, (leases[at] as Lease).id);
  function* slices(): Generator<Rows, void> {
    const rows = new Rows(mvcc);
    if (oldRows === undefined) {
      // etcd's hash covers the order within a revision, so all servers need the same. The sort is stable, and keeps that of the keys.
      const sorting = sorted(rowsAt(mvcc, oldestRevision, compactedRevision), orderBy(versions, "mod"));
      let step = sorting.next();
      for (; step.done !== true; step = sorting.next()) {
        yield rows; // still empty: a pause
      }
      oldRows = step.value;
    }
    const count = oldRows.length + eventEnd - eventFrom;
    for (let at = 0; at < count; at++) {
      rows.add(at < oldRows.length ? (oldRows[at] as Row) : log.at(eventFrom + at - oldRows.length));
      if (rows.length === SLICE_UNITS) {
        yield rows;
        rows.clear();
      }
    }
    yield rows;
  }
  return {
    pin,
    revision: revision(mvcc.visibleRevision),
    compactedRevision: revision(compactedRevision),
    users: { ...listUsers(auth), quotas: mvcc.quotas.all.map(({ prefix, limitBytes }) => ({ prefix, limitBytes })) },
    slices,
    *versions(): Paced<Pair> {
      for (const list of slices()) {
        yield* eachPair([], { list });
        yield;
      }
    },
    *leases(): Paced<PortableLease> {
      leaseOrder ??= yield* sorted(gather(leaseImage, leases), { compare: (a, b) => (idOf(a) < idOf(b) ? -1 : 1) });
      for (const at of leaseOrder) {
        const lease = leases[at] as Lease;
        const { id, ttlSeconds } = lease;
        const age = isFenced || ttlSeconds < LEASE_TIMING.longSeconds ? 0 : leaseImage.ageOf(lease);
        yield { id, ttlSeconds, secondsPassed: secondsPassed(age, LEASE_TIMING) };
      }
    },
    close(): void {
      pin.release();
      leaseImage.close();
    },
  };
}

/** The version of each key that existed at revision `at`, if it was written by revision `writtenLast`. */
function* rowsAt(mvcc: Mvcc, at: number, writtenLast: number): Paced<Row> {
  const cursor = new IndexCursor(mvcc.index, FIRST_KEY, OPEN_END);
  for (let isDone = writtenLast === 0; !isDone;) {
    const newest: Row[] = [];
    cursor.resume();
    while (newest.length < SLICE_UNITS && newest.at(-1) !== NO_ROW) {
      newest.push(cursor.next());
    }
    const last = newest.at(-1) as Row;
    isDone = last === NO_ROW;
    if (!isDone) {
      cursor.park(mvcc.versions.keyOf(last));
    }
    const rows = newest.map((row) => (row === NO_ROW ? row : mvcc.existingAt(row, at)));
    yield* rows.filter((row) => row !== NO_ROW && mvcc.versions.revisionOf(row) <= writtenLast);
    yield;
  }
}

/** Adds the leases of `image` to `leases`, and yields their places there. */
function* gather(image: LeaseImage, leases: Lease[]): Paced<number> {
  for (let steps = 1; !image.done; steps++) {
    const lease = image.next();
    if (lease !== undefined && !isLogout(lease)) {
      yield leases.push(lease) - 1;
    }
    if (steps % SLICE_UNITS === 0) {
      yield;
    }
  }
}

function* sorted(numbers: Paced<number>, order: RowOrder): Generator<undefined, Uint32Array> {
  const runs = new SortedRows(order);
  let count = 0;
  for (const number of numbers) {
    count += number === undefined ? 0 : 1;
    if (number === undefined || runs.add(number) > 0) {
      yield;
    }
  }
  const all = new Uint32Array(count);
  for (let at = 0; at < count; at++) {
    all[at] = runs.take() as number;
    if (at % SLICE_UNITS === 0) {
      yield;
    }
  }
  return all;
}
