/** How the client and the command line classify the refusals of real servers: this Synod, the last release and etcd. */
import { deepEqual, equal, match } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SESSION_TOKEN_BYTES } from "../../../../src/api/rpc/session-token.ts";
import { FENCE_ID } from "../../../../src/base/fence.ts";
import { fromCallStatus } from "../../../../src/client/calls/call-error.ts";
import { Caller } from "../../../../src/client/calls/caller.ts";
import type { StoreError, StoreErrorCode } from "../../../../src/client/error.ts";
import { failure } from "../../../../src/client/testing/failure.ts";
import { KV, Lease } from "../../../../src/client/wire/etcd.ts";
import { explain } from "../../../../src/connect/synod-failures.ts";
import { Authentication, Roles, Upkeep, Users } from "../../../../src/connect/wire.ts";
import type { CallStatus } from "../../../../src/grpc/channel.ts";
import { buildOf, LAST_RELEASE } from "../../../support/release.ts";
import { CHEAP_LOGINS, lacks, type Servers, withServers } from "../../../support/stores.ts";
import { PATIENCE_MS } from "../../../support/wait.ts";

const KIB = 1024;
const OPTIONS = { ...CHEAP_LOGINS, settings: { ...CHEAP_LOGINS.settings, quota_bytes: 1024 * KIB } };
const NOSPACE = { memberID: 1n, alarm: 1 };
const FENCE = { memberID: FENCE_ID, alarm: 2 };
const [RAISE, DISARM] = [1, 2];
const key = Buffer.from("a");

/** All that programs and scripts learn from an error, and its hint. */
function verdictOf(error: StoreError) {
  const { hint = "", exitCode } = explain(error) ?? {};
  return { code: error.code, outcome: error.outcome, hint, exitCode };
}

/** The same answer, with words that would mean another error from etcd. */
function reworded(end: CallStatus): CallStatus {
  const statusMessage = "raft proposal dropped";
  return { ...end, statusMessage, trailers: end.trailers.filter(([name]) => name !== "synod-detail") };
}

async function checkRefusals(t: TestContext, servers: Servers, sendsCodes: boolean): Promise<void> {
  const endpoint = servers.endpoint(0);
  const isSynod = servers.kind === "Synod";
  await using caller = new Caller(endpoint, { timeoutMs: PATIENCE_MS });
  const put = (kib = 0) => caller.writeOnce(KV.put, { key, value: Buffer.alloc(kib * KIB) });
  const check = (what: string, call: () => Promise<unknown>, code: StoreErrorCode, hint: RegExp) =>
    t.test(what, async () => {
      const end = (await failure(call())).cause as CallStatus;
      const verdict = verdictOf(fromCallStatus(end, endpoint));
      equal(verdict.code, code);
      match(verdict.hint, hint);
      if (sendsCodes) {
        deepEqual(verdictOf(fromCallStatus(reworded(end), endpoint)), verdict);
      }
    });

  await put();
  await caller.writeOnce(KV.compact, { revision: 2 });
  await check("a compacted revision", () => caller.read(KV.range, { key, revision: 1 }), "compacted", /^a later revision/);
  await check("a future revision", () => caller.read(KV.range, { key, revision: 9 }), "invalid-argument", /^a lower revision/);
  await check("an empty key", () => caller.writeOnce(KV.put, {}), "invalid-argument", /^a key;/);
  await check("an unknown lease", () => caller.writeOnce(Lease.revoke, { id: 7n }), "lost", /lease list/);
  await check("a large value", () => put(1600), "too-large", /^a smaller request/);
  await check("a large message", () => put(5000), "too-large", /^a smaller request/);
  await check("an unknown user", () => caller.read(Users.get, { name: "ada" }), "refused", /user list/);
  await check("an unknown role", () => caller.read(Roles.get, { name: "app" }), "refused", /role list/);
  await check("no root", () => caller.writeOnce(Authentication.enable, {}), "refused", /user add root/);
  if (isSynod) {
    const native = servers.cluster.nativeClient();
    await check("the quota", () => put(1100), "no-space", /quota_bytes/);
    await check("the quota, in KeyValueStore", () => native.put("a", "x".repeat(1100 * KIB)), "no-space", /quota_bytes/);
    await check("a large value, in KeyValueStore", () => native.put("a", "x".repeat(1600 * KIB)), "too-large", /^a smaller request/);
    const foreign = {
      "synod-session": Buffer.alloc(SESSION_TOKEN_BYTES, 1).toString("base64"),
      "synod-seq": "1",
      "synod-first-unacked": "1",
    };
    const bounds = caller.withDeadline({ endsAt: Number.POSITIVE_INFINITY });
    const inSession = () => caller.servers.connectionTo(endpoint).unary(KV.put, KV.put.encode({ key }), bounds, Object.entries(foreign));
    await check("a session of another store", inSession, "session-expired", /^synod get KEY/);
  }
  await caller.writeOnce(Upkeep.alarm, { ...NOSPACE, action: RAISE });
  await check("the alarm NOSPACE", () => put(1), "no-space", /^delete keys and compact/);
  if (isSynod && sendsCodes) {
    await check(
      "the alarm NOSPACE, in KeyValueStore",
      () => servers.cluster.nativeClient().put("a", "1"),
      "no-space",
      /^delete keys and compact/,
    );
  }
  await caller.writeOnce(Upkeep.alarm, { ...NOSPACE, action: DISARM });
  await caller.writeOnce(Upkeep.alarm, { ...FENCE, action: RAISE });
  await check("the fence", put, "refused", isSynod ? /^$/ : /alarm list/);
  await caller.writeOnce(Upkeep.alarm, { ...FENCE, action: DISARM });
  await servers.enableUsers();
  await check("no login", put, "unauthenticated", /^--user NAME\n/);
  const stranger = servers.cluster.client({ login: { user: "root", password: "wrong" } });
  await check("a wrong password", () => stranger.get("a"), "unauthenticated", /^--user NAME:PASSWORD/);
}

test("Synod's refusals are classified alike in any words", (t) =>
  withServers("Synod", OPTIONS, (servers) => checkRefusals(t, servers, true)));

test("etcd's refusals are classified by their texts", { skip: lacks("etcd") }, (t) =>
  withServers("etcd", OPTIONS, (servers) => checkRefusals(t, servers, false)),
);

test("the last release's refusals are classified alike", async (t) => {
  const { program, lack } = await buildOf(LAST_RELEASE);
  return program === undefined
    ? t.skip(lack)
    : withServers("Synod", { ...OPTIONS, program: [process.execPath, program, "server"] }, (servers) => checkRefusals(t, servers, false));
});
