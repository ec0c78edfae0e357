/** Counts the calls of one caller on one connection. The connection holds it, so a call costs a few additions and no lookup. */

import type { Tally } from "../../../grpc/terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../../grpc/terms/status.ts";
import { BYTES_A_CALL, type Counts, type Ledger, type Row } from "./ledger.ts";
import type { Kind } from "./requests.ts";

/** After losing its row, an account adds this many calls to `others` before it takes a new one. Thousands of callers then cost no more. */
const CALLS_WITHOUT_ROW = 16;
/** A connection that falls silent loses its lead within so many calls of others. */
const LEAD_MAX = 64;

/** The first character of a name in the ledger. A user may be named like an address. */
export const USER = "u";
const ADDRESS = "a";

/** A missing key is an answer, and a cancellation is the client's own doing. */
export function isRefusal(status: GrpcStatus): boolean {
  return status !== GRPC_STATUS.OK && status !== GRPC_STATUS.NOT_FOUND && status !== GRPC_STATUS.CANCELLED;
}

/** Counts `times` calls that each have a request of `bytes`. */
export function addCall(counts: Counts, kind: Kind, bytes: number, times: number): void {
  if (kind === "write") {
    counts.writes += times;
  } else if (kind === "read") {
    counts.reads += times;
  } else {
    counts.otherCalls += times;
  }
  counts.bytesIn += bytes * times;
}

export class Account implements Tally {
  /** Empty for a caller without a user. */
  readonly user: string;
  /** In the ledger. */
  readonly name: string;
  private readonly ledger: Ledger;
  private readonly address: string;
  private row: Row;
  private waiting = 0;
  private missed = 0;

  /** `address` is `host:port`. The port is no part of the name, so that short-lived connections add up. */
  constructor(ledger: Ledger, user: string, address: string) {
    this.ledger = ledger;
    this.user = user;
    this.address = address;
    this.name = user === "" ? ADDRESS + address.replace(/:\d+$/, "") : USER + user;
    this.row = ledger.rowOf(this.name);
  }

  /** A unary call begins; `end` follows. */
  begin(kind: Kind, bytes: number): void {
    this.call(kind, bytes);
    this.waiting++;
    this.row.waiting++;
  }

  /** Any call begins. */
  call(kind: Kind, bytes: number): void {
    addCall(this.counts(BYTES_A_CALL + bytes), kind, bytes, 1);
    const { row } = this;
    if (row.lead === 0) {
      row.connection = this.address;
    }
    row.lead = row.connection === this.address ? Math.min(row.lead + 1, LEAD_MAX) : row.lead - 1;
  }

  sent(bytes: number): void {
    this.counts(bytes).bytesOut += bytes;
  }

  end(status: GrpcStatus): void {
    this.waiting--;
    this.row.waiting--;
    if (isRefusal(status)) {
      this.refuse();
    }
  }

  refuse(): void {
    this.counts(0).refused++;
  }

  /** Where to count something that weighs as much as `bytes`. */
  private counts(bytes: number): Counts {
    if (this.row.isDropped) {
      this.missed += bytes;
      if (this.missed < CALLS_WITHOUT_ROW * BYTES_A_CALL) {
        return this.ledger.others;
      }
      this.missed = 0;
      this.row = this.ledger.rowOf(this.name);
      this.row.waiting += this.waiting;
      this.row.connection ||= this.address;
    }
    return this.row;
  }
}
