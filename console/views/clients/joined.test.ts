/** The Clients view joins the answers of all servers. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { ListClientsResponseSchema } from "../../../src/api/gen/clients_pb.ts";
import { bytesText, claimText, joined, rangeText, waitingText } from "./joined.ts";

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));

test("watches of all servers are one list, the furthest behind first", () => {
  const told = (endpoint: string, behinds: readonly bigint[]) => ({
    endpoint,
    answer: create(ListClientsResponseSchema, { watches: behinds.map((behind) => ({ behind })), watchCount: 7n }),
  });
  const { watches, watchCount } = joined([told("a", [3n, 0n]), told("b", [9n])], told("a", []).answer);
  deepEqual(
    watches.map(({ endpoint, behind }) => `${endpoint} ${behind}`),
    ["b 9", "a 3", "a 0"],
  );
  equal(watchCount, 14);
});

test("a range as people know it", () => {
  const ranges = [
    ["app/limits", ""],
    ["app/", "app0"],
    ["a", "c"],
    ["\0", "\0"],
    ["b", "\0"],
  ] as const;
  deepEqual(
    ranges.map(([key, end]) => rangeText({ key: bytes(key), rangeEnd: bytes(end) })),
    ["app/limits", "app/…", "a to before c", "all keys", "b and all after it"],
  );
});

test("a key that was cut says so, and stays text where the cut is within a character", () => {
  equal(bytesText(Buffer.from(`a${"ж".repeat(150)}`).subarray(0, 200)), `a${"ж".repeat(99)}…`);
});

test("the waiters of a lock, in their order", () => {
  const claims = [
    { lease: 1n, value: bytes("first") },
    { lease: 2n, value: bytes("worker-2") },
    { lease: 255n, value: bytes("") },
  ];
  const waiting = (count: number, claimCount: bigint): string =>
    waitingText({ claims: claims.slice(0, count), claimCount } as unknown as Parameters<typeof waitingText>[0], new Map());
  equal(waiting(1, 1n), "nobody");
  equal(waiting(3, 3n), "worker-2, then lease ff");
  equal(waiting(3, 1003n), "worker-2, then lease ff and 1,000 more");
});

test("a lock's holder is named by the address that a server saw last", () => {
  const told = (client: string, agoMs: bigint) => ({
    endpoint: client,
    answer: create(ListClientsResponseSchema, { leaseUsers: [{ lease: 7n, client, agoMs }] }),
  });
  const { addresses } = joined([told("10.0.0.9:2", 5n), told("10.0.0.9:1", 900n)], create(ListClientsResponseSchema));
  equal(claimText({ lease: 7n, value: bytes("") }, addresses), "10.0.0.9:2");
});
