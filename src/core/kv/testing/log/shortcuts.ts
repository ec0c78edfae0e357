/**
 * Counts the shortcuts that stores take, because a clean run says nothing about code that it never reached. A shortcut is a cache, a
 * deferred clean-up, or a path that begins at a certain size. Give a new one a line here. The counting wraps methods for the whole process.
 */
import { LONG_BYTES } from "../../../../base/hash-lanes.ts";
import { AuthTable } from "../../auth/auth-table.ts";
import { IndexCursor } from "../../index/index-cursor.ts";
import { IndexLeaves } from "../../index/index-leaves.ts";
import { KeyIndex } from "../../index/key-index.ts";
import { SortedRows } from "../../index/sorted-rows.ts";
import { LeaseImage, LeaseTable } from "../../leases/lease-table.ts";
import { PinnedRangeRead, REMEMBERED_MAX } from "../../operations/pinned.ts";
import { COPIES_MAX } from "../../operations/reply-pairs.ts";
import { WriteSet } from "../../operations/write.ts";
import { Session } from "../../sessions/session.ts";
import { SessionTable } from "../../sessions/session-table.ts";
import { EVENTS_PER_RECORD } from "../../snapshot/snapshot-format.ts";
import { SnapshotView } from "../../snapshot/snapshot-view.ts";
import { Store } from "../../store.ts";
import { Chunks } from "../../versions/chunks.ts";
import { EventLog } from "../../versions/event-log.ts";
import { Mvcc } from "../../versions/mvcc.ts";
import { Pins } from "../../versions/pins.ts";
import { PrefixQuotas } from "../../versions/prefix-quotas.ts";
import { RangeCounts } from "../../versions/range-counts.ts";
import { RowPlaces } from "../../versions/row-places.ts";
import { OWN_PAGE_SHARE, type Page, Slab } from "../../versions/slab.ts";
import { Versions } from "../../versions/versions.ts";

type Method = (...args: never[]) => unknown;

/** Returns how often each shortcut was taken so far, by its name. */
export function countShortcuts(): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();

  /** Counts the calls of `method` after which `isTaken` holds. */
  function count<Self extends object, Wrapped extends Method>(
    name: string,
    [prototype, method]: readonly [Self, Wrapped],
    isTaken: (self: Self, result: ReturnType<Wrapped>, ...args: Parameters<Wrapped>) => boolean = () => true,
  ): void {
    function counting(this: Self, ...args: Parameters<Wrapped>): unknown {
      const result = method.apply(this, args) as ReturnType<Wrapped>;
      if (isTaken(this, result, ...args)) {
        counts.set(name, (counts.get(name) ?? 0) + 1);
      }
      return result;
    }
    counts.set(name, 0);
    Object.assign(prototype, { [method.name]: Object.defineProperty(counting, "name", { value: method.name }) });
  }

  const [store, mvcc, log, versions] = [Store.prototype, Mvcc.prototype, EventLog.prototype, Versions.prototype];
  count("a put is read in place", [store, store["plainPut"]], (_, isDone) => isDone);
  count("a put is not read in place", [store, store["plainPut"]], (_, isDone) => !isDone);
  count("a write is taken back", [mvcc, mvcc.undo]);
  count("a read skips the versions of keys", [IndexLeaves.prototype, IndexLeaves.prototype.isCurrentAt], (_, isCurrent) => isCurrent);
  count(
    "a compaction begins at a chunk's total",
    [log, log.freedAt],
    (self, _, at) => self["chunks"].length > 2 && self.after(at) < self.end,
  );
  count("a replaced version is freed before its event", [log, log.forgetReplaced]);
  count("a long value is hashed in lanes", [versions, versions["hash"]], (self) => self.valueLength >= LONG_BYTES);
  count("a record moves to another page", [versions, versions.move]);
  count("a link leads to a lent row", [RowPlaces.prototype, RowPlaces.prototype.isLent], (_, isLent) => isLent);

  const [slab, places, chunks] = [Slab.prototype, RowPlaces.prototype, Chunks.prototype];
  count("a record has a page of its own", [slab, slab.allocate], (self, _, size) => size > self.smallPageBytes * OWN_PAGE_SHARE);
  count("a page is used again", [slab, slab["addPage"]], (_, __, page) => (page as Page).epoch > 0);
  count("a deleted value is cut off", [slab, slab.cutValue]);
  count("a row moves to a lower cell", [places, places.shrink], (self) => self["guests"] > 0);
  count("a row goes home", [places, places["removeGuest"]], (self, _, row) => (row as number) < self["cells"].end);
  count("a table has chunks in a block", [chunks, chunks.add], (self) => self["blocks"].length > 0);
  count("a table gives chunks back", [places, places.trim], (self) => self["cellOfGuest"].memoryBytes > self["guestInCell"].memoryBytes);

  const [leaves, index, sorted] = [IndexLeaves.prototype, KeyIndex.prototype, SortedRows.prototype];
  count("a leaf splits", [leaves, leaves.split], (self, right) => self.count(right) > 0);
  count("leaves merge", [leaves, leaves.merge]);
  count("a count skips leaves", [IndexCursor.prototype, IndexCursor.prototype.skip], (_, keys) => keys > 0);
  count("a leaf moves", [leaves, leaves.shrink], (_, leaf) => leaf !== 0);
  count("the index has three levels", [index, index["addChild"]], (self) => !self["root"].lowest);
  count("an empty leaf goes", [index, index["dropEmptyLeaf"]]);
  count("sorted runs are merged", [sorted, sorted["beginMerge"]], (self) => self["runs"].length > 2);

  const quotas = PrefixQuotas.prototype;
  count(
    "a new quota counts a whole leaf",
    [leaves, leaves.liveBytes],
    (self, bytes, leaf, from, end) => bytes > 0 && end - from === self.count(leaf),
  );
  count("a key is below nested quotas", [quotas, quotas.find], (_, innermost) => innermost?.parent !== undefined);
  count("a write is taken back beside quotas", [mvcc, mvcc.undo], (self) => self.quotas.all.length > 0);

  const [range, writes, view] = [PinnedRangeRead.prototype, WriteSet.prototype, SnapshotView.prototype];
  count("a page's count is remembered", [RangeCounts.prototype, RangeCounts.prototype.get], (_, found) => found !== undefined);
  count("a pinned range is remembered", [range, range.slices], (self) => self["isRemembered"]);
  count("a pinned range is read twice", [range, range.result], (self, { count }) => !self["isRemembered"] && count > REMEMBERED_MAX);
  count("a reply has more pairs than copies", [writes, writes.listed], (_, __, ___, rows) => (rows?.length ?? 0) > COPIES_MAX);
  count("a reply is too long for the memory", [writes, writes.commit], (self) => self.isReplyTooLong);
  count("a long reply is repeated", [store, store["repeatedReply"]], (_, reply) => JSON.stringify(reply, onlyLists).includes('"list"'));
  count("a snapshot has a record in pieces", [view, view["writeLarge"]]);
  count(
    "a snapshot has several records of events",
    [view, view["writeEvents"]],
    (self) => self["eventEnd"] - self["eventFrom"] > EVENTS_PER_RECORD,
  );
  count("one of several pins keeps history", [Pins.prototype, Pins.prototype.keeps], (self, keeps) => keeps && self.size > 2);

  const [session, sessions, leases] = [Session.prototype, SessionTable.prototype, LeaseTable.prototype];
  count("a forgotten reply stays in its array", [session, session.jumpTo], (self) => self["first"] > 0);
  count("a reply is kept out of order", [session, session.keep], (self, _, seq) => seq + 1 < self.executedEnd);
  count("a session is evicted for a session", [sessions, sessions["nextToGo"]], (_, __, resource) => resource === "sessions");
  count("a session is evicted for replies", [sessions, sessions["nextToGo"]], (_, __, resource) => resource === "replies");
  count("a session is saved for several snapshots", [sessions, sessions["save"]], (self) => self["images"].size > 1);
  count(
    "an ended lease is kept for several readers",
    [leases, leases.remove],
    (self) => self["images"].size > 1 && self["buried"].length > 0,
  );
  count(
    "an ended lease is looked at again",
    [leases, leases["unlinkOrBury"]],
    (self) => self["doubted"].length > 0 && self["images"].size > 0,
  );
  count("a lease's age is saved for a reader", [LeaseImage.prototype, LeaseImage.prototype.keepStamp]);
  count("the check of a lease's keys is remembered", [leases, leases.rowsSince], (_, __, ___, checked) => checked > 0);
  count("a role's ranges are merged", [AuthTable.prototype, AuthTable.prototype.rangesOf], (_, { write }) => write.length > 1);
  return counts;
}

function onlyLists(name: string, value: unknown): unknown {
  return name === "list" ? true : typeof value === "bigint" || value instanceof Uint8Array ? undefined : value;
}
