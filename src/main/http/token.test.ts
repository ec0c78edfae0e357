/** Tokens in isolation: which secrets accept them, and when they expire. */
import { equal, notEqual } from "node:assert/strict";
import { test } from "node:test";
import { secretOf } from "../../grpc/tls/secret.ts";
import { makeToken, secretBehind } from "./token.ts";

const [old, fresh] = [secretOf(Buffer.alloc(32, 1)), secretOf(Buffer.alloc(32, 2))];
const CLUSTER = "00000000000000a1";
const NOW = 1_800_000_000_000;

test("a token is good for holders of its secret, until its end", () => {
  const token = makeToken(old, CLUSTER, NOW + 60_000);
  equal(secretBehind(token, { secrets: [fresh, old], clusterId: CLUSTER }, NOW), old);
  equal(secretBehind(token, { secrets: [fresh], clusterId: CLUSTER }, NOW), undefined, "the secret was changed");
  equal(secretBehind(token, { secrets: [old], clusterId: CLUSTER }, NOW + 60_000), undefined, "its time is over");
  equal(secretBehind(token, { secrets: [old], clusterId: "00000000000000b1" }, NOW), undefined, "another cluster with the same secret");
});

test("no other text is a token", () => {
  const token = makeToken(old, CLUSTER, NOW + 60_000);
  const [end = "", signature = ""] = token.split(".");
  notEqual(makeToken(old, CLUSTER, NOW + 120_000).split(".")[1], signature);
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
    equal(secretBehind(text, { secrets: [old], clusterId: CLUSTER }, NOW), undefined, text);
  }
});
