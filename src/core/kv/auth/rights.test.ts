/** What each command needs when it is applied: tables of callers and commands, then sessions and their kept replies. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_MAX } from "../../../base/levels.ts";
import type { KvStore } from "../kv-store.ts";
import { type Compare, leaseId, type Operation, type SessionId } from "../model.ts";
import type { Command } from "../operations/command.ts";
import { bytes, chunksOf, Recorder, restoreFrom } from "../testing/kit.ts";
import { addUser, idOf, manage, outcomeOf, permit, runAs, signedPayload, storeWith } from "../testing/users.ts";
import { type Caller, NOBODY, OPERATOR, SERVER, STRANGER } from "./model.ts";
import { checkRange, stampOf } from "./rights.ts";

const [OK, DENIED] = ["ok", "permission-denied"];
const [OWN, FOREIGN] = [leaseId(1n), leaseId(2n)];
const REGISTER: Command = { kind: "registerSession", nonce: 0n, secret: bytes("12345678") };

const keys = (key: string, end?: string) => ({ key: bytes(key), ...(end === undefined ? {} : { rangeEnd: bytes(end) }) });
const put = (key: string, more = {}) => ({ kind: "put", key: bytes(key), value: bytes("v"), ...more }) as const;
const del = (key: string, end?: string, more = {}) => ({ kind: "deleteRange", ...keys(key, end), ...more }) as const;
const get = (key: string, end?: string) => ({ kind: "range", ...keys(key, end) }) as const;
const exists = (key: string, end?: string): Compare => ({ ...keys(key, end), result: "greater", target: "create", operand: 0n });
const txn = (success: readonly Operation[], failure: readonly Operation[] = [], compares: readonly Compare[] = []) =>
  ({ kind: "txn", compares, success, failure }) as const;

/** Ann may do everything in [a, c), read r and write w. Each lease has one key. */
function prepared(): { store: KvStore; ann: Caller } {
  const store = storeWith({
    ann: [permit("readwrite", "a", "b"), permit("readwrite", "b", "c"), permit("read", "r"), permit("write", "w")],
    bob: [],
  });
  for (const [lease, key] of [
    [OWN, "w"],
    [FOREIGN, "r"],
  ] as const) {
    runAs(store, OPERATOR, { kind: "grantLease", lease, ttlSeconds: 9 });
    runAs(store, OPERATOR, put(key, { lease }));
  }
  return { store, ann: idOf(store, "ann") };
}

const NEEDS: readonly (readonly [string, Command, string])[] = [
  ["a put", put("w"), OK],
  ["a put of a key that is only readable", put("r"), DENIED],
  ["a put just behind a single key", put("w\0"), DENIED],
  ["a put at the end of a range", put("c"), DENIED],
  ["prev_kv with the read right", put("a", { prevKv: true }), OK],
  ["prev_kv without it", put("w", { prevKv: true }), DENIED],
  ["a put whose refusal would reveal that the key is absent", put("x", { value: bytes(""), ignoreValue: true }), DENIED],
  ["a delete of a key that is only readable", del("r"), DENIED],
  ["a delete over adjacent ranges", del("a", "c"), OK],
  ["a delete beyond them, where no key is", del("a", "c\0"), DENIED],
  ["a delete without an end", del("w", "\0"), DENIED],
  ["a delete with prev_kv", del("w", undefined, { prevKv: true }), DENIED],
  ["a transaction within the rights", txn([put("w"), get("r")], [del("a", "b")], [exists("a", "c")]), OK],
  ["a compare of a key that is only writable", txn([put("a")], [], [exists("w")]), DENIED],
  ["a compare of a range", txn([put("a")], [], [exists("r", "s")]), DENIED],
  ["a read of a range", txn([put("a"), { ...get("r"), rangeEnd: bytes("s") }]), DENIED],
  ["the branch that does not run", txn([put("a")], [put("x")]), DENIED],
  ["a nested read", txn([put("a"), txn([txn([], [get("w")])])]), DENIED],
  ["a nested compare", txn([txn([put("a")], [], [exists("x")])]), DENIED],
  ["prev_kv in a transaction", txn([put("w", { prevKv: true })]), DENIED],
  ["a put with a lease whose keys are writable", put("a", { lease: OWN }), OK],
  ["a put with another lease", put("a", { lease: FOREIGN }), DENIED],
  ["that lease in a transaction", txn([], [txn([put("a", { lease: FOREIGN })])]), DENIED],
  ["a grant", { kind: "grantLease", lease: leaseId(3n), ttlSeconds: 9 }, OK],
  ["a revoke of a lease whose keys are writable", { kind: "revokeLease", lease: OWN }, OK],
  ["a revoke of another lease", { kind: "revokeLease", lease: FOREIGN }, DENIED],
  ["a compaction", { kind: "compact", revision: 1 }, DENIED],
  ["a session", REGISTER, OK],
  ["one's own password", { kind: "auth", change: { kind: "changePassword", name: "ann", passwordHash: bytes("h") } }, DENIED],
];

for (const [name, command, outcome] of NEEDS) {
  test(`${name}: ${outcome} for a user, refused for nobody and a deleted user, open to root`, () => {
    const tried = (who: (store: KvStore) => Caller): string => {
      const { store } = prepared();
      const caller = who(store);
      const hash = store.stateHash();
      const result = outcomeOf(runAs(store, caller, command));
      ok(result === OK || store.stateHash() === hash, "a refusal changes nothing");
      return result;
    };
    const deleted = (store: KvStore): Caller => {
      const ann = idOf(store, "ann");
      manage(store, { kind: "deleteUser", name: "ann" });
      manage(store, addUser("ann"));
      manage(store, { kind: "grantRole", name: "ann", role: "root" });
      return ann;
    };
    const whileOff = (store: KvStore): Caller => (manage(store, { kind: "disable" }) === OK ? NOBODY : STRANGER);
    deepEqual([(store: KvStore) => idOf(store, "ann"), () => NOBODY, deleted].map(tried), [outcome, "user-empty", DENIED]);
    const open = tried(whileOff);
    ok(open === OK || open === "key-not-found");
    deepEqual([(store: KvStore) => idOf(store, "root"), () => OPERATOR, () => SERVER].map(tried), [open, open, open]);
  });
}

test("the right to one key does not open the keys from it on", () => {
  const { store, ann } = prepared();
  const reads = [keys("r"), keys("r", "r\0"), keys("r", "\0"), keys("", "\0")].map(
    (range) => checkRange(store.auth, ann, "read", range)?.kind,
  );
  deepEqual(reads, [undefined, undefined, DENIED, DENIED]);
});

test("a name that is no user may take a lease, and no key", () => {
  const { store } = prepared();
  const commands: Command[] = [{ kind: "grantLease", lease: leaseId(3n), ttlSeconds: 9 }, put("a"), { kind: "compact", revision: 1 }];
  deepEqual(
    commands.map((command) => outcomeOf(runAs(store, STRANGER, command))),
    [OK, DENIED, "user-not-found"],
  );
});

test("the servers' own commands need no caller, and only servers end tokens", () => {
  const { store } = prepared();
  const own: Command[] = [
    { kind: "registerSession", nonce: 1n, secret: bytes("") },
    { kind: "setQuota", bytes: 1e9 },
    { kind: "expireSessions", usedBelowSlot: 1 },
    { kind: "endLease", lease: OWN, grantSlot: store.leases.get(OWN)?.grantSlot ?? 0, takeOvers: 0 },
    { kind: "takeOverLeases", office: 1n },
    { kind: "beat", number: 1 },
    { kind: "renewLease", lease: OWN },
  ];
  deepEqual(new Set(own.map((command) => outcomeOf(runAs(store, NOBODY, command)))), new Set([OK]));
  equal(manage(store, { kind: "endTokens", digests: [] }), DENIED);
  equal(manage(store, { kind: "renewTokens", digests: [] }), DENIED);
});

test("a write is refused if the password was changed after its proof was checked", () => {
  const { store, ann } = prepared();
  const passwordStamp = stampOf(store.auth, ann);
  manage(store, { kind: "changePassword", name: "ann", passwordHash: bytes("new") });
  for (const command of [put("a"), del("a")]) {
    equal(outcomeOf(runAs(store, ann, command, { passwordStamp })), "invalid-auth-token");
    equal(outcomeOf(runAs(store, ann, command)), OK);
  }
});

test("the keys of a lease are checked in slices", () => {
  const { store, ann } = prepared();
  for (let i = 0; i < 1000; i++) {
    runAs(store, OPERATOR, put(i === 999 ? "x" : `a${i}`, { lease: OWN }));
  }
  const request = { session: 0, seq: 1, firstUnacked: 0, command: put("a", { lease: OWN }) };
  const recorder = new Recorder();
  store.startBatch(
    store.appliedSlot + 1,
    signedPayload({ caller: ann, passwordStamp: stampOf(store.auth, ann) }, request),
    recorder,
    LEVEL_MAX,
  );
  let slices = 1;
  while (!store.continueBatch(50)) {
    slices++;
  }
  ok(slices >= 10, `${slices} slices`);
  deepEqual(
    recorder.heard.map(({ reply }) => outcomeOf(reply)),
    [DENIED],
  );
});

function register(store: KvStore, caller: Caller): SessionId {
  const reply = runAs(store, caller, REGISTER);
  ok(reply.kind === "registered");
  return reply.session;
}

test("only its owner writes in a session or closes it, also after a snapshot", () => {
  const { store: first, ann } = prepared();
  const session = register(first, ann);
  const store = restoreFrom(chunksOf(first.openReadView()));
  const root = idOf(store, "root");
  equal(outcomeOf(runAs(store, root, put("a"), { session, seq: 1 })), DENIED);
  equal(outcomeOf(runAs(store, root, del("a"), { session, seq: 2 })), DENIED);
  equal(outcomeOf(runAs(store, ann, put("a"), { session, seq: 3 })), OK);
  equal(outcomeOf(runAs(store, root, { kind: "closeSession", session })), DENIED);
  equal(outcomeOf(runAs(store, ann, { kind: "closeSession", session })), OK);
});

test("a session from before users were enabled goes on, and a write that it had applied is not refused", () => {
  const { store, ann } = prepared();
  manage(store, { kind: "disable" });
  const session = register(store, NOBODY);
  const first = runAs(store, NOBODY, put("x"), { session, seq: 1 });
  manage(store, { kind: "enable" });
  deepEqual(runAs(store, NOBODY, put("x"), { session, seq: 1 }), first);
  equal(outcomeOf(runAs(store, NOBODY, put("a"), { session, seq: 2 })), "user-empty");
  equal(outcomeOf(runAs(store, ann, put("a"), { session, seq: 3 })), OK);
});

test("a repeated write gets its first outcome whatever the rights are now, but no pairs without the read right", () => {
  const { store, ann } = prepared();
  const session = register(store, ann);
  const commands = [put("a"), put("a", { prevKv: true }), txn([put("b"), txn([get("r")])]), del("a", "c", { prevKv: true }), put("x")];
  const runAll = () => commands.map((command, seq) => runAs(store, ann, command, { session, seq }));
  const first = runAll();
  deepEqual(runAll(), first);
  manage(store, { kind: "revokeRole", name: "ann", role: "ann" });
  deepEqual(runAll().map(outcomeOf), [OK, "reply-dropped", "reply-dropped", "reply-dropped", DENIED]);
  manage(store, { kind: "grantRole", name: "ann", role: "root" });
  deepEqual(runAll(), first);
});

test("a repeated refusal names a full prefix only to a caller who may still read it", () => {
  const store = storeWith({ ann: [permit("readwrite", "t/", "t0")] });
  const ann = idOf(store, "ann");
  runAs(store, OPERATOR, { kind: "setPrefixQuota", prefix: bytes("t/"), limitBytes: 0 });
  runAs(store, ann, REGISTER);
  const refusal = (error: object) => ({ kind: "error", revision: store.revision, error: { kind: "prefix-full", limit: 0, ...error } });
  deepEqual(runAs(store, ann, put("t/a"), { session: 1 }), refusal({ size: 100, prefix: bytes("t/") }));
  manage(store, { kind: "revokeRole", name: "ann", role: "ann" });
  deepEqual(runAs(store, ann, put("t/a"), { session: 1 }), refusal({ size: 0 }));
});

test("a put on a large lease checks only the keys that are new to its caller, and all again after a change of rights", () => {
  const { store, ann } = prepared();
  const attach = (caller: Caller, key: string): string => outcomeOf(runAs(store, caller, put(key, { lease: OWN })));
  for (let i = 0; i < 2000; i++) {
    equal(attach(ann, `a${i}`), OK);
  }
  ok(store.spentUnits < 100, `${store.spentUnits} units for the last put`);
  manage(store, { kind: "grantPermission", role: "bob", permission: permit("write", "x") });
  deepEqual([attach(ann, "b"), attach(idOf(store, "bob"), "x")], [OK, DENIED]);
  deepEqual([attach(OPERATOR, "x"), attach(OPERATOR, "b1"), attach(OPERATOR, "b1"), attach(ann, "b2")], [OK, OK, OK, DENIED]);
  runAs(store, OPERATOR, del("x"));
  equal(attach(ann, "b2"), OK);
  manage(store, { kind: "revokePermission", role: "ann", key: bytes("w"), rangeEnd: bytes("") });
  equal(attach(ann, "b3"), DENIED);
});
