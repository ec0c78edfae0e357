/** Who sends the commands of a random log: it chooses their callers, sessions and sequence numbers, and repeats or delays some. */
import { EMPTY_BYTES } from "../../../../base/bytes.ts";
import { nextChance, nextInt, type Prng } from "../../../../base/prng.ts";
import { type Caller, NOBODY, OPERATOR, SERVER, STRANGER } from "../../auth/model.ts";
import { stampOf } from "../../auth/rights.ts";
import type { KvStore } from "../../kv-store.ts";
import { SESSION_OUTSTANDING_MAX } from "../../limits.ts";
import { NO_SESSION, type SessionId, sessionId } from "../../model.ts";
import { type Command, encodeCommand, encodeSigned } from "../../operations/command.ts";
import { idOf } from "../users.ts";
import { pick } from "./draw.ts";
import { type Aim, FOLDERS } from "./requests.ts";

export type Request = {
  readonly session: SessionId;
  readonly seq: number;
  readonly firstUnacked: number;
  readonly command: Command;
  readonly encoded: Uint8Array;
};

/** `ackChance`: how readily it acknowledges replies. */
type Client = { nextSeq: number; firstUnacked: number; readonly ackChance: number };

/** The commands that need no more than an ordinary user's rights. */
const OF_USERS: ReadonlySet<Command["kind"]> = new Set(["put", "deleteRange", "txn", "grantLease", "revokeLease", "registerSession"]);
const REPEATABLE_MAX = 20;

export class Clients {
  private readonly prng: Prng;
  private readonly clients = new Map<SessionId, Client>();
  private nextSession = sessionId(1);
  /** The last requests of sessions, also those that were held back. */
  private repeatable: Request[] = [];

  constructor(prng: Prng) {
    this.prng = prng;
  }

  /** Learns which sessions have begun and ended. Returns those that live. */
  sessionsIn(store: KvStore): SessionId[] {
    while (store.sessionSecret(this.nextSession) !== "unseen") {
      this.noteSession(0);
    }
    for (const id of this.clients.keys()) {
      if (store.sessionSecret(id) === "gone") {
        this.clients.delete(id);
      }
    }
    return [...this.clients.keys()];
  }

  /** Requests that no right or delay stops. */
  fromOperator(commands: readonly Command[], hasUsers: boolean, session = NO_SESSION): Request[] {
    const caller = hasUsers ? OPERATOR : NOBODY;
    return commands.map((command, seq) => ({ session, seq, firstUnacked: 0, command, encoded: encode(command, caller, 0) }));
  }

  /** Requests without a session or a delay. */
  fromUser(store: KvStore, name: string, commands: readonly Command[]): Request[] {
    const caller = idOf(store, name);
    const stamp = stampOf(store.auth, caller);
    return commands.map((command, seq) => ({
      session: NO_SESSION,
      seq,
      firstUnacked: 0,
      command,
      encoded: encode(command, caller, stamp),
    }));
  }

  /** Those of the operator in the session that the next registration makes, and with the last request twice. They must begin their batch. */
  inNewSession(commands: readonly Command[], hasUsers: boolean): Request[] {
    const requests = this.fromOperator(commands, hasUsers, this.nextSession);
    this.noteSession(commands.length);
    const register = { kind: "registerSession", nonce: 1n, secret: EMPTY_BYTES } as const;
    return [...this.fromOperator([register], hasUsers), ...requests, ...requests.slice(-1)];
  }

  /** Requests of one caller, mostly of one who may make them. */
  fromAnybody(aim: Aim, commands: readonly Command[], hasUsers: boolean): Request[] {
    const { prng } = this;
    const caller = hasUsers ? this.drawCaller(aim, commands) : NOBODY;
    const session = this.drawSession(aim.store, caller);
    const requests = commands.map((command) => {
      const stamp = nextChance(prng, 0.01) ? 1 : stampOf(aim.store.auth, caller);
      return { session, ...this.drawNumbers(session), command, encoded: encode(command, caller, stamp) };
    });
    if (session === NO_SESSION) {
      return requests;
    }
    this.repeatable = [...this.repeatable, ...requests].slice(-REPEATABLE_MAX);
    return requests.filter(() => !nextChance(prng, 0.06));
  }

  repeat(): Request[] {
    return this.repeatable.length === 0 ? [] : [pick(this.prng, this.repeatable)];
  }

  private noteSession(nextSeq: number): void {
    this.clients.set(this.nextSession, { nextSeq, firstUnacked: 0, ackChance: pick(this.prng, [0.02, 0.2, 0.7]) });
    this.nextSession = sessionId(this.nextSession + 1);
  }

  private drawCaller({ store, folder }: Aim, commands: readonly Command[]): Caller {
    const { prng } = this;
    if (nextChance(prng, 0.1)) {
      return pick(prng, [NOBODY, STRANGER, SERVER, ...[...store.auth.users.values()].map(({ id }) => id)]);
    }
    if (!store.auth.isEnabled) {
      return NOBODY;
    }
    const name = folder === FOLDERS[2] ? "root" : pick(prng, [folder === FOLDERS[0] ? "ann" : "bö", "cy"]);
    return (commands.every(({ kind }) => OF_USERS.has(kind)) && idOf(store, name)) || SERVER;
  }

  private drawSession(store: KvStore, caller: Caller): SessionId {
    const { prng } = this;
    if (nextChance(prng, 0.03)) {
      return sessionId(nextInt(prng, Math.max(1, this.nextSession - 10), this.nextSession + 1));
    }
    const usable = [...this.clients.keys()].filter((id) => [NOBODY, caller].includes(store.sessionOwner(id)));
    return usable.length === 0 || nextChance(prng, 0.2) ? NO_SESSION : pick(prng, usable);
  }

  private drawNumbers(session: SessionId): Pick<Request, "seq" | "firstUnacked"> {
    const { prng } = this;
    const client = this.clients.get(session);
    if (client === undefined) {
      return { seq: 0, firstUnacked: 0 };
    }
    if (nextChance(prng, client.ackChance)) {
      client.firstUnacked = Math.max(client.firstUnacked, client.nextSeq - pick(prng, [0, 1, 4, 20]));
    }
    const { firstUnacked } = client;
    return { seq: nextChance(prng, 0.005) ? firstUnacked + SESSION_OUTSTANDING_MAX : client.nextSeq++, firstUnacked };
  }
}

function encode(command: Command, caller: Caller, passwordStamp: number): Uint8Array {
  return caller === NOBODY ? encodeCommand(command) : encodeSigned({ caller, passwordStamp }, command);
}
