/** Which parts of a folder the tree asks a server for. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { ListPrefixResponseSchema } from "../../../src/api/gen/keyspace_pb.js";
import { utf8Decode, utf8Encode } from "../../../src/base/utf8.js";
import type { Members } from "../../members/members.js";
import { KeyTree } from "./key-tree.js";

test("a row that was drawn before its keys came loads no further ones", async () => {
  const keys = ["a", "b", "c"];
  const asked: string[] = [];
  const read = async (_: unknown, { from }: { from: Uint8Array }) => {
    const [name = "", next = ""] = keys.filter((key) => key >= (utf8Decode(from) ?? ""));
    asked.push(name);
    return create(ListPrefixResponseSchema, { entries: [{ name: utf8Encode(name) }], next: utf8Encode(next) });
  };
  const tree = new KeyTree({ read } as unknown as Members, () => {});
  const drawn = [];
  for (let loaded = 1; loaded <= keys.length; loaded++) {
    drawn.push(...tree.rows.filter((row) => row.kind === "more"));
    for (const row of [...drawn, ...drawn]) {
      await tree.loadMore(row);
    }
    deepEqual(asked, keys.slice(0, loaded));
  }
});
