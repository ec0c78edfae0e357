/** Tokens in isolation: which secrets accept them, and when they expire. */
import { equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { secretOf } from "../../grpc/secret.js";
import { makeToken, secretBehind } from "./token.js";

const [old, fresh] = [secretOf(Buffer.alloc(32, 1)), secretOf(Buffer.alloc(32, 2))];
const NOW = 1_800_000_000_000;

test("a token is good for holders of its secret, until its end", () => {
  const token = makeToken(old, NOW + 60_000);
  equal(secretBehind(token, [fresh, old], NOW), old);
  equal(secretBehind(token, [fresh], NOW), undefined, "the secret was changed");
  equal(secretBehind(token, [old], NOW + 60_000), undefined, "its time is over");
});

test("no other text is a token", () => {
  const token = makeToken(old, NOW + 60_000);
  const [end = "", signature = ""] = token.split(".");
  notEqual(makeToken(old, NOW + 120_000).split(".")[1], signature);
  for (const text of [
    "",
    ".",
    end,
    `${end}.`,
    `${Number(end) + 1}.${signature}`,
    `${end}.${signature.slice(1)}`,
    `${token}A`,
    `${end}.${"A".repeat(43)}`,
  ]) {
    equal(secretBehind(text, [old], NOW), undefined, text);
  }
});
