/** Reads the keys of a lease in slices, because there may be a million. It never shows a partly applied command. */
import type { LeaseKeys } from "../kv-store.ts";
import type { Pin } from "../model.ts";
import type { Mvcc } from "../versions/mvcc.ts";
import { Rows } from "../versions/rows.ts";
import { NO_ROW } from "../versions/versions.ts";
import type { Lease } from "./lease-table.ts";

export class LeaseKeyScan implements LeaseKeys {
  readonly list: Rows;
  readonly pin: Pin;
  private at = 0;

  constructor(mvcc: Mvcc, lease: Lease, most: number) {
    this.list = visibleRows(mvcc, lease, most);
    this.pin = mvcc.pin(mvcc.visibleRevision);
  }

  next(): Uint8Array | undefined {
    return this.at < this.list.length ? this.list.pairAt(this.at++).key : undefined;
  }

  close(): void {
    this.at = this.list.length;
    this.pin.release();
  }
}

/** The lease's rows as readers see them, ignoring what a running command has attached or detached. */
function visibleRows(mvcc: Mvcc, lease: Lease, most: number): Rows {
  const { versions, log, leases, visibleRevision } = mvcc;
  const rows = new Rows(mvcc, false);
  for (const row of leases.rowsOf(lease)) {
    if (rows.length >= most) {
      return rows;
    }
    if (versions.revisionOf(row) <= visibleRevision) {
      rows.add(row);
    }
  }
  for (let position = log.after(visibleRevision); position < log.end && rows.length < most; position++) {
    const before = versions.previousOf(log.at(position));
    if (before !== NO_ROW && versions.revisionOf(before) <= visibleRevision && leases.ofRow(before) === lease) {
      rows.add(before);
    }
  }
  return rows;
}
