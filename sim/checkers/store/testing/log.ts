/** Decided logs written by hand, for tests of what reads them: commands under sessions, one batch a slot. */
import { EMPTY_BYTES } from "../../../../src/base/bytes.ts";
import { NO_SESSION, type SessionId } from "../../../../src/core/kv/model.ts";
import { BatchBuilder } from "../../../../src/core/kv/operations/batch.ts";
import { type Command, encodeCommand } from "../../../../src/core/kv/operations/command.ts";
import { commandsBatch } from "../../../../src/paxos/terms/batch.ts";
import type { Effect, Event } from "../../../../src/paxos/terms/effect.ts";
import type { Slot } from "../../../../src/paxos/terms/ids.ts";
import { textBytes } from "../../../workload/texts.ts";

/** One request of a batch: session 0 means no session. */
export type Entry = { readonly session: number; readonly seq: number; readonly unacked?: number; readonly command: Command };

/** Just long enough to have filler. */
const VALUE_BYTES = 20;

const key = (name: string): Uint8Array => textBytes(name, 0);
const value = (label: string): Uint8Array => textBytes(label, VALUE_BYTES);

/** Registers the next session. */
export const register: Command = { kind: "registerSession", nonce: 1n, secret: EMPTY_BYTES };

/** Writes a value with this label. */
export function put(name: string, label: string): Command {
  return { kind: "put", key: key(name), value: value(label) };
}

/** Deletes one key. */
export function remove(name: string): Command {
  return { kind: "deleteRange", key: key(name) };
}

/** Writes `label` if the key has the value `expected`; null expects no key. */
export function cas(name: string, expected: string | null, label: string): Command {
  const compare =
    expected === null
      ? ({ result: "equal", key: key(name), target: "create", operand: 0n } as const)
      : ({ result: "equal", key: key(name), target: "value", operand: value(expected) } as const);
  return { kind: "txn", compares: [compare], success: [{ kind: "put", key: key(name), value: value(label) }], failure: [] };
}

/** The payload of one slot. */
export function payloadOf(entries: readonly Entry[]): Uint8Array {
  const builder = new BatchBuilder();
  for (const { session, seq, unacked, command } of entries) {
    builder.add(session === 0 ? NO_SESSION : (session as SessionId), seq, unacked ?? 0, encodeCommand(command));
  }
  return builder.finish();
}

/** A step that hands a slot to the state machine. */
export function applyEffect(slot: number, payload: Uint8Array): readonly [Event, readonly Effect[]] {
  return [{ kind: "tick", now: 0 }, [{ kind: "apply", slot: slot as Slot, batch: commandsBatch(payload) }]];
}
