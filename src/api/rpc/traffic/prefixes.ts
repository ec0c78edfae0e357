/**
 * Counts requests by the folder of their key, but only while somebody looks, because each costs a lookup. Under load it takes a sample,
 * so that looking does not add to the load.
 */
import { byteString } from "../../../base/bytes.ts";
import { folderLength } from "../../../base/folders.ts";
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import type { Tally } from "../../../grpc/terms/service.ts";
import type { GrpcStatus } from "../../../grpc/terms/status.ts";
import { type Account, addCall, isRefusal } from "./account.ts";
import { Ledger } from "./ledger.ts";
import { type Kind, keyOf, type MethodKind } from "./requests.ts";

/** So many requests are all counted after each look. */
export const EXACT_CALLS = 1000;
/** Of further ones, one in so many is counted that many times. */
const ONE_IN = 32;
/** Larger requests are always counted: each matters for the bytes. */
const SAMPLED_BYTES_MAX = 4096;
/** For the generator of Park and Miller. A fixed stride could miss a client that takes turns with another. */
const [MULTIPLIER, MODULUS] = [48_271, 2 ** 31 - 1];

type Look = { readonly ledger: Ledger; untilMicros: number };
type Place = { readonly ledger: Ledger; readonly name: string };

/** The tally of a call that counts for its folders too. */
export class Sampled implements Tally {
  readonly account: Account;
  private readonly places: readonly Place[];
  private readonly times: number;

  constructor(account: Account, places: readonly Place[], times: number) {
    this.account = account;
    this.places = places;
    this.times = times;
  }

  sent(bytes: number): void {
    this.account.sent(bytes);
    for (const { ledger, name } of this.places) {
      (ledger.rows.get(name) ?? ledger.others).bytesOut += bytes * this.times;
    }
  }

  end(status: GrpcStatus): void {
    this.account.end(status);
    for (const { ledger, name } of isRefusal(status) ? this.places : []) {
      (ledger.rows.get(name) ?? ledger.others).refused += this.times;
    }
  }
}

export class Prefixes {
  private readonly clock: Clock;
  /** By depth. */
  private readonly looks = new Map<number, Look>();
  private exactLeft = 0;
  private skipLeft = 0;
  private random = 1;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get isOn(): boolean {
    return this.looks.size > 0;
  }

  /** The counts at `depth`, which go on for `forMs` from now. Their names are `byteString`s. */
  look(depth: number, forMs: number): Ledger {
    const now = this.clock.nowMicros();
    const look = this.looks.get(depth) ?? { ledger: new Ledger(now), untilMicros: now };
    look.untilMicros = Math.max(look.untilMicros, now + forMs * MICROS_A_MILLI);
    this.looks.set(depth, look);
    this.exactLeft = EXACT_CALLS;
    return look.ledger;
  }

  /** Counts a request if it is in the sample. Returns the tally for its answer. */
  count(account: Account, method: MethodKind, kind: Kind, message: Uint8Array): Tally {
    const times = this.timesOf(message);
    if (times === 0) {
      return account;
    }
    const key = keyOf(method, message);
    const now = this.clock.nowMicros();
    const places: Place[] = [];
    for (const [depth, { ledger, untilMicros }] of this.looks) {
      if (now > untilMicros) {
        this.looks.delete(depth);
      } else {
        const name = byteString(key.subarray(0, folderLength(key, depth)));
        addCall(ledger.rowOf(name), kind, message.length, times);
        places.push({ ledger, name });
      }
    }
    return new Sampled(account, places, times);
  }

  /** For how many requests this one stands. */
  private timesOf(message: Uint8Array): number {
    if (message.length > SAMPLED_BYTES_MAX) {
      return 1;
    }
    if (this.exactLeft > 0) {
      this.exactLeft--;
      return 1;
    }
    if (this.skipLeft > 0) {
      this.skipLeft--;
      return 0;
    }
    this.random = (this.random * MULTIPLIER) % MODULUS;
    this.skipLeft = this.random % (2 * ONE_IN - 1);
    return ONE_IN;
  }
}
