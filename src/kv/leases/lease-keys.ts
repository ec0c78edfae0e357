/** Reads the keys of a lease in slices, because there may be a million. It never shows a partly applied command. */
import type { LeaseKeys } from "../kv-store.js";
import type { Mvcc } from "../versions/mvcc.js";
import { NO_ROW, type Row } from "../versions/versions.js";
import type { Lease } from "./lease-table.js";

export class LeaseKeyScan implements LeaseKeys {
  private readonly mvcc: Mvcc;
  private readonly rows: readonly Row[];
  private at = 0;
  private closed = false;

  constructor(mvcc: Mvcc, lease: Lease, most: number) {
    this.mvcc = mvcc;
    this.rows = visibleRows(mvcc, lease, most);
    mvcc.holds++;
  }

  next(): Uint8Array | undefined {
    const row = this.closed ? undefined : this.rows[this.at++];
    return row === undefined ? undefined : this.mvcc.versions.keyOf(row);
  }

  close(): void {
    if (!this.closed) {
      this.closed = true;
      this.mvcc.holds--;
    }
  }
}

/** The lease's rows as readers see them, ignoring what a running command has attached or detached. */
function visibleRows({ versions, log, leases, visibleRevision }: Mvcc, lease: Lease, most: number): Row[] {
  const rows: Row[] = [];
  for (const row of lease.rows()) {
    if (rows.length >= most) {
      return rows;
    }
    if (versions.revisionOf(row) <= visibleRevision) {
      rows.push(row);
    }
  }
  for (let position = log.after(visibleRevision); position < log.end && rows.length < most; position++) {
    const before = versions.previousOf(log.at(position));
    if (before !== NO_ROW && versions.revisionOf(before) <= visibleRevision && leases.ofRow(before) === lease) {
      rows.push(before);
    }
  }
  return rows;
}
