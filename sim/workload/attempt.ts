/**
 * One attempt of one request at one server, with the client's timeout. It reports its outcome exactly once, and must never call a write
 * failed unless the server has ruled it out.
 */
import type { Caller } from "../../src/kv/auth/model.js";
import type { KvErrorKind } from "../../src/kv/error.js";
import type { KvStore } from "../../src/kv/kv-store.js";
import { type Compare, newFound, type SessionId, type TxnRequest } from "../../src/kv/model.js";
import type { Command } from "../../src/kv/operations/command.js";
import type { Reply } from "../../src/kv/operations/reply.js";
import type { Input, Output } from "../../src/linearizability/operation.js";
import type { StoreError } from "../../src/server/requests/store-error.js";
import type { WriteNumber } from "../../src/server/requests/write.js";
import type { Server } from "../../src/server/server.js";
import type { Engine } from "../engine/engine.js";
import { labelOf } from "./texts.js";

/** The part of a server that clients use. */
export type Target = Pick<Server, "submit" | "read" | "nowMicros"> & {
  readonly store: Pick<KvStore, "find" | "revision">;
};

/** The servers as clients see them, and the time they live in. */
export interface Servers {
  readonly engine: Engine;
  readonly machines: readonly { readonly host: { enter(work: () => void): void } | null }[];
  /** Who the clients are. Default: nobody. */
  readonly caller?: Caller;
  /** Null while it is down or starting. */
  server(index: number): Target | null;
}

/**
 * The outcome of an attempt.
 * - refused: this attempt had no effect and never will.
 * - unknown: it may have an effect. `odd` holds an error that clients should never get.
 * - expired: the client's session is gone. The attempt had no effect, unless it is `doubtful`.
 * - down: the server was not running.
 */
export type Answer =
  | { readonly kind: "ok"; readonly output: Output }
  | { readonly kind: "refused"; readonly final: boolean }
  | { readonly kind: "unknown"; readonly odd?: KvErrorKind }
  | { readonly kind: "expired"; readonly doubtful: boolean }
  | { readonly kind: "down" };

/** An operation with the bytes to send. */
export type Request = {
  readonly key: Uint8Array;
  readonly input: Input;
  /** The bytes of a put or cas. */
  readonly value: Uint8Array | null;
  /** The bytes that a cas expects; null for an absent key. */
  readonly expected: Uint8Array | null;
};

/** Both in microseconds: what the server is given on its own clock, and how long the client waits. */
export type Timeouts = { readonly server: number; readonly client: number };

/** The layer above checks a session's secret; here it is part of the state that replicas must agree on. */
const SECRET = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8);

/** Refusals that prove that nothing was changed, now and later. The others leave open what an earlier copy of the request did. */
const DEFINITE: readonly KvErrorKind[] = [
  "key-not-provided",
  "key-not-found",
  "value-provided",
  "lease-provided",
  "too-many-operations",
  "duplicate-key",
  "quota-exceeded",
  "key-too-large",
  "value-too-large",
  "reply-too-large",
  "user-empty",
];

const found = newFound();

/** The server to ask, the timeouts, and the write's number if the client has a session. */
export type Ask = { readonly server: number; readonly timeouts: Timeouts; readonly number: WriteNumber | null };

/** Asks `server` of `servers`; `settle` is called once, at an event of its own or within the server's turn. */
export function attempt(servers: Servers, request: Request, ask: Ask, settle: (answer: Answer) => void): void {
  enter(servers, ask, settle, (target, terms, end) => send(target, request, { ...terms, number: ask.number, caller: servers.caller }, end));
}

/** Registers a session. The result is null if no answer names one. */
export function register(servers: Servers, ask: Ask, settle: (session: SessionId | null) => void): void {
  const settled = (answer: Answer | SessionId): void => settle(typeof answer === "number" ? answer : null);
  enter<Answer | SessionId>(servers, ask, settled, (target, terms, end) =>
    target.submit(
      { kind: "registerSession", nonce: 0n, secret: SECRET },
      {
        ...terms,
        done: (reply) => end(reply.kind === "registered" ? reply.session : { kind: "unknown" }),
        fail: () => end({ kind: "unknown" }),
      },
      undefined,
      servers.caller,
    ),
  );
}

/** Calls `run` in the server's process, and waits until the client's timeout at most. */
export function enter<T>(
  servers: Servers,
  ask: Ask,
  settle: (answer: T | Answer) => void,
  run: (target: Target, terms: Terms, end: (answer: T | Answer) => void) => void,
): void {
  const target = servers.server(ask.server);
  const host = servers.machines[ask.server]?.host ?? null;
  if (target === null || host === null) {
    settle({ kind: "down" });
    return;
  }
  let open = true;
  const end = (answer: T | Answer): void => {
    if (open) {
      open = false;
      timer.cancel();
      settle(answer);
    }
  };
  const timer = servers.engine.after(ask.timeouts.client, () => end({ kind: "unknown" }));
  host.enter(() => run(target, { deadline: target.nowMicros() + ask.timeouts.server, isGone: () => !open }, end));
}

type Terms = { readonly deadline: number; readonly isGone: () => boolean };

type Numbered = Terms & { readonly number: WriteNumber | null; readonly caller: Caller | undefined };

function send(target: Target, request: Request, { number: own, caller, ...terms }: Numbered, end: (answer: Answer) => void): void {
  const fail = (error: StoreError): void =>
    end(error.outcome === "not-applied" ? { kind: "refused", final: error.code === "too-large" } : { kind: "unknown" });
  if (request.input.op === "get") {
    const answer = (): number => {
      end({ kind: "ok", output: readNow(target, request.key) });
      return found.valueEnd - found.valueFrom;
    };
    target.read({ ...terms, answer, fail });
    return;
  }
  const number = own ?? undefined;
  const done = (reply: Reply, isDoubtful = false): void => end(answerOf(reply, number !== undefined, isDoubtful));
  target.submit(commandOf(request), { ...terms, done, fail }, number, caller);
}

function commandOf({ key, value, input, expected }: Request): Command {
  if (value === null) {
    return { kind: "deleteRange", key };
  }
  return input.op === "put" ? { kind: "put", key, value } : { kind: "txn", ...swap(key, expected, value) };
}

function readNow(target: Target, key: Uint8Array): Output {
  const { store } = target;
  const value = store.find(key, found) ? labelOf(found.bytes, found.valueFrom, found.valueEnd) : null;
  return { value, revision: store.revision };
}

/** Compare and swap as a transaction: an absent key is one that was never created. */
function swap(key: Uint8Array, expected: Uint8Array | null, value: Uint8Array): TxnRequest {
  const compare: Compare =
    expected === null
      ? { result: "equal", key, target: "create", operand: 0n }
      : { result: "equal", key, target: "value", operand: expected };
  return { compares: [compare], success: [{ kind: "put", key, value }], failure: [] };
}

function answerOf(reply: Reply, hasSession: boolean, isDoubtful: boolean): Answer {
  const { revision } = reply;
  switch (reply.kind) {
    case "put":
      return { kind: "ok", output: { revision } };
    case "deleteRange":
      return { kind: "ok", output: { deleted: reply.deleted > 0, revision } };
    case "txn":
      return { kind: "ok", output: { swapped: reply.succeeded, revision } };
    case "error":
      if (hasSession && reply.error.kind === "session-expired") {
        return { kind: "expired", doubtful: isDoubtful };
      }
      return DEFINITE.includes(reply.error.kind) ? { kind: "refused", final: true } : { kind: "unknown", odd: reply.error.kind };
    default:
      return { kind: "unknown" };
  }
}
