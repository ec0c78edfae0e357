/** A pair of the store as the fields of etcd's message KeyValue, which its API sends and its file holds. */
import { type FieldWriter, fieldBytes, int64Bytes, numberBytes } from "../../base/field-writer.ts";
import type { Found } from "./model.ts";

/** The fields of mvccpb.KeyValue. */
export const PAIR = { key: 1, createRevision: 2, modRevision: 3, version: 4, value: 5, lease: 6 } as const;
const { key: KEY, createRevision: CREATE_REVISION, modRevision: MOD_REVISION, version: VERSION, value: VALUE, lease: LEASE } = PAIR;

/** The size of what `writePairFields` writes. */
export function pairBytes({ keyFrom, valueFrom, valueEnd, createRevision, modRevision, version, lease }: Found): number {
  const numbers = numberBytes(createRevision) + numberBytes(modRevision) + numberBytes(version) + int64Bytes(lease);
  return fieldBytes(valueFrom - keyFrom) + numbers + (valueEnd > valueFrom ? fieldBytes(valueEnd - valueFrom) : 0);
}

export function writePairFields(writer: FieldWriter, found: Found): FieldWriter {
  const { bytes, keyFrom, valueFrom, valueEnd } = found;
  writer.slice(KEY, bytes, keyFrom, valueFrom).number(CREATE_REVISION, found.createRevision).number(MOD_REVISION, found.modRevision);
  return writer.number(VERSION, found.version).slice(VALUE, bytes, valueFrom, valueEnd).int64(LEASE, found.lease);
}
