/** Numbers of 64 bits, written and read by hand, against the generated code. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { FieldReader } from "../../base/field-reader.ts";
import { FIELD_BYTES_MAX, FieldWriter, int64Bytes } from "../../base/field-writer.ts";
import { LeaseRevokeRequestSchema } from "../gen/etcd/rpc_pb.ts";
import { encode } from "./messages.ts";

test("each power of two, its neighbours and their negatives have protobuf's bytes, and come back", () => {
  for (let bit = 0n; bit < 64n; bit++) {
    for (const near of [(1n << bit) - 1n, 1n << bit, (1n << bit) + 1n, 0x5a5a_c3c3_9669_0ff0n >> bit]) {
      for (const ID of [BigInt.asIntN(64, near), BigInt.asIntN(64, -near)]) {
        const bytes = new FieldWriter().begin(new Uint8Array(FIELD_BYTES_MAX)).int64(1, ID).written();
        deepEqual(bytes, encode(LeaseRevokeRequestSchema, { ID }));
        equal(bytes.length, int64Bytes(ID));
        const fields = new FieldReader().begin(bytes);
        equal(fields.next() ? fields.int64() : 0n, ID);
      }
    }
  }
});
