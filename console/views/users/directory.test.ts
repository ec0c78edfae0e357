/** Ranges of keys in words. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { Permission_Type } from "../../../src/api/gen/etcd/auth_pb.ts";
import { rightOf } from "./directory.ts";

test("a range is told as the key, prefix or stretch that it is", () => {
  const cases = [
    ["a", "", "the key a"],
    ["app/", "app0", "keys that begin with app/"],
    ["a\xff", "b", "keys that begin with a\\xff"],
    ["app/", "b", "keys from app/ b"],
    ["x", "\0", "all keys from x"],
    ["\0", "\0", "all keys"],
  ] as const;
  for (const [key, end, told] of cases) {
    const right = rightOf({ permType: Permission_Type.WRITE, key: Buffer.from(key, "latin1"), rangeEnd: Buffer.from(end, "latin1") });
    deepEqual([right.access, [right.words, ...right.keys].join(" ")], ["write", told]);
  }
});
