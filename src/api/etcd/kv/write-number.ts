/**
 * Exactly-once writes through etcd's API: the number of a write in its metadata, for clients that serve Synod as well. etcd ignores such
 * metadata, so that one client can speak to both.
 */

import { fromBase64 } from "../../../base/base64.ts";
import type { WriteNumber } from "../../../core/server/requests/write.ts";
import { type Metadata, type MetadataValue, metadataGet } from "../../../grpc/terms/metadata.ts";
import type { SessionTokens } from "../../rpc/session-token.ts";
import { readWriteNumber } from "../../rpc/session-token.ts";
import { Refusal } from "../../rpc/terms/etcd-errors.ts";
import { trailersOf } from "../../rpc/terms/synod-errors.ts";

/** The session that RegisterSession gave, in base64: a text, since clients can send one anywhere. */
const SESSION = "synod-session";
/** See PutRequest in keyvaluestore.proto; decimal. */
const SEQ = "synod-seq";
const FIRST_UNACKED = "synod-first-unacked";

/** Parses a decimal number. Returns Infinity, which no write has, if the text is not one. */
function numberOf(text: MetadataValue | undefined): number {
  return typeof text === "string" && /^\d+$/.test(text) ? Number(text) : Number.POSITIVE_INFINITY;
}

/** The number of a write, if its metadata has one; throws a Refusal where it has half of one. */
export function writeNumberOf(metadata: Metadata, tokens: SessionTokens): WriteNumber | undefined {
  const session = metadataGet(metadata, SESSION);
  const seq = metadataGet(metadata, SEQ);
  if (session === undefined && seq === undefined) {
    return undefined;
  }
  const fields = {
    session: fromBase64(String(session ?? "")),
    seq: numberOf(seq),
    firstUnacked: numberOf(metadataGet(metadata, FIRST_UNACKED) ?? "0"),
  };
  const number = readWriteNumber(fields, tokens);
  if ("status" in number) {
    throw new Refusal({ ...number, trailers: trailersOf("not-applied", number.code) });
  }
  return number;
}
