import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { codeOf, fileSystemDamageOf, firstErrorOf, messageOf } from "./errors.ts";

test("the failure of the work is told, however many disposals fail after it", async () => {
  const first = Object.assign(new Error("bad block"), { code: "EBADMSG", errno: -74 });
  const broken = { [Symbol.asyncDispose]: () => Promise.reject(Object.assign(new Error("cannot close"), { code: "EIO" })) };
  const work = async (): Promise<never> => {
    await using _outer = broken;
    await using _inner = broken;
    throw first;
  };
  const thrown = await work().catch((error: unknown) => error);
  assert.ok(thrown instanceof SuppressedError);
  assert.equal(firstErrorOf(thrown), first);
  assert.deepEqual([messageOf(thrown), codeOf(thrown)], ["bad block", "EBADMSG"]);
  assert.match(fileSystemDamageOf(thrown) ?? "", /^EBADMSG/);
});

test("so it is in another context, as under Jest", () => {
  assert.equal(messageOf(runInNewContext("new SuppressedError(new Error('second'), new Error('first'))")), "first");
});
