/** Tokens, sessions, users and roles on simulated servers with so little memory that a few hundred fill their room. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { type AuthChange, type Caller, OPERATOR } from "../../kv/auth/model.ts";
import type { SessionId } from "../../kv/model.ts";
import type { Command } from "../../kv/operations/command.ts";
import type { Reply } from "../../kv/operations/reply.ts";
import { bytes } from "../../kv/testing/kit.ts";
import { addUser, idOf, outcomeOf, permit, settingUp } from "../../kv/testing/users.ts";
import type { WriteNumber } from "../requests/write.ts";
import { dataBytesWithin, tableBytesWithin } from "../terms/memory.ts";

const MEMORY = 2 * 1024 * 1024;
const ROOM = tableBytesWithin(MEMORY);
const PUT = { kind: "put", key: bytes("a"), value: bytes("v") } as const;

/** Three servers of which only the last is small, with the users ann and bob. */
async function started() {
  const cluster = await TestCluster.started(3);
  cluster.kill(2);
  cluster.reconfigure(2, { maxMemoryBytes: MEMORY });
  await cluster.start(2);
  await cluster.run(3000);
  const store = () => cluster.server(0).store;
  const ask = async (caller: Caller, command: Command, number?: WriteNumber): Promise<Reply | string> => {
    const heard: (Reply | string)[] = [];
    const waiter = { deadline: Infinity, done: (reply: Reply) => heard.push(reply), fail: ({ message }: Error) => heard.push(message) };
    cluster.server(0).submit(command, waiter, number, caller);
    await cluster.until(() => heard.length > 0);
    return heard[0] ?? "";
  };
  const outcome = async (...args: Parameters<typeof ask>) => {
    const reply = await ask(...args);
    return typeof reply === "string" ? reply : outcomeOf(reply);
  };
  const manage = (change: AuthChange) => outcome(OPERATOR, { kind: "auth", change });
  const register = async (caller: Caller) =>
    ((await ask(caller, { kind: "registerSession", nonce: 0n, secret: bytes("12345678") })) as { session: SessionId }).session;
  for (const change of settingUp({ ann: [permit("readwrite", "a")], bob: [] })) {
    equal(await manage(change), "ok");
  }
  const lives = (session: SessionId) => store().sessionSecret(session) !== "gone";
  return { cluster, store, outcome, manage, register, lives, ann: idOf(store(), "ann"), bob: idOf(store(), "bob") };
}

test("a user who logs in again and again loses its own oldest tokens", async () => {
  const { cluster, store, manage, ann, bob } = await started();
  const logIn = (user: Caller, digest: string) =>
    manage({ kind: "login", user, passwordRevision: store().auth.userOf(user)?.passwordRevision ?? 0, digest });
  await logIn(bob, "bob");
  for (let i = 0; i < 1000; i++) {
    equal(await logIn(ann, `ann ${i}`), "ok");
  }
  await cluster.run(1000);
  const { tokens, tokenBytes } = cluster.server(2).store.auth;
  ok(tokenBytes <= ROOM && tokenBytes > 0.8 * ROOM, `${tokenBytes} bytes`);
  deepEqual(
    ["bob", "ann 0", "ann 999"].map((digest) => tokens.has(digest)),
    [true, false, true],
  );
});

test("a user who leaves sessions behind loses its own oldest, also after it is deleted", async () => {
  const { cluster, store, manage, register, lives, ann, bob } = await started();
  const sessions = [await register(bob)];
  for (let i = 0; i < 200; i++) {
    sessions.push(await register(ann));
  }
  await cluster.run(1000);
  ok(store().clientSessions.overheadBytes <= ROOM);
  deepEqual(
    [0, 1, 200].map((at) => lives(sessions[at] as SessionId)),
    [true, false, true],
  );
  await manage({ kind: "deleteUser", name: "ann" });
  const later: SessionId[] = [];
  for (let i = 0; i < 30; i++) {
    later.push(await register(bob));
  }
  await cluster.run(1000);
  ok(store().clientSessions.overheadBytes <= ROOM);
  ok(later.every(lives));
});

test("large replies stay while their session is busy, and go with it once it is idle", async () => {
  const { cluster, store, outcome, register, lives, ann } = await started();
  const session = await register(ann);
  for (let seq = 1; seq <= 30; seq++) {
    equal(await outcome(ann, { ...PUT, value: new Uint8Array(10_000), prevKv: true }, { session, seq, firstUnacked: 1 }), "ok");
    await cluster.run(100);
  }
  ok(store().clientSessions.replyBytes > 4 * ROOM);
  await cluster.run(2000);
  deepEqual([lives(session), store().clientSessions.replyBytes, store().clientSessions.overheadBytes], [false, 0, 0]);
});

test("a busy session that acknowledges nothing ends when its replies are too many", async () => {
  const { outcome, register, ann } = await started();
  const session = await register(ann);
  const outcomes = new Set<string>();
  for (let seq = 1; seq <= 1500; seq++) {
    outcomes.add(await outcome(ann, PUT, { session, seq, firstUnacked: 1 }));
  }
  deepEqual([...outcomes], ["ok", "session-expired"]);
});

test("users and roles count as data, and only a change that adds one is refused", async () => {
  const { cluster, store, outcome, manage } = await started();
  let refusal = "ok";
  for (let i = 0; i < 1000 && refusal === "ok"; i++) {
    refusal = await manage(addUser(`user ${i}`));
  }
  match(refusal, /hold at most 112 KiB of data, users and roles\. Delete some of them/);
  ok(store().footprintBytes < dataBytesWithin(MEMORY) + 1000);
  match(await outcome(OPERATOR, PUT), /Users and roles take 11\d(\.\d)? KiB of it\./);
  await cluster.run(1500);
  match(cluster.server(2).status().warnings.join("\n"), /may not grow beyond that\. Users and roles take/);
  const changes: AuthChange[] = [
    addUser("ann"),
    { kind: "grantRole", name: "ann", role: "ann" },
    { kind: "grantPermission", role: "ann", permission: permit("read", "a") },
    { kind: "changePassword", name: "ann", passwordHash: bytes("new") },
    { kind: "deleteUser", name: "user 0" },
    { kind: "deleteUser", name: "user 1" },
    addUser("next"),
  ];
  for (const [at, change] of changes.entries()) {
    equal(await manage(change), at === 0 ? "user-exists" : "ok");
  }
});
