/**
 * A pending edit. It is written, reviewed, and saved only over the version that it is based on.
 * It must never overwrite a value that its author has not seen.
 */

import { Compare_CompareResult, Compare_CompareTarget, KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { equalBytes } from "../../../src/base/compare-bytes.ts";
import type { Members } from "../../members/members.ts";
import { bytesOf, type KeyName } from "../../parts/key-name.ts";
import type { Version } from "./key-log.ts";

/** The state of a key that a change was made to. Without a value the key did not exist, at least since `revision`. */
export type Base = Pick<Version, "revision" | "value" | "lease">;

/** The base of a new key. */
export const ABSENT: Base = { revision: 0n, value: undefined, lease: 0n };

export type Draft = {
  readonly base: Base;
  /** The new value; undefined deletes the key. */
  readonly value: Uint8Array | undefined;
  /** "conflict": it was not saved, since somebody changed the key; `base` is now what they wrote. */
  readonly step: "write" | "review" | "conflict";
  /** The first `base`, before any conflict. */
  readonly origin: Base;
  /** The revision whose value is brought back. */
  readonly restores?: bigint;
  /** The save that is on its way, or has failed. It may end while another key is shown. */
  readonly attempt?: "running" | { readonly error: unknown } | undefined;
};

export function isChanged({ base, value }: Pick<Draft, "base" | "value">): boolean {
  return base.value === undefined || value === undefined ? base.value !== value : !equalBytes(base.value, value);
}

/** Whether a person has typed the draft's value, which would be lost with it. */
export function isTyped(draft: Draft): boolean {
  return draft.value !== undefined && draft.restores === undefined && isChanged(draft);
}

/** "already": the key was as wanted, by somebody else's write or by an attempt whose answer was lost. `now`: the key after it. */
export type Outcome = { readonly kind: "saved" | "already" | "conflict"; readonly now: Base };

/**
 * Saves a draft if the key is still as in its `base`, and keeps the key's lease. Asking twice is safe, so another server is asked where one does
 * not answer: a first attempt that did happen is found as the draft's own value.
 */
export async function save(members: Pick<Members, "read">, name: KeyName, { base, value }: Draft): Promise<Outcome> {
  const key = bytesOf(name);
  const exists = base.value !== undefined;
  const change =
    value === undefined
      ? ({ case: "requestDeleteRange", value: { key } } as const)
      : ({ case: "requestPut", value: { key, value, ignoreLease: exists } } as const);
  const { succeeded, header, responses } = await members.read(KV.method.txn, {
    compare: [
      {
        result: Compare_CompareResult.EQUAL,
        target: Compare_CompareTarget.MOD,
        key,
        targetUnion: { case: "modRevision", value: exists ? base.revision : 0n },
      },
    ],
    success: [{ request: change }],
    failure: [{ request: { case: "requestRange", value: { key } } }],
  });
  const revision = header?.revision ?? 0n;
  if (succeeded) {
    return { kind: "saved", now: { revision, value, lease: base.lease } };
  }
  const answer = responses[0]?.response;
  const pair = answer?.case === "responseRange" ? answer.value.kvs[0] : undefined;
  const now: Base = pair === undefined ? { ...ABSENT, revision } : { revision: pair.modRevision, value: pair.value, lease: pair.lease };
  return { kind: isChanged({ base: now, value }) ? "conflict" : "already", now };
}
