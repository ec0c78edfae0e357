/**
 * All sessions: registration, the order of last use, expiry, and the hash of the whole table.
 * Bounded in sessions and in kept replies; the log alone determines which are evicted.
 * A view of the table as of now stays readable while it changes, by copying a session before its first change.
 */
import { assert } from "../../../base/assert.ts";
import { Chain } from "../../../base/chain.ts";
import { type Caller, NOBODY } from "../auth/model.ts";
import { CACHED_REPLIES_MAX, CACHED_REPLY_BYTES_MAX, SESSION_OUTSTANDING_MAX, SESSIONS_MAX } from "../limits.ts";
import { type SessionId, sessionId } from "../model.ts";
import { CURRENT_RULES, type SlotRules } from "../old-rules.ts";
import { surplusOf } from "../surplus.ts";
import { HashSum, ItemHasher } from "../versions/state-hash.ts";
import { type KeptReply, overheadOf, REPLY_STATE, SESSION_BYTES, Session } from "./session.ts";
import { type Resource, Shares } from "./shares.ts";

/** How a session treats a request. */
export type Admission = "execute" | "repeat" | "stale" | "too-many" | "expired";

/** The sessions as they were, in the order of last use. */
export type SessionImage = { readonly ids: readonly SessionId[]; readonly saved: Map<SessionId, Session> };

/** The limits, smaller in tests. */
export type SessionLimits = { readonly sessions: number; readonly replies: number; readonly replyBytes: number };
export const SESSION_LIMITS: SessionLimits = { sessions: SESSIONS_MAX, replies: CACHED_REPLIES_MAX, replyBytes: CACHED_REPLY_BYTES_MAX };

/** The memory of clients' sessions, for a coordinator that keeps it small. */
export type ClientSessions = Readonly<Pick<SessionTable, "replyBytes" | "overheadBytes" | "surplus">>;

export class SessionTable {
  /** The id that the next registration gets. */
  nextId = 1;
  /** Sum over all sessions and kept replies; its `bytes` are those of replies kept as bytes. */
  readonly sum = new HashSum();
  /** The sums of these figures over the sessions of clients. */
  replyBytes = 0;
  overheadBytes = 0;
  private readonly limits: SessionLimits;
  private readonly sessions = new Map<SessionId, Session>();
  private readonly images = new Set<SessionImage>();
  private readonly hasher = new ItemHasher();
  /** In the order of last use. */
  private readonly order = new Chain<Session>();
  private readonly shares = new Shares();
  private replies = 0;

  constructor(limits: SessionLimits) {
    this.limits = limits;
  }

  get size(): number {
    return this.sessions.size;
  }

  /** A new session, used at `slot`; where there are too many, one is evicted by `rules`. Keeps `secret`. */
  register(slot: number, secret: Uint8Array, owner: Caller = NOBODY, rules: SlotRules = CURRENT_RULES): SessionId {
    const session = new Session(sessionId(this.nextId++), secret, owner);
    session.lastSlot = slot;
    this.insert(session);
    if (this.sessions.size > this.limits.sessions) {
      this.expire(this.nextToGo("sessions", rules));
    }
    return session.id;
  }

  /** The session of a group of requests, its acknowledged replies forgotten; undefined when unknown. */
  use(id: SessionId, firstUnacked: number, slot: number): Session | undefined {
    const session = this.sessions.get(id);
    if (session === undefined) {
      return undefined;
    }
    this.save(session);
    this.addHead(session, -1);
    session.lastSlot = slot;
    this.addReplies(session, firstUnacked, -1);
    session.jumpTo(firstUnacked);
    this.addHead(session, 1);
    if (session !== this.order.last) {
      this.order.remove(session);
      this.order.append(session);
      this.shares.use(session);
    }
    return session;
  }

  /** Whether the session is (still) in the table. */
  has(id: SessionId): boolean {
    return this.sessions.has(id);
  }

  /** The secret that the session's client must present. */
  secretOf(id: SessionId): Uint8Array | "gone" | "unseen" {
    return this.sessions.get(id)?.secret ?? (id < this.nextId ? "gone" : "unseen");
  }

  ownerOf(id: SessionId): Caller {
    return this.sessions.get(id)?.owner ?? NOBODY;
  }

  holds(session: Session): boolean {
    return this.sessions.get(session.id) === session;
  }

  admit(session: Session, seq: number): Admission {
    if (session.isExpired) {
      return "expired";
    }
    if (seq < session.prunedTo) {
      return "stale";
    }
    if (seq - session.prunedTo >= SESSION_OUTSTANDING_MAX) {
      return "too-many";
    }
    return session.hasReply(seq) ? "repeat" : "execute";
  }

  /** Keeps the reply of a request that `admit` let execute. Other sessions are evicted when there are too many replies in all. */
  keep(session: Session, seq: number, reply: KeptReply, rules: SlotRules): void {
    const room = this.limits.replyBytes - this.sum.bytes;
    const kept =
      reply.bytes !== undefined && reply.bytes.length > room ? { ...reply, state: REPLY_STATE.dropped, bytes: undefined } : reply;
    session.keep(seq, kept);
    this.addReply(session, seq, kept, 1);
    while (this.replies > this.limits.replies) {
      const evicted = this.nextToGo("replies", rules);
      if (evicted === session) {
        return;
      }
      this.expire(evicted);
    }
  }

  /** Expires the least recently used session if its last use was below `slot`. Returns the work done, or 0 if nothing expired. */
  expireOldest(slot: number): number {
    const { first: oldest } = this.order;
    if (oldest === undefined || oldest.lastSlot >= slot) {
      return 0;
    }
    const work = 1 + oldest.kept / 5;
    this.expire(oldest);
    return work;
  }

  /** Expires one session. Returns false if it does not exist. */
  close(id: SessionId): boolean {
    const session = this.sessions.get(id);
    if (session !== undefined) {
      this.expire(session);
    }
    return session !== undefined;
  }

  /** The sessions to close so that those of clients take at most `bytesMax`. Those used after the slot `idleLast` stay, and do not count. */
  surplus(bytesMax: number, idleLast: number): Session[] {
    const bytesOf = (session: Session): number => session.overheadBytes + session.replyBytes;
    const holdings = this.shares.sessionsByOwner().map((all) => {
      const items = all.filter(({ isClients, lastSlot }) => isClients && lastSlot <= idleLast);
      return { items, bytes: items.reduce((sum, session) => sum + bytesOf(session), 0) };
    });
    return [...surplusOf(holdings, bytesMax, bytesOf)];
  }

  /** The table as it is now; close it. */
  openImage(): SessionImage {
    const ids: SessionId[] = [];
    for (let session = this.order.first; session !== undefined; session = session.after) {
      ids.push(session.id);
    }
    const image: SessionImage = { ids, saved: new Map() };
    this.images.add(image);
    return image;
  }

  /** A session of the image as it was then. Valid until the next change of the table, because it may be the live one. */
  imageOf(image: SessionImage, id: SessionId): Session {
    const session = image.saved.get(id) ?? this.sessions.get(id);
    assert(session !== undefined, "a session is saved before it goes");
    return session;
  }

  closeImage(image: SessionImage): void {
    this.images.delete(image);
    image.saved.clear();
  }

  /** Adds a session from a snapshot as the one used most recently. */
  restore(session: Session): void {
    assert(!this.sessions.has(session.id), "a session id is given once");
    this.insert(session);
    this.addReplies(session, session.executedEnd, 1);
  }

  /** The session that is evicted when `resource` runs out. */
  private nextToGo(resource: Resource, rules: SlotRules): Session {
    return rules.sharesSessions ? this.shares.oldestOfLargest(resource) : (this.order.first as Session);
  }

  private insert(session: Session): void {
    this.shares.add(session);
    this.sessions.set(session.id, session);
    this.order.append(session);
    this.addHead(session, 1);
    this.overheadBytes += session.isClients ? SESSION_BYTES : 0;
  }

  private expire(session: Session): void {
    this.save(session);
    this.addHead(session, -1);
    this.addReplies(session, session.executedEnd, -1);
    this.order.remove(session);
    this.shares.remove(session);
    this.sessions.delete(session.id);
    this.overheadBytes -= session.isClients ? SESSION_BYTES : 0;
    session.isExpired = true;
  }

  /** Copies a session into the images that do not have it yet; before each change. */
  private save(session: Session): void {
    for (const image of this.images) {
      if (!image.saved.has(session.id)) {
        image.saved.set(session.id, session.clone());
      }
    }
  }

  private addHead(session: Session, sign: 1 | -1): void {
    session.hashHead(this.hasher);
    this.addItem(sign, 0);
  }

  /** Counts the replies to the requests below `end` in or out. */
  private addReplies(session: Session, end: number, sign: 1 | -1): void {
    session.forEachBelow(end, (seq, reply) => this.addReply(session, seq, reply, sign));
  }

  private addReply(session: Session, seq: number, reply: Readonly<KeptReply>, sign: 1 | -1): void {
    session.hashReply(this.hasher, seq, reply);
    const bytes = reply.bytes?.length ?? 0;
    this.addItem(sign, bytes);
    session.replyBytes += sign * bytes;
    session.overheadBytes += sign * overheadOf(reply);
    if (session.isClients) {
      this.replyBytes += sign * bytes;
      this.overheadBytes += sign * overheadOf(reply);
    }
    this.replies += sign;
    this.shares.countReply(session, sign);
  }

  private addItem(sign: 1 | -1, bytes: number): void {
    const { high, low } = this.hasher;
    if (sign === 1) {
      this.sum.add(high, low, bytes);
    } else {
      this.sum.subtract(high, low, bytes);
    }
  }
}
