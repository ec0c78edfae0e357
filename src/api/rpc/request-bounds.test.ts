import { deepEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter, concatBytes, MalformedBytes } from "../../base/bytes.js";
import { bytesTag } from "../../base/field-reader.js";
import { type WatchCreateRequest, WatchRequestSchema } from "../gen/etcd/rpc_pb.js";
import { decode } from "./messages.js";

const [CREATE, FILTERS, UNKNOWN] = [1, 5, 15];

function field(number: number, ...parts: readonly Uint8Array[]): Uint8Array {
  return new ByteWriter().varint(bytesTag(number)).bytes(concatBytes(parts)).finish();
}

test("a list whose last number is cut short cannot hide items in an unknown field", () => {
  // The length of this field, f0 15, is also the tag of an unknown number, whose value is the 0.
  const hiding = field(UNKNOWN, Uint8Array.of(0), field(FILTERS, new Uint8Array(2796).fill(1)));
  const request = (filter: number): Uint8Array => field(CREATE, field(FILTERS, Uint8Array.of(filter)), hiding);
  deepEqual((decode(WatchRequestSchema, request(1)).requestUnion.value as WatchCreateRequest).filters, [1]);
  throws(() => decode(WatchRequestSchema, request(0x80)), MalformedBytes);
});
