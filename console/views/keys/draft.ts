/**
 * A pending edit. It is written, reviewed, and saved only over the version that it is based on.
 * It must never overwrite a value that its author has not seen.
 */

import { Compare_CompareResult, Compare_CompareTarget, KV } from "../../../src/api/gen/etcd/rpc_pb.js";
import { equalBytes } from "../../../src/base/compare-bytes.js";
import type { Members } from "../../members/members.js";
import { bytesOf, type KeyName } from "../../parts/key-name.js";
import type { Version } from "./key-log.js";

/** A version that a change was made to; undefined where the key did not exist. */
export type Base = Pick<Version, "revision" | "value"> | undefined;

export type Draft = {
  readonly base: Base;
  /** The new value; undefined deletes the key. */
  readonly value: Uint8Array | undefined;
  /** "conflict": it was not saved, since somebody changed the key; `base` is now what they wrote. */
  readonly step: "write" | "review" | "conflict";
  /** The revision whose value is brought back. */
  readonly restores?: bigint;
};

export function isChanged({ base, value }: Draft): boolean {
  return base?.value === undefined || value === undefined ? base?.value !== value : !equalBytes(base.value, value);
}

export type Outcome = { readonly kind: "saved"; readonly revision: bigint } | { readonly kind: "conflict"; readonly base: Base };

/**
 * Saves a draft if the key is still as in its `base`, and keeps the key's lease. Asking twice is safe, so another server is asked where one does
 * not answer: a first attempt that did happen is found as the draft's own value.
 */
export async function save(members: Pick<Members, "read">, name: KeyName, { base, value }: Draft): Promise<Outcome> {
  const key = bytesOf(name);
  const exists = base?.value !== undefined;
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
    return { kind: "saved", revision };
  }
  const answer = responses[0]?.response;
  const pair = answer?.case === "responseRange" ? answer.value.kvs[0] : undefined;
  const now: Base = pair && { revision: pair.modRevision, value: pair.value };
  return isChanged({ base: now, value, step: "review" })
    ? { kind: "conflict", base: now }
    : { kind: "saved", revision: now?.revision ?? revision };
}
