/** The checker of answers, on a table: each answer to a write that is stored, and to one that is not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Answer, type Conclusion, liesAmong } from "./answers.ts";

const CASES: ReadonlyArray<readonly [Answer, Conclusion]> = [
  [{ kind: "grpc", code: "OK", text: "" }, "acknowledged"],
  [{ kind: "http", status: 200, text: "" }, "acknowledged"],
  [{ kind: "grpc", code: "RESOURCE_EXHAUSTED", text: "replies wait" }, "refused"],
  [{ kind: "grpc", code: "RESOURCE_EXHAUSTED", text: "replies wait", outcome: "unknown" }, "refused"],
  [{ kind: "grpc", code: "INVALID_ARGUMENT", text: "etcdserver: request is too large" }, "refused"],
  [{ kind: "grpc", code: "UNAVAILABLE", text: "etcdserver: no leader" }, "refused"],
  [{ kind: "grpc", code: "UNAVAILABLE", text: "etcdserver: request timed out", outcome: "not-applied" }, "refused"],
  [{ kind: "http", status: 429, text: "{}", outcome: "unknown" }, "refused"],
  [{ kind: "http", status: 503, text: '{"message":"etcdserver: no leader"}' }, "refused"],
  [{ kind: "grpc", code: "UNAVAILABLE", text: "etcdserver: request timed out" }, "unknown"],
  [{ kind: "grpc", code: "DEADLINE_EXCEEDED", text: "" }, "unknown"],
  [{ kind: "http", status: 503, text: "{}" }, "unknown"],
  [{ kind: "none", text: "socket hang up" }, "unknown"],
];

test("a refusal of a stored write is a lie, and so is an acknowledgement of a missing one", () => {
  for (const [answer, conclusion] of CASES) {
    const lies = (...stored: string[]) => liesAmong(new Map([["key", answer]]), new Set(stored));
    const told = `but its answer was ${JSON.stringify(answer)}`;
    assert.deepEqual(lies("key"), conclusion === "refused" ? [`key is stored, ${told}`] : []);
    assert.deepEqual(lies("other"), conclusion === "acknowledged" ? [`key is missing, ${told}`] : []);
  }
});
