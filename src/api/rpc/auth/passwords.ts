/**
 * Hashes and checks passwords. Verdicts are remembered by a keyed hash, so that a storm of logins costs one bcrypt. Failures slow
 * their sender down, and lock out neither the account nor others at that address. No password may be kept after its call.
 */

import { equalInConstantTime } from "../../../base/native.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import type { Clock } from "../../../core/ports/clock.ts";
import type { Crypto } from "../../../core/ports/crypto.ts";
import type { Random } from "../../../core/ports/random.ts";
import { StoreError } from "../../../core/server/terms/store-error.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { ofStoreError, Refusal } from "../terms/etcd-errors.ts";
import { Lanes, type Party, RoundRobin } from "./fair-queue.ts";
import { Remembered } from "./remember.ts";

/** bcrypt ignores the bytes after these. */
export const PASSWORD_BYTES_MAX = 72;
/** Version, cost, 22 characters of salt, 31 of hash. */
const BCRYPT_HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;
const DIGEST_CHARACTERS = 31;

/** Passwords that may wait. Beyond this an address may still have a few, so that a flood shuts nobody else out. */
export const WAITING_MAX = 4096;
const WAITING_OF_ANY_ORIGIN = 4;
/** A few logins of each connection without failures have room beyond that, for a flood from their own address. */
const WAITING_WITHOUT_FAILURES_MAX = 2 * WAITING_MAX;
/** A large call counts as one more password for each this many bytes. */
const PLACE_BYTES = 4096;
/** A wrong guess holds up the next attempt of its address and name this long. So there are at most 20 a second, however many wait. */
const GUESS_MS = 50;
/** The pause before a failure is answered doubles from the first to the second. That is below the 2 s in which etcdctl wants its answer. */
const PAUSE_MS_MIN = 16;
const PAUSE_MS_MAX = 1000;
/** The failures of an address or a connection are forgotten this long after its last one. */
const FORGET_MICROS = 60_000_000;

/** The sender of a password. `origin`: its address, or IPv6 network. `connection`: its address and port. */
/** Each cache holds some 10,000 passwords or addresses. */
const CACHE_BYTES = 2 * 1024 * 1024;

export type Sender = { readonly origin: string; readonly connection?: string; readonly isGone: () => boolean };

/** `hash`: undefined if there is no such user. */
export type Attempt = { readonly name: string; readonly password: string; readonly hash: string | undefined };

/** A call takes `places`, and is refused if `limit` are taken. */
type Room = { readonly places: number; readonly limit: number };

export function isBcryptHash(text: string): boolean {
  return BCRYPT_HASH.test(text);
}

export type PasswordsOptions = { readonly cost: number; readonly clock: Clock; readonly random: Random; readonly crypto: Crypto };

export class Passwords {
  private readonly options: PasswordsOptions;
  /** The calls of bcrypt, by address. */
  private readonly hashing: RoundRobin;
  private readonly key: Uint8Array;
  /** Keyed hashes of the attempts that bcrypt has judged. They are kept apart, so that a guesser cannot push out the right ones. */
  private readonly right = new Remembered<true>(CACHE_BYTES);
  private readonly wrong = new Remembered<true>(CACHE_BYTES);
  /** One for each address and name. */
  private readonly lanes: Lanes;
  /** By address, and by connection. */
  private readonly failures = new Remembered<{ readonly count: number; readonly at: number }>(CACHE_BYTES);
  /** Places, by address and by connection. */
  private readonly waiting = new Map<string, number>();
  private waitingTotal = 0;
  private isClosed = false;

  constructor(options: PasswordsOptions) {
    this.options = options;
    this.hashing = new RoundRobin(options.clock);
    this.lanes = new Lanes(options.clock);
    this.key = options.random.bytes(32);
  }

  /** Rejects with a Refusal. `heldBytes`: what else the call keeps while it waits. */
  hash(password: string, sender: Sender, heldBytes = 0): Promise<string> {
    const room = { places: 1 + Math.floor(heldBytes / PLACE_BYTES), limit: WAITING_MAX };
    return this.counted(sender, room, () => this.inTurn(sender, () => this.options.crypto.bcrypt(password, this.options.cost)));
  }

  /**
   * Whether the password is right; rejects with a Refusal. The attempts of one address for one name run one after another. Otherwise a
   * guesser would send many at once, and look only for the quick answer that a remembered password gets. The connection with the fewest
   * failures goes first, and the pause before a failure's answer holds up nobody else: the user may share the guesser's address.
   */
  check(attempt: Attempt, sender: Sender): Promise<boolean> {
    const party = this.partyOf(sender);
    const isModest = party.rank() === 0 && (this.waiting.get(party.key) ?? 0) < WAITING_OF_ANY_ORIGIN;
    return this.counted(sender, { places: 1, limit: isModest ? WAITING_WITHOUT_FAILURES_MAX : WAITING_MAX }, async () => {
      const isRight = await this.lanes.inTurn(this.macOf(sender.origin, attempt.name), party, () => this.judge(attempt, sender));
      if (!isRight) {
        await this.pause(Math.min(PAUSE_MS_MIN * 2 ** this.countFailure(sender.origin), PAUSE_MS_MAX));
      }
      return isRight;
    });
  }

  close(): void {
    this.isClosed = true;
    this.options.crypto.close();
  }

  private async judge({ name, password, hash }: Attempt, sender: Sender): Promise<boolean> {
    this.requireWanted(sender);
    // An unknown name takes as long as a wrong password.
    const wanted = hash ?? `$2b$${String(this.options.cost).padStart(2, "0")}$${".".repeat(53)}`;
    const mac = this.macOf(wanted, name, password);
    if (this.wrong.has(mac)) {
      this.countFailure(sender.connection);
      return false; // no guess, but a client with an old password, which holds up nobody
    }
    const verify = async (): Promise<boolean> => {
      const isRight = this.right.has(mac) || isSameDigest(await this.options.crypto.bcrypt(password, wanted), wanted);
      (isRight ? this.right : this.wrong).set(mac, true);
      return isRight;
    };
    let isRight = this.right.has(mac);
    try {
      isRight ||= await this.inTurn(sender, verify);
      return isRight;
    } finally {
      // Also if the sender left early: it knows that the password is not a remembered one.
      if (!isRight) {
        this.countFailure(sender.connection);
        await this.pause(GUESS_MS);
      }
    }
  }

  private partyOf({ connection = "" }: Sender): Party {
    return { key: connection, rank: () => this.failuresOf(connection) };
  }

  private failuresOf(key = ""): number {
    const last = this.failures.get(key);
    return last !== undefined && this.options.clock.nowMicros() - last.at < FORGET_MICROS ? last.count : 0;
  }

  /** Returns the failures before this one. */
  private countFailure(key = ""): number {
    const before = this.failuresOf(key);
    this.failures.set(key, { count: before + 1, at: this.options.clock.nowMicros() });
    return before;
  }

  private pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.options.clock.after(ms, resolve, this.isClosed ? "background" : undefined));
  }

  private inTurn<T>(sender: Sender, task: () => Promise<T>): Promise<T> {
    const run = async (): Promise<T> => {
      this.requireWanted(sender);
      return await task().catch((error: unknown) => {
        const text = `The thread for passwords failed: ${String(error)}. Nothing was changed.`;
        throw new Refusal({ status: GRPC_STATUS.UNAVAILABLE, text });
      });
    };
    return this.hashing.inTurn(sender.origin, this.partyOf(sender), run);
  }

  private requireWanted({ isGone }: Sender): void {
    if (this.isClosed || isGone()) {
      throw new Refusal(ofStoreError(new StoreError("unavailable", "not-applied", "The call ended while its password waited.")));
    }
  }

  private async counted<T>(sender: Sender, { places, limit }: Room, work: () => Promise<T>): Promise<T> {
    if (this.waitingTotal >= limit && (this.waiting.get(sender.origin) ?? 0) >= WAITING_OF_ANY_ORIGIN) {
      throw new Refusal(ofStoreError(new StoreError("overloaded", "not-applied", "Too many passwords wait to be checked. Try again.")));
    }
    this.count(sender, places);
    try {
      return await work();
    } finally {
      this.count(sender, -places);
    }
  }

  private count({ origin, connection = "" }: Sender, change: number): void {
    for (const key of new Set([origin, connection])) {
      const count = (this.waiting.get(key) ?? 0) + change;
      count === 0 ? this.waiting.delete(key) : this.waiting.set(key, count);
    }
    this.waitingTotal += change;
  }

  private macOf(...texts: readonly string[]): string {
    return this.options.crypto.hmac(this.key, JSON.stringify(texts)).toBase64();
  }
}

function isSameDigest(made: string, wanted: string): boolean {
  return equalInConstantTime(utf8Encode(made.slice(-DIGEST_CHARACTERS)), utf8Encode(wanted.slice(-DIGEST_CHARACTERS)));
}
