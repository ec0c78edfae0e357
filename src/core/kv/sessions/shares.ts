/**
 * Counts what each owner holds of the session table, so that a user who fills it evicts its own sessions (PROTOCOL §5.1).
 * All of it follows from the sessions and their order, so no snapshot holds it. No choice may depend on the order of the owners.
 */
import { present } from "../../../base/assert.ts";
import { Chain } from "../../../base/chain.ts";
import type { Caller } from "../auth/model.ts";
import type { Place, Session, Share } from "./session.ts";

export type Resource = "sessions" | "replies";

export class Shares {
  private readonly byOwner = new Map<Caller, Share>();

  /** Adds a session as its owner's most recently used. Its replies are counted one by one. */
  add(session: Session): void {
    const share = this.byOwner.getOrInsertComputed(session.owner, () => ({ sessions: 0, replies: 0, order: new Chain<Place>() }));
    session.place = { session, share, before: undefined, after: undefined };
    share.order.append(session.place);
    share.sessions++;
  }

  use(session: Session): void {
    const place = placeOf(session);
    place.share.order.remove(place);
    place.share.order.append(place);
  }

  countReply(session: Session, change: 1 | -1): void {
    placeOf(session).share.replies += change;
  }

  remove(session: Session): void {
    const place = placeOf(session);
    place.share.order.remove(place);
    if (--place.share.sessions === 0) {
      this.byOwner.delete(session.owner);
    }
  }

  /** Each owner's sessions, the least recently used first. */
  sessionsByOwner(): Session[][] {
    return [...this.byOwner.values()].map(({ order }) => {
      const sessions: Session[] = [];
      for (let place = order.first; place !== undefined; place = place.after) {
        sessions.push(place.session);
      }
      return sessions;
    });
  }

  /** The least recently used session of the owner with the most of `resource`. Between equal owners its last slot decides, then its id. */
  oldestOfLargest(resource: Resource): Session {
    let chosen: Place | undefined;
    for (const { order } of this.byOwner.values()) {
      const place = present(order.first, "an owner has a session");
      chosen = chosen === undefined || goesBefore(place, chosen, resource) ? place : chosen;
    }
    return present(chosen, "a full table has a session").session;
  }
}

function placeOf({ place }: Session): Place {
  return present(place, "the session is in the table");
}

function goesBefore(a: Place, b: Place, resource: Resource): boolean {
  return (b.share[resource] - a.share[resource] || a.session.lastSlot - b.session.lastSlot || a.session.id - b.session.id) < 0;
}
