/** The counters behind `synod top`, fed through a connection's open calls: exact, bounded, and idle while nobody looks at prefixes. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { TestClock } from "../../../../sim/testing/test-clock.ts";
import { folderLength } from "../../../base/folders.ts";
import type { CallPace } from "../../../grpc/call-pace.ts";
import { Deadlines } from "../../../grpc/deadlines.ts";
import type { Intake } from "../../../grpc/intake.ts";
import { OpenCalls } from "../../../grpc/open-calls.ts";
import type { RequestHead } from "../../../grpc/request.ts";
import { MethodCounts } from "../../../grpc/terms/call-counts.ts";
import type { Responder } from "../../../grpc/terms/service.ts";
import { GRPC_STATUS, type GrpcStatus } from "../../../grpc/terms/status.ts";
import { PutRequestSchema, TxnRequestSchema } from "../../gen/etcd/rpc_pb.ts";
import { encode } from "../messages.ts";
import { type Ledger, ROWS_MAX } from "./ledger.ts";
import { EXACT_CALLS } from "./prefixes.ts";
import { keyOf, kindOfTxn } from "./requests.ts";
import { Traffic } from "./traffic.ts";

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));
const putOf = (key: string): Uint8Array => encode(PutRequestSchema, { key: bytes(key) });
const allWrites = ({ rows, others }: Ledger): number => [...rows.values()].reduce((sum, { writes }) => sum + writes, others.writes);

/** A connection, as far as counting sees it. */
function connect(traffic: Traffic, address: string) {
  const calls = new OpenCalls(new Deadlines(() => {}), { leave: () => {} } as unknown as Intake, { clear: () => {} } as CallPace);
  const responder = {
    caller: { address },
    charge: calls.charge.bind(calls),
    get tally() {
      return calls.lastTally;
    },
  } as Responder;
  const count = traffic.counterOf("write");
  let next = 1;
  const begin = (user = "", key = "k"): number => {
    calls.begin(next, { counts: new MethodCounts(), isUrgent: true } as RequestHead, putOf(key));
    count(putOf(key), responder, next, user);
    return next++;
  };
  return { calls, begin, put: (user = "", key = "k", status: GrpcStatus = GRPC_STATUS.OK) => calls.end(begin(user, key), status) };
}

test("the connections of a host add up, and the one that makes most calls is named", () => {
  const traffic = new Traffic(new TestClock());
  const greedy = connect(traffic, "10.0.0.1:7");
  for (let port = 100; port < 200; port++) {
    greedy.put();
    greedy.put();
    connect(traffic, `10.0.0.1:${port}`).put();
  }
  deepEqual(
    Array.from(traffic.callers.rows, ([name, { writes, connection }]) => [name, writes, connection]),
    [["a10.0.0.1", 300, "10.0.0.1:7"]],
  );
});

test("users that share a connection each get their own answers", () => {
  const traffic = new Traffic(new TestClock());
  const { calls, begin } = connect(traffic, "10.0.0.1:7");
  const [first = 0, second = 0, third = 0] = ["alice", "bob", "alice", "bob"].map((user) => begin(user));
  calls.end(first, GRPC_STATUS.OK, 10);
  calls.end(second, GRPC_STATUS.PERMISSION_DENIED);
  calls.end(third, GRPC_STATUS.NOT_FOUND);
  const seen = () => Array.from(traffic.callers.rows.values(), (row) => [row.writes, row.refused, row.bytesOut, row.waiting].join());
  deepEqual(seen(), ["2,0,10,0", "2,1,0,1"]);
  calls.clear();
  deepEqual(seen(), ["2,0,10,0", "2,1,0,0"]);
});

test("a connection that is never idle changes its user, and changes back", () => {
  const traffic = new Traffic(new TestClock());
  const { calls, begin } = connect(traffic, "10.0.0.1:7");
  const users = [..."abbbbbbaabababaaaaaccc"];
  const open: Array<readonly [stream: number, user: string]> = [];
  for (const user of [...users, "", "", ""]) {
    const [stream, of] = (open.push([begin(user), user]) > 3 && open.shift()) || [0, ""];
    calls.end(stream, GRPC_STATUS.OK, of === "a" ? 1 : 1000);
  }
  deepEqual(
    ["ua", "ub", "uc"].map((name) => [traffic.callers.rows.get(name)?.bytesOut, traffic.callers.rows.get(name)?.waiting]),
    [
      [10, 0],
      [9000, 0],
      [3000, 0],
    ],
  );
});

test("the rows are bounded, nothing is lost, and a heavy newcomer gets a row among callers that were heavier", () => {
  const traffic = new Traffic(new TestClock());
  let made = 0;
  const put = (connection: ReturnType<typeof connect>, times: number): void => {
    for (let i = 0; i < times; i++, made++) {
      connection.put();
    }
  };
  for (let host = 0; host < ROWS_MAX - 1; host++) {
    put(connect(traffic, `old-${host}:1`), 100);
  }
  const newcomer = connect(traffic, "new:1");
  newcomer.begin();
  made++;
  for (let host = 0; host < 3000; host++) {
    put(connect(traffic, `passing-${host}:1`), 1);
    put(newcomer, 1);
    ok(traffic.callers.rows.size <= ROWS_MAX);
  }
  const row = traffic.callers.rows.get("anew");
  ok(row !== undefined && row.writes > 2900);
  equal(row.waiting, 1, "its open call has moved to the new row");
  equal(allWrites(traffic.callers), made);
});

test("prefixes are counted while somebody looks: exactly at first, then by a sample", () => {
  const clock = new TestClock();
  const traffic = new Traffic(clock);
  const { put } = connect(traffic, "10.0.0.1:7");
  put("", "unseen/1");
  const [shallow, deep] = [traffic.prefixes.look(1, 10_000), traffic.prefixes.look(2, 10_000)];
  put("", "a/b/1");
  put("", "a/c/1", GRPC_STATUS.RESOURCE_EXHAUSTED);
  const seen = ({ rows }: Ledger) => Array.from(rows, ([name, { writes, refused }]) => `${name} ${writes} ${refused}`);
  deepEqual([seen(shallow), seen(deep)], [["a/ 2 1"], ["a/b/ 1 0", "a/c/ 1 1"]]);
  const each = 30 * EXACT_CALLS;
  for (let i = 0; i < each; i++) {
    put("", "even/1");
    put("", "odd/1");
  }
  for (const name of ["even/", "odd/"]) {
    const writes = shallow.rows.get(name)?.writes ?? 0;
    ok(Math.abs(writes - each) < each / 10, `${name} ${writes}`);
  }
  equal(allWrites(traffic.callers), 3 + 2 * each, "callers are never sampled");
  clock.advance(10_001);
  for (let i = 0; i < 100; i++) {
    put();
  }
  equal(traffic.prefixes.isOn, false);
});

test("a transaction is a write if it may write, and counts under the first key that it writes", () => {
  const get = (key: string) => ({ request: { case: "requestRange", value: { key: bytes(key) } } }) as const;
  const put = (key: string) => ({ request: { case: "requestPut", value: { key: bytes(key) } } }) as const;
  const compare = [{ key: bytes("guard") }];
  const glance = (message: Uint8Array): string => `${kindOfTxn(message)} ${Buffer.from(keyOf("txn", message))}`;
  const cases: ReadonlyArray<readonly [MessageInitShape<typeof TxnRequestSchema>, string]> = [
    [{ compare, success: [get("a"), put("b")], failure: [get("c")] }, "write b"],
    [{ compare, success: [get("a")], failure: [put("c")] }, "write c"],
    [{ success: [get("a"), get("b")] }, "read a"],
    [{ compare, success: [{ request: { case: "requestTxn", value: { success: [put("b")] } } }] }, "write guard"],
    [{ compare, success: [{ request: { case: "requestTxn", value: { failure: [get("b")] } } }, get("c")] }, "read guard"],
    [{ success: [{ request: { case: "requestTxn", value: { success: [get("b")] } } }], failure: [put("c")] }, "write c"],
    [{}, "read "],
  ];
  for (const [txn, expected] of cases) {
    const message = encode(TxnRequestSchema, txn);
    equal(glance(message), expected);
    for (let at = 0; at < message.length; at++) {
      glance(message.subarray(0, at));
      glance(message.map((byte, index) => (index === at ? 0xff : byte)));
    }
  }
  equal(glance(Uint8Array.of(0x12, 0x7f)), "other ");
});

test("a key belongs to its folder, cut at the depth", () => {
  const folder = (key: string, depth: number, skip = 0): string => key.slice(0, folderLength(bytes(key), depth, skip));
  deepEqual(
    [
      folder("/registry/pods/a/b", 2),
      folder("jobs/7", 2),
      folder("city", 2),
      folder("/city", 1),
      folder("a/b/c/d", 1, 2),
      folder("a/b", 0),
    ],
    ["/registry/pods/", "jobs/", "", "/", "a/b/", ""],
  );
  equal(folder(`a/${"b".repeat(60_000)}/c`, 2), "a/");
});
