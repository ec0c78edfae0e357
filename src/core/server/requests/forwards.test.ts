/** The bound on what a peer's ForwardReply may hold. */
import { equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter, MalformedBytes } from "../../../base/bytes.ts";
import { revision } from "../../kv/model.ts";
import { encodeReply } from "../../kv/operations/reply.ts";
import { readForwardedReplies } from "./forwards.ts";

test("readForwardedReplies takes 65,536 replies, and no more", () => {
  const one = new ByteWriter()
    .varint(1)
    .varint(1)
    .bytes(encodeReply({ kind: "put", revision: revision(2) }))
    .finish();
  const payload = (count: number) => Buffer.alloc(count * one.length, one);
  equal(readForwardedReplies(payload(65_536)).length, 65_536);
  throws(() => readForwardedReplies(payload(65_537)), MalformedBytes);
});
