/**
 * A client session makes a retried write execute only once.
 * A session keeps the replies of its requests from `prunedTo` on (what the client has not acknowledged).
 * All of it is replicated state: which session expires and which reply is kept depends on the log alone.
 */
import { partitionPoint } from "../../../base/arrays.ts";
import { assert } from "../../../base/assert.ts";
import type { Chain } from "../../../base/chain.ts";
import { type Caller, NOBODY } from "../auth/model.ts";
import type { SessionId } from "../model.ts";
import { HASH_SEED, type ItemHasher } from "../versions/state-hash.ts";

/** How the reply to one request is kept. */
export const REPLY_STATE = {
  /** Not executed. */
  none: 0,
  /** A put that took revision `revision`. */
  put: 1,
  /** A delete range, `revision` and `detail` keys deleted. */
  deleteRange: 2,
  /** A refusal: error number `detail`, no sizes. */
  error: 3,
  /** Any other reply, as bytes. */
  bytes: 4,
  /** Executed; the reply was too large to keep. */
  dropped: 5,
} as const;

/** One kept reply. `bytes` is there exactly for REPLY_STATE.bytes. */
export type KeptReply = { state: number; revision: number; detail: number; bytes: Uint8Array | undefined };

/** What one owner holds of the table. `order` is that of last use. */
export type Share = { sessions: number; replies: number; readonly order: Chain<Place> };
export type Place = { readonly session: Session; readonly share: Share; before: Place | undefined; after: Place | undefined };

/** The memory of a session with its place in the table, of a kept reply, and of the array of one that has bytes. */
export const SESSION_BYTES = 800;
const REPLY_BYTES = 96;
const ARRAY_BYTES = 256;

/** The memory that a kept reply takes besides its bytes. */
export function overheadOf({ bytes }: Readonly<KeptReply>): number {
  return bytes === undefined ? REPLY_BYTES : REPLY_BYTES + ARRAY_BYTES;
}

/** The reply to a plain put, the usual case, is only its revision. */
type Stored = Readonly<KeptReply> | number;

/** The arrays of a session are cut once this share of them is forgotten, so a reply is copied only a few times. */
const FORGOTTEN_SHARE_MAX = 1 / 4;

export class Session {
  readonly id: SessionId;
  /** The secret that its client must present; empty if no client may use the session. Do not modify. */
  readonly secret: Uint8Array;
  /** Who registered it while users were on; otherwise nobody. */
  readonly owner: Caller;
  /** The slot that used the session last. */
  lastSlot = 0;
  /** Requests below it were acknowledged and are never executed. */
  prunedTo = 0;
  /** One above the highest request executed, at least `prunedTo`; follows from what is kept. */
  executedEnd = 0;
  /** The bytes of its replies, and the memory that it takes besides them. Its table counts both. */
  replyBytes = 0;
  overheadBytes = SESSION_BYTES;
  /** It was taken out of the table; a group of requests that is under way must not run on. */
  isExpired = false;
  /** Neighbours in the order of last use. */
  before: Session | undefined;
  after: Session | undefined;
  /** Its place among the sessions of its owner, while it is in a table. */
  place: Place | undefined;
  /**
   * From `first` on: the requests whose replies are kept, ascending, and those replies. They mostly come and go in that order, for which
   * arrays are faster than a Map.
   */
  private requests: number[] = [];
  private replies: Stored[] = [];
  private first = 0;

  constructor(id: SessionId, secret: Uint8Array, owner: Caller = NOBODY) {
    this.id = id;
    this.secret = secret;
    this.owner = owner;
  }

  /** The number of kept replies. */
  get kept(): number {
    return this.requests.length - this.first;
  }

  /** The requests whose replies are kept, ascending. */
  keptRequests(): number[] {
    return this.requests.slice(this.first);
  }

  hasReply(seq: number): boolean {
    return seq >= this.prunedTo && seq < this.executedEnd && this.requests[this.placeOf(seq)] === seq;
  }

  replyOf(seq: number): Readonly<KeptReply> {
    assert(this.hasReply(seq), "the reply is kept");
    return this.replyAt(this.placeOf(seq));
  }

  /** Visits the replies to the requests below `seq`, ascending. */
  forEachBelow(seq: number, visit: (seq: number, reply: Readonly<KeptReply>) => void): void {
    const end = this.placeOf(seq);
    for (let at = this.first; at < end; at++) {
      visit(this.requests[at] as number, this.replyAt(at));
    }
  }

  keep(seq: number, { state, revision, detail, bytes }: KeptReply): void {
    assert(seq >= this.prunedTo && !this.hasReply(seq), "a request executes at most once");
    // A short reply shares its array with others. A client may leave it here for an hour, and a server prunes its own at once.
    const own = bytes !== undefined && this.isClients && bytes.length < bytes.buffer.byteLength / 2 ? bytes.slice() : bytes;
    const stored = state === REPLY_STATE.put && detail === 0 ? revision : { state, revision, detail, bytes: own };
    if (this.requests.length === 0) {
      // A push would reserve room for 17, and most idle sessions keep one.
      this.requests = [seq];
      this.replies = [stored];
    } else if (seq >= this.executedEnd) {
      this.requests.push(seq);
      this.replies.push(stored);
    } else {
      const at = this.placeOf(seq);
      this.requests.splice(at, 0, seq);
      this.replies.splice(at, 0, stored);
    }
    this.executedEnd = Math.max(this.executedEnd, seq + 1);
  }

  /** Advances `prunedTo` to at least `seq`, and forgets the replies below it. */
  jumpTo(seq: number): void {
    for (const end = this.placeOf(seq); this.first < end; this.first++) {
      this.replies[this.first] = 0;
    }
    if (this.first > this.requests.length * FORGOTTEN_SHARE_MAX) {
      this.requests = this.requests.slice(this.first);
      this.replies = this.replies.slice(this.first);
      this.first = 0;
    }
    this.prunedTo = Math.max(this.prunedTo, seq);
    this.executedEnd = Math.max(this.executedEnd, this.prunedTo);
  }

  /** A copy that further requests do not change. */
  clone(): Session {
    const { lastSlot, prunedTo, executedEnd, replyBytes, overheadBytes } = this;
    const copy = new Session(this.id, this.secret, this.owner);
    copy.requests = this.requests.slice(this.first);
    copy.replies = this.replies.slice(this.first);
    return Object.assign(copy, { lastSlot, prunedTo, executedEnd, replyBytes, overheadBytes });
  }

  /** Whether a client has registered it, and not a server. */
  get isClients(): boolean {
    return this.secret.length > 0;
  }

  /** Leaves the hash of everything but the kept replies in `hasher`. */
  hashHead(hasher: ItemHasher): void {
    hasher.begin(HASH_SEED.session).number(this.id).number(this.lastSlot).number(this.prunedTo);
    if (this.secret.length > 0) {
      hasher.bytes(this.secret); // snapshots from before sessions had secrets keep their hash
    }
    if (this.owner !== NOBODY) {
      hasher.word(this.owner);
    }
    hasher.end();
  }

  /** Leaves the hash of one kept reply in `hasher`. */
  hashReply(hasher: ItemHasher, seq: number, { state, revision, detail, bytes }: Readonly<KeptReply>): void {
    hasher.begin(HASH_SEED.reply).number(this.id).number(seq).word(state).number(revision).number(detail);
    if (bytes !== undefined) {
      hasher.bytes(bytes);
    }
    hasher.end();
  }

  /** Where in the arrays `seq` is, or belongs. For one below `prunedTo`, that may be before `first`. */
  private placeOf(seq: number): number {
    return seq >= this.executedEnd ? this.requests.length : partitionPoint(this.requests, (request) => request < seq);
  }

  private replyAt(at: number): Readonly<KeptReply> {
    const reply = this.replies[at] as Stored;
    return typeof reply === "number" ? { state: REPLY_STATE.put, revision: reply, detail: 0, bytes: undefined } : reply;
  }
}
