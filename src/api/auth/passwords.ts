/**
 * Hashes and checks passwords. Verdicts are remembered by a keyed hash, so that a storm of logins costs one bcrypt. Failures slow
 * their address down, and never lock an account. No password may be kept after its call.
 */
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { GRPC_STATUS } from "../../grpc/status.js";
import { StoreError } from "../../server/requests/store-error.js";
import { ofStoreError, Refusal } from "../etcd/errors.js";
import { type Bcrypt, BcryptThread } from "./bcrypt-thread.js";
import { remember } from "./remember.js";

/** bcrypt ignores the bytes after these. */
export const PASSWORD_BYTES_MAX = 72;
/** Version, cost, 22 characters of salt, 31 of hash. */
const BCRYPT_HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z0-9]{53}$/;
const DIGEST_CHARACTERS = 31;

/** Passwords that may wait. Beyond this an address may still have a few, so that a flood shuts nobody else out. */
export const WAITING_MAX = 4096;
const WAITING_OF_ANY_ORIGIN = 4;
/** A large call counts as one more password for each this many bytes. */
const PLACE_BYTES = 4096;
/** The pause after a failure doubles from the first to the second. That is below the 2 s in which etcdctl wants its answer. */
const PAUSE_MS_MIN = 16;
const PAUSE_MS_MAX = 1000;
/** The failures of an address are forgotten this long after its last one. */
const FORGET_MS = 60_000;

/** The sender of a password. `origin`: its address, or IPv6 network. */
export type Sender = { readonly origin: string; readonly isGone: () => boolean };

/** `hash`: undefined if there is no such user. */
export type Attempt = { readonly name: string; readonly password: string; readonly hash: string | undefined };

/** `wrong-again` is no guess, but a client with an old password. It must not hold up those at its address that have the new one. */
type Verdict = "right" | "wrong" | "wrong-again";

export function isBcryptHash(text: string): boolean {
  return BCRYPT_HASH.test(text);
}

export class Passwords {
  private readonly cost: number;
  private readonly thread = new BcryptThread();
  private readonly key = randomBytes(32);
  /** Keyed hashes of the attempts that bcrypt has judged. They are kept apart, so that a guesser cannot push out the right ones. */
  private readonly right = new Map<string, true>();
  private readonly wrong = new Map<string, true>();
  /** The last attempt of each address for each name. */
  private readonly lanes = new Map<string, Promise<unknown>>();
  private readonly failures = new Map<string, { readonly count: number; readonly atMs: number }>();
  private readonly waiting = new Map<string, number>();
  private waitingTotal = 0;
  private isClosed = false;

  constructor(cost: number) {
    this.cost = cost;
  }

  /** Rejects with a Refusal. `heldBytes`: what else the call keeps while it waits. */
  hash(password: string, sender: Sender, heldBytes = 0): Promise<string> {
    return this.counted(sender, 1 + Math.floor(heldBytes / PLACE_BYTES), () =>
      this.inTurn(sender, (bcrypt) => bcrypt({ password, salt: this.cost })),
    );
  }

  /**
   * Whether the password is right; rejects with a Refusal. The attempts of one address for one name run one after another. Otherwise a
   * guesser would send many at once, and look only for the quick answer that a remembered password gets.
   */
  check({ name, password, hash }: Attempt, sender: Sender): Promise<boolean> {
    const lane = this.macOf(sender.origin, name);
    return this.counted(sender, 1, async () => {
      const judge = (): Promise<Verdict> => this.judge({ name, password, hash }, sender);
      const judging = this.lanes.get(lane)?.then(judge, judge) ?? judge();
      this.lanes.set(lane, judging);
      const verdict = await judging.finally(() => this.lanes.get(lane) === judging && this.lanes.delete(lane));
      if (verdict === "wrong-again") {
        await this.pause(sender.origin);
      }
      return verdict === "right";
    });
  }

  close(): void {
    this.isClosed = true;
    this.thread.stop();
  }

  private async judge({ name, password, hash }: Attempt, sender: Sender): Promise<Verdict> {
    this.requireWanted(sender);
    // An unknown name takes as long as a wrong password.
    const wanted = hash ?? `$2b$${String(this.cost).padStart(2, "0")}$${".".repeat(53)}`;
    const mac = this.macOf(wanted, name, password);
    if (this.wrong.has(mac)) {
      return "wrong-again";
    }
    const verify = async (bcrypt: Bcrypt): Promise<boolean> => {
      const isRight = this.right.has(mac) || isSameDigest(await bcrypt({ password, salt: wanted }), wanted);
      remember(isRight ? this.right : this.wrong, mac, true);
      return isRight;
    };
    let isRight = this.right.has(mac);
    try {
      isRight ||= await this.inTurn(sender, verify);
      return isRight ? "right" : "wrong";
    } finally {
      if (!isRight) {
        await this.pause(sender.origin); // also if the sender left early: it knows that the password is not a remembered one
      }
    }
  }

  private pause(origin: string): Promise<void> {
    const atMs = performance.now();
    const last = this.failures.get(origin);
    const count = last !== undefined && atMs - last.atMs < FORGET_MS ? last.count + 1 : 0;
    remember(this.failures, origin, { count, atMs });
    return sleep(Math.min(PAUSE_MS_MIN * 2 ** count, PAUSE_MS_MAX), undefined, { ref: !this.isClosed });
  }

  private inTurn<T>(sender: Sender, task: (bcrypt: Bcrypt) => Promise<T>): Promise<T> {
    return this.thread.inTurn(sender.origin, async (bcrypt) => {
      this.requireWanted(sender);
      return await task(bcrypt).catch((error: unknown) => {
        const text = `The thread for passwords failed: ${String(error)}. Nothing was changed.`;
        throw new Refusal({ status: GRPC_STATUS.UNAVAILABLE, text, trailers: [] });
      });
    });
  }

  private requireWanted({ isGone }: Sender): void {
    if (this.isClosed || isGone()) {
      throw new Refusal(ofStoreError(new StoreError("unavailable", "not-applied", "The call ended while its password waited.")));
    }
  }

  private async counted<T>({ origin }: Sender, places: number, work: () => Promise<T>): Promise<T> {
    if (this.waitingTotal >= WAITING_MAX && (this.waiting.get(origin) ?? 0) >= WAITING_OF_ANY_ORIGIN) {
      throw new Refusal(ofStoreError(new StoreError("overloaded", "not-applied", "Too many passwords wait to be checked. Try again.")));
    }
    this.count(origin, places);
    try {
      return await work();
    } finally {
      this.count(origin, -places);
    }
  }

  private count(origin: string, change: number): void {
    const count = (this.waiting.get(origin) ?? 0) + change;
    count === 0 ? this.waiting.delete(origin) : this.waiting.set(origin, count);
    this.waitingTotal += change;
  }

  private macOf(...texts: readonly string[]): string {
    return createHmac("sha256", this.key).update(JSON.stringify(texts)).digest("base64");
  }
}

function isSameDigest(made: string, wanted: string): boolean {
  return timingSafeEqual(Buffer.from(made.slice(-DIGEST_CHARACTERS)), Buffer.from(wanted.slice(-DIGEST_CHARACTERS)));
}
