/**
 * The commands for a store as a user types them, against a real server, step by step. Their output matches that of etcdctl 3.4, except for
 * the hints.
 */
import { deepEqual, match } from "node:assert/strict";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { synod } from "../../support/processes.ts";

type Step = readonly [args: readonly string[], stdout: string, input?: string | Uint8Array];

const KEYS: readonly Step[] = [
  [["put", "a/1", "one"], "OK\n"],
  [["put", "a/2", "two"], "OK\n"],
  [["put", "b", "three"], "OK\n"],
  [["put", "a/1", "four", "--prev-kv"], "OK\na/1\none\n"],
  [["get", "--prefix", "a/"], "a/1\nfour\na/2\ntwo\n"],
  [["get", "--prefix", "a/", "--sort-by", "modify", "--order", "descend", "--limit", "1", "--keys-only"], "a/1\n\n"],
  [["get", "--prefix", "", "--print-value-only"], "four\ntwo\nthree\n"],
  [["get", "--from-key", "a/2", "--consistency", "s"], "a/2\ntwo\nb\nthree\n"],
  [["get", "a/1", "b", "--count-only"], "2\n"],
  [["get", "a/1", "--rev", "2"], "a/1\none\n"],
  [["put", "bytes"], "OK\n", Uint8Array.of(0xff, 0)],
  [["get", "bytes", "--hex"], "\\x62\\x79\\x74\\x65\\x73\n\\xff\\x00\n"],
  [["del", "a/1", "b", "--prev-kv"], "2\na/1\nfour\na/2\ntwo\n"],
  [["del", "--prefix", "a/"], "0\n"],
];

const TXNS: readonly Step[] = [
  [
    ["txn"],
    "SUCCESS\n\nOK\n\n1\n\nb\nfive six\n",
    `mod("b") > "0"\nvalue("b") = "three"\n\nput b 'five six'\ndel bytes\nget b --prefix\n\nget a\n\n`,
  ],
  [["txn"], "FAILURE\n\nOK\n\nx\n1\n", 'create("b") = "0"\n\n\nput x 1\nget x\n\n'],
];

test("get, put, del and txn", async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    const at = ["--endpoints", cluster.endpoints.join()];
    const follow = async (steps: readonly Step[]): Promise<void> => {
      for (const [args, stdout, input = ""] of steps) {
        const run = await synod([...args, ...at], { input });
        deepEqual([args, run.stdout, run.status], [args, stdout, 0], run.stderr);
      }
    };
    await follow(KEYS);
    const { stdout } = await synod(["get", "bytes", "-w", "json", ...at]);
    match(stdout, /^\{"header":\{"cluster_id":\d+,"member_id":\d+,"revision":7,"raft_term":\d+\},"kvs":\[\{"key":"Ynl0ZXM=",/);
    match(stdout, /"create_revision":6,"mod_revision":6,"version":1,"value":"\/wA="\}\],"count":1\}\n$/);
    await follow(TXNS);
    for (const [args, status, stderr, input = ""] of REFUSALS) {
      const run = await synod([...args, ...at], { input });
      deepEqual([args, run.stdout, run.status], [args, "", status], run.stderr);
      match(run.stderr, stderr);
    }
  });
});

const REFUSALS: ReadonlyArray<readonly [args: readonly string[], status: number, stderr: RegExp, input?: string]> = [
  [["get", "a", "b", "--prefix"], 128, /^Error: range_end and --prefix exclude each other\ntry: /],
  [["get", "a", "--rev", "1000"], 1, /is a future revision\ntry: a lower revision/],
  [["txn"], 1, /duplicate key given.*\ntry: one put for each key/, "\nput a 1\nput a 2\n\n\n"],
  [["txn"], 3, /line 6 follows the end of the transaction/, "\nput a 1\n\nput b 1\n\nput c 1\n\n"],
  [["txn"], 3, /line 6 follows the end of the transaction/, "\n\n\n\n \nput c 1"],
  [["import", "p/"], 3, /line 2: the key 'p\/a' comes twice/, '{"a": "1",\n"a": "2"}'],
  [["import", "p/", "--json-values"], 3, /line 1: the field 'b' comes twice/, '{"a": {"b": 1, "b": 2}}'],
];
