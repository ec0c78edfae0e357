/**
 * Checks what tenants are allowed and refused against the users of the decided log (PROTOCOL §5.5). It never looks at a server.
 * A verdict must be right for some state between the last change that was acknowledged before the request, and the answer.
 */
import type { Reply } from "../../../src/kv/operations/reply.js";
import type { Users } from "../../model/users.js";
import { Violation } from "../../observer.js";
import type { Replay } from "./replay.js";

/** The users from `slot` on. */
type Era = { readonly slot: number; readonly users: Users };

const outcomeOf = (reply: Reply): string => (reply.kind === "error" ? reply.error.kind : `${reply.kind} at revision ${reply.revision}`);

export class RightsChecker {
  /** The slot of the newest change of users that was acknowledged. A request notes it when it begins. */
  acknowledged = 0;
  private readonly eras: Era[];
  /** By the value of each write: what the log answers, and what its tenant was told before the log had it. */
  private readonly replies = new Map<string, Reply>();
  private readonly refusedEarly = new Set<string>();

  constructor(replay: Pick<Replay, "model" | "onUsersChanged" | "onTenantWrite">) {
    const { users } = replay.model;
    this.eras = [{ slot: 0, users: users.copy() }];
    replay.onUsersChanged = (slot) => this.eras.push({ slot, users: users.copy() });
    replay.onTenantWrite = (value, reply) => {
      if (this.refusedEarly.has(value) || this.replies.has(value)) {
        throw new Violation("rights", `${value} is in the log, although it was refused at the door or has run before`);
      }
      this.replies.set(value, reply);
    };
  }

  /** `isRight` must hold for the users of some moment since the slot `since`. */
  demand(what: string, since: number, isRight: (users: Users) => boolean): void {
    const first = this.eras.findLastIndex(({ slot }) => slot <= since);
    if (!this.eras.slice(first).some(({ users }) => isRight(users))) {
      throw new Violation("rights", `${what}, against all that the log says of users from slot ${since} on`);
    }
  }

  /** A write was answered. `isRefusedBy` tells whether some users justify a refusal that did not go through the log. */
  written(value: string, since: number, reply: Reply, isRefusedBy: (users: Users) => boolean): "by the log" | "at the door" {
    const logged = this.replies.get(value);
    if (logged === undefined) {
      this.refusedEarly.add(value);
      this.demand(
        `${value} is not in the log, and got ${outcomeOf(reply)}`,
        since,
        (users) => reply.kind === "error" && isRefusedBy(users),
      );
      return "at the door";
    }
    if (outcomeOf(reply) !== outcomeOf(logged) && outcomeOf(reply) !== "reply-dropped") {
      throw new Violation("rights", `${value} got ${outcomeOf(reply)}; the log says ${outcomeOf(logged)}`);
    }
    return "by the log";
  }
}
