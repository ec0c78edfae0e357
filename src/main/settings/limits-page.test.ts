/** The figures in the tables of docs/reference/limits.md are those of the code. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { formatBytes } from "../../base/quantities.ts";
import { errorText } from "../../core/kv/error.ts";
import { KEY_BYTES_MAX, LEASE_TTL_SECONDS_MAX, LEASES_MAX, SESSIONS_MAX, TXN_OPERATIONS_MAX } from "../../core/kv/limits.ts";
import { WRITES_WAITING_MAX } from "../../core/server/requests/write-queue.ts";
import { LIMITS, type NumberLimit, REPLICAS_MAX } from "../../core/server/terms/config.ts";
import {
  BUFFERS,
  connectionsWithinMemory,
  dataBytesWithin,
  leasesWithin,
  quotaWithin,
  storeBytesWithin,
} from "../../core/server/terms/memory.ts";

const PAGE = readFileSync(new URL("../../../docs/reference/limits.md", import.meta.url), "utf8");
const ROWS = PAGE.replace(/\[(.*?)\]\(.*?\)/g, "$1")
  .split("\n")
  .map((line) =>
    line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );

const cellsOf = (item: string): readonly string[] => ROWS.find(([first]) => first === item)?.slice(1) ?? [];
const count = (value: number): string => value.toLocaleString("en");
const range = (limit: NumberLimit, format: (value: number) => string): readonly string[] => [format(limit.default), format(limit.max)];
const error = (kind: Parameters<typeof errorText>[0]): string => `\`${errorText(kind).replace(/^etcdserver: (mvcc: )?/, "")}\``;

test("sizes, their settings and their errors", () => {
  const expected = {
    request: [...range(LIMITS.maxRequestBytes, formatBytes), "`max_request_bytes`", error("value-too-large")],
    key: ["", formatBytes(KEY_BYTES_MAX), "", error("key-too-large")],
    "key through Synod's own API (`KeyValueStore`)": range(LIMITS.maxKeyBytes, formatBytes),
    "operations in one list of a transaction": [...range(LIMITS.maxTxnOps, count), "`max_txn_ops`", error("too-many-operations")],
    "levels of nested transactions": ["", count(TXN_OPERATIONS_MAX)],
    "current keys, values and leases": [...range(LIMITS.quotaBytes, formatBytes), "`quota_bytes`", error("quota-exceeded")],
    history: [formatBytes(LIMITS.historyMaxBytes.default), "the quota", "`history_max_bytes`", error("compacted")],
    leases: ["", count(LEASES_MAX), "", error("too-many-leases")],
    "time to live of a lease": ["", `${count(LEASE_TTL_SECONDS_MAX)} s`, "", error("lease-ttl-too-large")],
    "writes that wait at one server": ["", count(WRITES_WAITING_MAX)],
    sessions: ["", count(SESSIONS_MAX)],
    "client connections": ["by memory", count(LIMITS.maxConnections.max)],
    "open calls of a connection": range(LIMITS.maxConcurrentStreams, count),
    members: ["", count(REPLICAS_MAX)],
  };
  for (const [item, cells] of Object.entries(expected)) {
    assert.deepEqual(cellsOf(item).slice(0, cells.length), cells, item);
  }
});

test("what each size of memory holds", () => {
  for (const bytes of [256, 512, 1024, 2048, 4096, 16_384].map((mib) => mib * 2 ** 20)) {
    const sizes = [quotaWithin, dataBytesWithin, storeBytesWithin].map((within) => formatBytes(within(bytes)));
    assert.deepEqual(cellsOf(formatBytes(bytes)), [
      ...sizes,
      count(Math.min(LEASES_MAX, leasesWithin(bytes))),
      count(connectionsWithinMemory(bytes)),
    ]);
  }
});

test("every buffer is named", () => {
  assert.deepEqual(
    Object.keys(BUFFERS).filter((name) => !PAGE.includes(`\`${name}\``)),
    [],
  );
});
