/**
 * Followers watch all keys during a campaign, one from each server on. At the end each must have heard every revision once, in order, and
 * with the same event as another one that reads the history in one piece then. A revision that was compacted before a follower came back is
 * counted, not missed.
 */
import { Follower, followEach } from "../../support/follower.ts";

/** A follower goes on at the next server after this long, even if nothing broke: a server whose cable is pulled cannot say so. */
const STAY_MS = 15_000;

export class Followers {
  private readonly endpoints: readonly string[];
  private readonly from: number;
  private readonly token: string;
  private readonly followers: readonly Follower[];

  /** They follow at once, from revision `from` on. */
  constructor(endpoints: readonly string[], from: number, token = "") {
    this.endpoints = endpoints;
    this.from = from;
    this.token = token;
    this.followers = followEach(endpoints, from, { stayMs: STAY_MS, token });
  }

  /** Totals of all followers: events heard, streams that served one of them, and how often its next revision was compacted. */
  get counts() {
    const sum = (of: (follower: Follower) => number): number => this.followers.reduce((total, follower) => total + of(follower), 0);
    return {
      events: sum(({ heard }) => heard),
      streams: sum(({ streams }) => streams),
      compactions: sum(({ compactions }) => compactions),
    };
  }

  /** Waits until all have heard of revision `last`; returns what was wrong. */
  async compare(last: number): Promise<readonly string[]> {
    const reader = new Follower(this.endpoints, this.from, { token: this.token });
    try {
      await Promise.all([reader, ...this.followers].map((follower) => follower.awaitRevision(last)));
      return [reader, ...this.followers].flatMap((follower, n) => {
        const differing = follower.wrong === null ? follower.differsFrom(reader, last) : null;
        const wrong = differing === null ? follower.wrong : `revision ${differing} was told otherwise than at the end`;
        return wrong === null ? [] : [`${n === 0 ? "the history read at the end" : `follower ${n - 1}`}: ${wrong}`];
      });
    } finally {
      reader.close();
    }
  }

  close(): void {
    for (const follower of this.followers) {
      follower.close();
    }
  }
}
