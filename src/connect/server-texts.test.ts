/**
 * The client's table of texts, against the code that words them in the server. Older releases send the same texts without a code, so a text
 * that is reworded needs its old form kept in the table.
 */
import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { barAt, refusalOfSecrets, refusalWithoutUsers } from "../api/rpc/access.ts";
import { tooLongRead } from "../api/rpc/long/too-long.ts";
import * as etcd from "../api/rpc/terms/etcd-errors.ts";
import type { Failure } from "../api/rpc/terms/failure.ts";
import * as own from "../api/rpc/terms/synod-errors.ts";
import { present } from "../base/assert.ts";
import { fromCallStatus, type ServerCode, serverCodeOf } from "../client/calls/call-error.ts";
import type { StoreError } from "../client/error.ts";
import { kvError } from "../core/kv/error.ts";
import { StoreError as ServerError } from "../core/server/terms/store-error.ts";
import { type Caller, callerOf } from "../grpc/terms/caller.ts";
import type { Rejection } from "../grpc/terms/service.ts";
import { GRPC_STATUS } from "../grpc/terms/status.ts";
import { kinshipText } from "../paxos/terms/kinship.ts";
import { explain } from "./synod-failures.ts";

const STRANGER: Caller = callerOf({ remoteAddress: "10.0.0.9", remotePort: 1 } as never);
const FLAWED: Caller = { ...STRANGER, isEncrypted: true, flaw: "has expired" };

function received({ status, text, trailers }: Failure): StoreError {
  return fromCallStatus({ ending: "answered", status, statusMessage: text, trailers }, "a:1");
}

function failureOf(rejection: Rejection | undefined): Failure {
  const { status, message, trailers = [] } = present(rejection, "the caller is refused");
  return { status, text: message, trailers };
}

const NAMED_ALIKE = [
  ...["session-expired", "compacted", "lease-not-found", "too-many-operations", "user-empty"],
  ...["invalid-auth-token", "auth-revision-old", "auth-failed", "permission-denied", "key-not-provided", "key-not-found", "duplicate-key"],
  ...["future-revision", "lease-exists", "lease-ttl-too-large", "auth-not-enabled", "user-exists", "user-not-found", "role-exists"],
  ...["role-not-found", "root-user-missing", "root-role-missing", "invalid-auth-management"],
] as ReadonlyArray<ServerCode & Parameters<typeof kvError>[0]>;

const FAILURES: ReadonlyArray<readonly [code: ServerCode, failure: Failure, codeOfText?: ServerCode]> = [
  ["fenced", etcd.ofKvError(kvError("fenced")), "corrupt"],
  ["quota-exceeded", etcd.ofKvError(kvError("quota-exceeded", 1, 2)), "no-space"],
  ...NAMED_ALIKE.map((kind) => [kind, etcd.ofKvError(kvError(kind, 1, 2))] as const),
  ["no-space", etcd.ofKvError(kvError("too-many-leases", 1))],
  ["too-large", etcd.ofKvError(kvError("value-too-large", 1, 2))],
  ["too-large", etcd.ofKvError(kvError("reply-too-large", 1, 2))],
  ["too-large", { ...own.tooLargeRequest(2, 1), trailers: own.trailersOf("not-applied", "too-large") }],
  ["too-large", tooLongRead(2 ** 31)],
  ["starting", own.ofStoreError(new ServerError("unavailable", "not-applied", "This server is starting.", "starting"))],
  ["certificate-refused", failureOf(barAt("proved", [])("/a/B", FLAWED))],
  ["certificate-refused", failureOf(refusalWithoutUsers("admin", FLAWED, "certificate"))],
  ["access-refused", failureOf(barAt("proved", [])("/a/B", STRANGER))],
  ["access-refused", failureOf(barAt("proved", [])("/a/B", { ...STRANGER, isEncrypted: true }))],
  ["access-refused", failureOf(refusalOfSecrets("secrets", STRANGER, "loopback"))],
  ...(["admin", "copier", "operator"] as const).map(
    (rule) => ["access-refused", failureOf(refusalWithoutUsers(rule, STRANGER, "loopback"))] as const,
  ),
];

test("a refusal has its code also behind a proxy that drops trailers, or that of etcd's nearest error", () => {
  for (const [code, failure, codeOfText = code] of FAILURES) {
    equal(failure.trailers.filter(([name]) => name === "synod-code").length, 1, failure.text);
    equal(serverCodeOf(received(failure)), code, failure.text);
    equal(serverCodeOf(received({ ...failure, trailers: [] })), codeOfText, failure.text);
  }
});

test("the text of a refusal tells its outcome, and a command states a doubt once", () => {
  for (const kind of ["too-many-outstanding", "session-expired"] as const) {
    const error = received({ ...own.ofKvError(kvError(kind), true), trailers: [] });
    equal(error.outcome, "unknown", kind);
    equal(explain(error)?.message.match(/\bmay (have been|still be) applied/g)?.length, 1, kind);
  }
  equal(received({ status: GRPC_STATUS.UNAVAILABLE, text: own.tooLargeRequest(2, 1).text, trailers: [] }).outcome, "not-applied");
});

test("a server that a forced recovery has left behind sends the user to another", () => {
  const text = present(kinshipText("newer", "a:2", "b:2"), "it is turned away");
  match(explain(received(etcd.ofStoreError(new ServerError("unavailable", "not-applied", text))))?.hint ?? "", /^another server/);
});
