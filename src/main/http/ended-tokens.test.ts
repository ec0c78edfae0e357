/** The list of logged-out tokens in isolation. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { secretOf } from "../../grpc/tls/secret.ts";
import { ENDED_MAX, EndedTokens } from "./ended-tokens.ts";

const [one, other] = [secretOf(Buffer.alloc(32, 1)), secretOf(Buffer.alloc(32, 2))];

test("a logout ends its own token, and no older or newer one", () => {
  const ended = new EndedTokens();
  ended.add(one, 5000);
  deepEqual([ended.has(one, 5000), ended.has(one, 4000), ended.has(one, 6000), ended.has(other, 5000)], [true, false, false, false]);
});

test("a full list ends older tokens too, rather than let one work again", () => {
  const ended = new EndedTokens();
  const ends = Array.from({ length: ENDED_MAX + 2 }, (_, index) => 10_000 + 2000 * index);
  for (const endsAtMs of ends) {
    ended.add(one, endsAtMs);
  }
  deepEqual(
    ends.filter((endsAtMs) => !ended.has(one, endsAtMs)),
    [],
  );
  deepEqual([ended.has(one, 11_000), ended.has(one, 13_000)], [true, false]);
});
