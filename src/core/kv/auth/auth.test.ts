/** The changes of users as tables of etcd's outcomes; tokens; and what snapshots, listings and old levels make of them. */
import { deepEqual, equal, notEqual, throws } from "node:assert/strict";
import { test } from "node:test";
import { MalformedBytes } from "../../../base/bytes.ts";
import { LEVEL_MIN } from "../../../base/levels.ts";
import { SLOW } from "../../../base/testing/run-settings.ts";
import type { KvStore } from "../kv-store.ts";
import type { Command } from "../operations/command.ts";
import { Store } from "../store.ts";
import { bytes, chunksOf, DEAF, restoreFrom } from "../testing/kit.ts";
import { addUser, idOf, manage, outcomeOf, permit, runAs, signedPayload, storeWith } from "../testing/users.ts";
import { AuthTable } from "./auth-table.ts";
import { listingProblem, listUsers, onlyRoot } from "./listing.ts";
import { AUTH_BYTES_MAX, type AuthChange, FIRST_USER, NOBODY, OPERATOR, SERVER, TOKENS_A_USER_MAX } from "./model.ts";

const grant = (role: string, ...permission: Parameters<typeof permit>): AuthChange => ({
  kind: "grantPermission",
  role,
  permission: permit(...permission),
});
const revoke = (role: string, key: string, end = ""): AuthChange => ({
  kind: "revokePermission",
  role,
  key: bytes(key),
  rangeEnd: bytes(end),
});

function login(store: KvStore, name: string, digest: string, passwordRevision = store.auth.users.get(name)?.passwordRevision ?? 0): string {
  return outcomeOf(runAs(store, NOBODY, { kind: "auth", change: { kind: "login", user: idOf(store, name), passwordRevision, digest } }));
}

test("each change has etcd's outcome and auth revision, and a refusal changes nothing", () => {
  const store = Store.empty();
  const steps: readonly (readonly [AuthChange, string, number])[] = [
    [{ kind: "disable" }, "ok", 1],
    [{ kind: "enable" }, "root-user-missing", 1],
    [addUser(""), "user-empty", 1],
    [addUser("root"), "ok", 2],
    [addUser("root"), "user-exists", 2],
    [{ kind: "enable" }, "root-role-missing", 2],
    [{ kind: "grantRole", name: "ann", role: "root" }, "user-not-found", 2],
    [{ kind: "grantRole", name: "root", role: "r" }, "role-not-found", 2],
    [{ kind: "grantRole", name: "root", role: "root" }, "ok", 3],
    [{ kind: "grantRole", name: "root", role: "root" }, "ok", 3],
    [{ kind: "enable" }, "ok", 3],
    [{ kind: "enable" }, "ok", 3],
    [{ kind: "deleteUser", name: "root" }, "invalid-auth-management", 3],
    [{ kind: "deleteRole", role: "root" }, "invalid-auth-management", 3],
    [{ kind: "revokeRole", name: "root", role: "root" }, "invalid-auth-management", 3],
    [{ kind: "addRole", role: "" }, "role-empty", 3],
    [{ kind: "addRole", role: "r" }, "ok", 4],
    [{ kind: "addRole", role: "r" }, "role-exists", 4],
    [grant("r", "read", ""), "invalid-auth-management", 4],
    [grant("r", "read", "b", "a"), "invalid-auth-management", 4],
    [grant("r", "read", "a", "a"), "invalid-auth-management", 4],
    [grant("s", "read", "a"), "role-not-found", 4],
    [grant("r", "read", "a", "b"), "ok", 5],
    [revoke("r", "a"), "permission-not-granted", 5],
    [revoke("s", "a"), "role-not-found", 5],
    [revoke("r", "a", "b"), "ok", 6],
    [{ kind: "revokeRole", name: "root", role: "r" }, "role-not-granted", 6],
    [{ kind: "changePassword", name: "ann", passwordHash: bytes("h") }, "user-not-found", 6],
    [{ kind: "deleteUser", name: "ann" }, "user-not-found", 6],
    [{ kind: "deleteRole", role: "s" }, "role-not-found", 6],
    [{ kind: "disable" }, "ok", 7],
    [{ kind: "deleteUser", name: "root" }, "ok", 8],
  ];
  for (const [change, outcome, revision] of steps) {
    const hash = store.stateHash();
    deepEqual([change, manage(store, change), store.auth.revision], [change, outcome, revision]);
    equal(outcome === "ok" || store.stateHash() === hash, true);
  }
  equal(store.revision, 1);
});

test("a range that is granted again gets the new type, lists are sorted, and a deleted role leaves its users", () => {
  const store = storeWith({ "😀": [], ｚ: [], ann: [permit("read", "b"), permit("read", "a"), permit("read", "a", "c")] });
  manage(store, grant("ann", "write", "a", "c"));
  deepEqual(store.auth.roles.get("ann")?.permissions, [permit("read", "a"), permit("write", "a", "c"), permit("read", "b")]);
  manage(store, { kind: "deleteRole", role: "ann" });
  const users = listUsers(store.auth).users.map(({ name, roles }) => `${name}: ${roles}`);
  deepEqual(users, ["ann: ", "root: root", "ｚ: ｚ", "😀: 😀"]);
});

test("a login fails if the password is no longer the one that was checked", () => {
  const store = storeWith({ ann: [] });
  const checked = store.auth.users.get("ann")?.passwordRevision;
  manage(store, grant("ann", "read", "a"));
  equal(login(store, "ann", "first", checked), "ok");
  manage(store, { kind: "changePassword", name: "ann", passwordHash: bytes("new") });
  equal(login(store, "ann", "second", checked), "auth-failed");
  manage(store, { kind: "disable" });
  equal(login(store, "ann", "third"), "auth-not-enabled");
});

test("from level 11 on, disabling raises the password revisions, to which JWTs are bound", () => {
  const hasRisen = [10, 11].map((level) => {
    const store = storeWith({ ann: [] });
    const { revision } = store.auth;
    const command: Command = { kind: "auth", change: { kind: "disable" } };
    const payload = signedPayload({ caller: OPERATOR, passwordStamp: 0 }, { session: 0, seq: 1, firstUnacked: 0, command });
    store.applyBatch(store.appliedSlot + 1, payload, DEAF, level);
    return [...store.auth.users.values()].map(({ passwordRevision }) => passwordRevision > revision);
  });
  deepEqual(hasRisen.flat(), [false, false, true, true]);
});

test("a new password, deleting the user, disabling and a restore end tokens; other changes do not", () => {
  const auth = (change: AuthChange): Command => ({ kind: "auth", change });
  const cases: readonly (readonly [Command, readonly string[]])[] = [
    [auth({ kind: "changePassword", name: "ann", passwordHash: bytes("new") }), ["b"]],
    [auth({ kind: "deleteUser", name: "bob" }), ["a"]],
    [auth({ kind: "endTokens", digests: ["a", "x"] }), ["b"]],
    [auth({ kind: "renewTokens", digests: ["a", "x"] }), ["b", "a"]],
    [auth({ kind: "disable" }), []],
    [{ kind: "skipRevisions", by: 5 }, []],
    [auth({ kind: "deleteRole", role: "ann" }), ["a", "b"]],
  ];
  for (const [command, left] of cases) {
    const store = storeWith({ ann: [], bob: [] });
    login(store, "ann", "a");
    login(store, "bob", "b");
    equal(outcomeOf(runAs(store, SERVER, command)), "ok");
    deepEqual([...store.auth.tokens.keys()], left);
  }
});

test("a user with too many tokens loses its oldest, and nobody else loses one", () => {
  const table = new AuthTable();
  table.login({ digest: "other", user: OPERATOR, slot: 1 });
  for (let i = 0; i <= TOKENS_A_USER_MAX; i++) {
    table.login({ digest: `${i}`, user: FIRST_USER, slot: 2 });
  }
  deepEqual(
    [table.tokens.size, ...["other", "0", "1"].map((digest) => table.tokens.has(digest))],
    [TOKENS_A_USER_MAX + 1, true, false, true],
  );
});

test("users and roles are bounded, and a record larger than a chunk goes through a snapshot", SLOW, () => {
  const store = storeWith({ ann: [] });
  const long = "n".repeat(AUTH_BYTES_MAX / 4);
  const outcomes = ["1", "2", "3", "4", "5"].map((end) => manage(store, { kind: "addRole", role: long + end }));
  deepEqual(outcomes, ["ok", "ok", "ok", "ok", "too-many-users"]);
  equal(manage(store, grant("ann", "read", "a")), "too-many-users");
  equal(manage(store, addUser("bob")), "too-many-users");
  equal(manage(store, { kind: "changePassword", name: "ann", passwordHash: new Uint8Array(100) }), "too-many-users");
  equal(manage(store, { kind: "changePassword", name: "ann", passwordHash: bytes("new") }), "ok");
  equal(restoreFrom(chunksOf(store.openReadView())).auth.roles.size, 6);
  equal(manage(store, { kind: "deleteRole", role: `${long}1` }), "ok");
  equal(manage(store, grant("ann", "read", "a")), "ok");
});

test("a snapshot shows the users of the moment at which it was opened", () => {
  const store = storeWith({ ann: [permit("read", "a")] });
  login(store, "ann", "a");
  const [listing, view] = [listUsers(store.auth), store.openReadView()];
  manage(store, { kind: "deleteUser", name: "ann" });
  manage(store, { kind: "disable" });
  const { auth } = restoreFrom(chunksOf(view, 1), 1);
  deepEqual([listUsers(auth), [...auth.tokens.keys()]], [listing, ["a"]]);
});

test("a listing loads into another store, and an inconsistent one is named", () => {
  const listing = listUsers(storeWith({ ann: [permit("write", "a")] }).auth);
  const store = Store.empty();
  store.loadUsers(listing);
  deepEqual(listUsers(restoreFrom(chunksOf(store.openReadView())).auth), listing);
  const put = (key: string): string => outcomeOf(runAs(store, idOf(store, "ann"), { kind: "put", key: bytes(key), value: bytes("") }));
  deepEqual([put("a"), put("b")], ["ok", "permission-denied"]);
  notEqual(listingProblem({ ...listing, users: [] }), undefined);
  notEqual(listingProblem({ ...listing, roles: [...listing.roles, ...listing.roles] }), undefined);
  deepEqual(onlyRoot(bytes("hash of root")), listUsers(storeWith({}).auth));
});

test("level 9 reads neither a change of users nor a signature", () => {
  const change: Command = { kind: "auth", change: addUser("ann") };
  for (const [caller, command] of [
    [NOBODY, change],
    [OPERATOR, { kind: "put", key: bytes("a"), value: bytes("") }],
  ] as const) {
    const payload = signedPayload({ caller, passwordStamp: 0 }, { session: 0, seq: 1, firstUnacked: 0, command });
    throws(() => Store.empty().applyBatch(1, payload, DEAF, LEVEL_MIN), MalformedBytes);
  }
});
