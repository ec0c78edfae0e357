/**
 * No answer, event or lock by an ended right or proof, and no refusal of one that holds (docs/reference/access.md). It judges by the
 * users of the decided log: a verdict must be right for some state between what the server had to know when it was asked, and the answer.
 */
import type { Command } from "../../../src/core/kv/operations/command.ts";
import type { Reply } from "../../../src/core/kv/operations/reply.ts";
import { simPasswordHash } from "../../engine/crypto.ts";
import type { Origin } from "../../model/model.ts";
import type { User, Users } from "../../model/users.ts";
import { Violation } from "../../observer.ts";
import type { Replay } from "./replay.ts";

/** A stored token ends with the slot of its login. Any other is signed. */
const STORED_TOKEN = /^[\w-]{32}\.s?(\d+)$/;

/** What a login gave. */
export type Proof = {
  readonly name: string;
  readonly token: string;
  /** The log of the login. A recovery begins another. */
  readonly log: Replay;
  /** The user and password that it was given for; several if they changed during the login. */
  readonly users: readonly User[];
  /** A stored token is one of these, and holds while the log has it. Null for a signed one, which starts nothing after `endsAt`. */
  readonly digests: readonly string[] | null;
  readonly endsAt: number;
};

/** A request, as of its sending. */
export type Asking = {
  readonly proof: Proof | undefined;
  readonly server: number;
  readonly isExpired: () => boolean;
  /** The last slot that was decided. A call that takes a read round knows it. */
  readonly decided: number;
  /** The last slot that the server had applied, or had on its disk as decided when it started. Every call knows it. */
  readonly known: number;
};

/** Whether the user with this id may do something. */
export type Right = (users: Users, id: number) => boolean;

/** The users from a command in `slot` on, which left the store at `revision`. */
type Era = { readonly slot: number; readonly revision: number; readonly users: Users };

export class RightsChecker {
  private readonly replay: Replay;
  private readonly eras: Era[] = [];
  private readonly logins: { readonly slot: number; readonly digest: string }[] = [];

  constructor(replay: Replay) {
    this.replay = replay;
    this.beginEra();
  }

  /** The log has run a command. */
  ran({ slot }: Origin, command: Command, reply: Reply): void {
    if (command.kind === "auth" && reply.kind === "auth" && command.change.kind !== "renewTokens") {
      this.beginEra();
      if (command.change.kind === "login") {
        this.logins.push({ slot, digest: command.change.digest });
      }
    }
  }

  /** A login was answered with `token`. */
  loggedIn({ decided }: Asking, { name, password }: { name: string; password: string }, token: string, endsAt: number): Proof {
    const hash = simPasswordHash(password);
    const users = this.since(decided).flatMap((era) => era.users.all.filter((user) => user.name === name && user.passwordHash === hash));
    const slot = STORED_TOKEN.exec(token)?.[1];
    const digests = slot === undefined ? null : this.logins.filter((login) => login.slot === Number(slot)).map(({ digest }) => digest);
    if (users.length === 0 || digests?.length === 0) {
      throw new Violation("rights", `${name} logs in with "${password}", against all that the log says from slot ${decided} on`);
    }
    return { name, token, log: this.replay, users, digests, endsAt: digests === null ? endsAt : Number.POSITIVE_INFINITY };
  }

  /** The request was served, from a state that had `slot` and `revision`. */
  allowed(what: string, asking: Asking, { slot, revision = 0 }: { slot: number; revision?: number }, right: Right): void {
    const { proof, isExpired } = asking;
    const isAllowedBy = ({ users }: Era): boolean => {
      const id = this.userOf(users, proof);
      const isStored = proof?.digests?.some((one) => users.tokens.some(({ digest }) => digest === one)) ?? true;
      return !users.isEnabled || (id !== undefined && isStored && !isExpired() && right(users, id));
    };
    if (!this.since(slot, revision).some(isAllowedBy)) {
      throw violation(what, asking, slot);
    }
  }

  /** The request was denied for lack of a right, which takes a read round. */
  denied(what: string, asking: Asking, right: Right): void {
    const isDeniedBy = ({ users }: Era): boolean => {
      const id = this.userOf(users, asking.proof);
      return users.isEnabled && (id === undefined || !right(users, id));
    };
    if (!this.since(asking.decided).some(isDeniedBy)) {
      throw violation(`denies ${what}`, asking, asking.decided);
    }
  }

  /** The log runs a write in the name of `caller`, and has checked that one's rights. It must be the user of the proof. */
  written(value: string, asking: Asking, caller: number): void {
    const { users } = this.replay.model;
    if (users.isEnabled && this.userOf(users, asking.proof) !== caller) {
      throw violation(`has ${value} written as caller ${caller}`, asking, this.replay.slot);
    }
    this.allowed(`takes ${value}`, asking, { slot: asking.known }, () => true);
  }

  /** The id of the proof's user, while it has the password of the login. */
  private userOf({ all }: Users, proof: Proof | undefined): number | undefined {
    const isSame = (a: User, b: User): boolean => a.id === b.id && a.passwordRevision === b.passwordRevision;
    return proof?.log === this.replay ? all.find((user) => proof.users.some((one) => isSame(one, user)))?.id : undefined;
  }

  private since(slot: number, revision = 0): readonly Era[] {
    const first = this.eras.findLastIndex((era) => era.slot <= slot || era.revision < revision);
    return this.eras.slice(Math.max(0, first));
  }

  private beginEra(): void {
    const { slot, revision, model } = this.replay;
    this.eras.push({ slot, revision, users: model.users.copy() });
  }
}

function violation(what: string, { server, proof, isExpired }: Asking, slot: number): Violation {
  const whom = proof === undefined ? "a caller without a login" : `${proof.name} with ${isExpired() ? "an expired" : "a"} token`;
  return new Violation("rights", `for ${whom}, n${server + 1} ${what}, against all that the log says of users from slot ${slot} on`);
}
