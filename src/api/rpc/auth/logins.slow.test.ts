/** Tokens and certificates on a simulated cluster of three, whose token clocks tick when the test says so. */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { TestCluster } from "../../../../sim/testing/test-cluster.ts";
import { present } from "../../../base/assert.ts";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { type AuthChange, NOBODY, OPERATOR, STRANGER } from "../../../core/kv/auth/model.ts";
import type { Reply } from "../../../core/kv/operations/reply.ts";
import { bytes } from "../../../core/kv/testing/kit.ts";
import { outcomeOf } from "../../../core/kv/testing/users.ts";
import type { Caller } from "../../../grpc/terms/caller.ts";
import type { Metadata } from "../../../grpc/terms/metadata.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { type Secret, secretOf } from "../../../grpc/tls/secret.ts";
import { Jwt } from "../../../main/adapters/jwt.ts";
import { nodePorts } from "../../testing/users-of.ts";
import type { Failure } from "../terms/failure.ts";
import type { Identity } from "../terms/identity.ts";
import { Who } from "../who.ts";
import { isFailure, Logins, type LoginsOptions, PENDING_MAX } from "./logins.ts";
import { spareTokens } from "./spare-tokens.ts";

const PLAIN: Caller = { address: "10.0.0.1:1", isLoopback: false, isEncrypted: false, proof: null };
const certified = (commonName: string): Caller => ({ ...PLAIN, proof: { kind: "certificate", commonName, authority: "" } });
const [INVALID, OLD] = ["etcdserver: invalid auth token", "etcdserver: revision of auth store is old"];
const TTL_MS = 2500;
const added = (name: string): AuthChange => ({ kind: "addUser", name, passwordHash: EMPTY_BYTES, noPassword: false });
const shown = (verdict: Identity | Failure): string => (isFailure(verdict) ? verdict.text : `${verdict.name} by ${verdict.proof}`);

async function started(jwt: LoginsOptions["jwt"] = null, certUsers: "true" | "false" = "true", secrets = (): readonly Secret[] => []) {
  const cluster = await TestCluster.started(3);
  const leader = present(cluster.coordinator(), "there is a coordinator");
  const [one, other] = [(leader + 1) % 3, (leader + 2) % 3];
  const all = cluster.addresses.map((paxosAddress, i) => {
    const config = { certUsers, tokenTtlMs: TTL_MS, paxosAddress, requestTimeoutMs: 5000, maxMemoryBytes: 2 ** 30 };
    return new Logins({ ...nodePorts(), server: cluster.server(i), jwt, secrets, config });
  });
  const at = (i: number): Logins => present(all[i], "the server is there");
  const server = cluster.server(leader);
  const change = async (wanted: AuthChange): Promise<number> => {
    const replies: Reply[] = [];
    const waiter = { deadline: server.nowMicros() + 5e6, done: (reply: Reply) => replies.push(reply), fail: () => {} };
    server.submit({ kind: "auth", change: wanted }, waiter, undefined, OPERATOR);
    await cluster.until(() => replies.length > 0);
    ok(replies[0]?.kind === "auth", JSON.stringify(replies));
    return replies[0].slot;
  };
  const login = async (name: string): Promise<string> => {
    const { id, passwordRevision } = present(server.store.auth.users.get(name), "the user is there");
    const { digest, textAt } = at(leader).drawToken();
    return textAt(await change({ kind: "login", user: id, passwordRevision, digest }));
  };
  const who = async (i: number, token: string, caller = PLAIN): Promise<string> => {
    let verdict: Identity | Failure | undefined;
    void Promise.resolve(at(i).identify([["token", token]], caller)).then((found) => {
      verdict = found;
    });
    while (verdict === undefined) {
      await new Promise(setImmediate);
      await cluster.run(1);
    }
    return shown(verdict);
  };
  const pass = async (ms: number): Promise<void> => {
    for (let left = ms; left > 0; left -= at(0).clock.tickMs) {
      for (const logins of all) {
        logins.clock.tick();
      }
      await cluster.run(at(0).clock.tickMs);
    }
  };
  for (const wanted of [added("root"), added("ada"), { kind: "grantRole", name: "root", role: "root" }, { kind: "enable" }] as const) {
    await change(wanted);
  }
  await cluster.run(300);
  const callAt = (i: number, caller: Caller, metadata: Metadata = []): Who => {
    const guard = { server: cluster.server(i), logins: at(i), audit: { isOn: false, wantsWrites: false, record: () => {} } };
    return new Who({ guard, path: "", access: "writer" }, caller, metadata, at(i).identify(metadata, caller) as Identity);
  };
  return { cluster, leader, one, other, at, change, login, who, pass, callAt };
}

test("a token is read from either header, with or without Bearer, and without a promise", async () => {
  const { leader, at, login } = await started();
  const token = await login("ada");
  const headers = ["token", "authorization"].flatMap((name) => [token, `Bearer ${token}`].map((value) => [name, value] as const));
  for (const header of headers) {
    equal(shown(at(leader).identify([header], PLAIN) as Identity), "ada by token");
  }
});

test("a server that is behind waits for a token's slot, even if users are off in its state", async () => {
  const { cluster, one, change, login, who } = await started();
  await change({ kind: "disable" });
  await cluster.run(300);
  equal(await who(one, "any.thing"), " by none");
  cluster.delay = (_, to) => (to === cluster.addresses[one] ? 200 : 0);
  await change({ kind: "enable" });
  const token = await login("ada");
  equal(cluster.server(one).store.auth.isEnabled, false);
  equal(await who(one, token), "ada by token");
  equal(await who(one, `${"x".repeat(32)}.99999999`), INVALID);
});

test("tokens that wait for their check are bounded, and known ones pass them", async () => {
  const { leader, at, login } = await started();
  const token = await login("ada");
  const show = (text: string) => at(leader).identify([["token", text]], PLAIN);
  const early = Array.from({ length: PENDING_MAX + 1 }, (_, i) => show(`${"x".repeat(32)}.${1e9 + i}`));
  equal(shown(early.at(-1) as Failure), "etcdserver: too many requests");
  equal(shown(show(token) as Identity), "ada by token");
});

test("a new password ends a token that a server has seen; other changes do not", async () => {
  const { leader, change, login, who } = await started();
  const token = await login("ada");
  await change({ kind: "changePassword", name: "root", passwordHash: EMPTY_BYTES });
  equal(await who(leader, token), "ada by token");
  await change({ kind: "changePassword", name: "ada", passwordHash: EMPTY_BYTES });
  equal(await who(leader, token), INVALID);
});

test("a token lives while any server sees it or holds it, and then ends everywhere", async () => {
  const { cluster, leader, one, other, at, login, who, pass } = await started();
  const [idle, used, held] = [await login("ada"), await login("ada"), await login("ada")];
  await who(other, held);
  const release = at(other).hold(at(other).identify([["token", held]], PLAIN) as Identity);
  for (let round = 0; round < 3; round++) {
    equal(await who(one, used), "ada by token");
    await pass(TTL_MS);
  }
  deepEqual([await who(leader, idle), await who(leader, used), await who(leader, held)], [INVALID, "ada by token", "ada by token"]);
  release();
  await pass(TTL_MS * 1.5);
  deepEqual([await who(one, used), await who(other, held)], [INVALID, INVALID]);
  const slot = cluster.server(leader).store.appliedSlot;
  await pass(TTL_MS * 2);
  equal(cluster.server(leader).store.appliedSlot, slot, "a cluster without tokens writes nothing");
});

test("an outage ends no token", async () => {
  const { cluster, one, login, who, pass } = await started();
  const token = await login("ada");
  cluster.lose = () => true;
  await pass(TTL_MS * 3);
  cluster.lose = () => false;
  await pass(TTL_MS);
  equal(await who(one, token), "ada by token");
});

test("a certificate names the user, but not for a page, behind a bad token, or without cert_users", async () => {
  const { one, at, who } = await started();
  equal(await who(one, "", certified("ada")), "ada by certificate");
  equal((at(one).identify([], certified("eve")) as Identity).id, STRANGER);
  equal(await who(one, "", { ...certified("ada"), isPage: true }), " by none");
  equal(await who(one, "bad", certified("ada")), INVALID);
  equal(await (await started(null, "false")).who(0, "", certified("ada")), " by none");
});

test("the secret is root while users are on, and nobody while they are off", async () => {
  const { leader, callAt, change } = await started();
  const callers: readonly Caller[] = [
    { ...PLAIN, proof: { kind: "secret", fingerprint: "f" } },
    { ...PLAIN, token: "f" },
  ];
  const ids = () => callers.map((caller) => callAt(leader, caller).id);
  deepEqual(ids(), [OPERATOR, OPERATOR]);
  await change({ kind: "disable" });
  deepEqual(ids(), [NOBODY, NOBODY]);
});

test("a write that an enable overtakes has the rights of its certificate or secret, and no others", async () => {
  const { cluster, one, change, callAt } = await started();
  await change({ kind: "disable" });
  await cluster.run(300);
  cluster.delay = (_, to) => (to === cluster.addresses[one] ? 200 : 0);
  await change({ kind: "enable" });
  const server = cluster.server(one);
  equal(server.store.auth.isEnabled, false);
  const cases = [
    [callAt(one, certified("root")), "submit", "ok"],
    [callAt(one, { ...PLAIN, proof: { kind: "secret", fingerprint: "f" } }), "submit", "ok"],
    [callAt(one, PLAIN), "cleanUp", "ok"],
    [callAt(one, certified("ada")), "submit", "permission-denied"],
    [callAt(one, certified("eve")), "submit", "user-empty"],
    [callAt(one, { ...certified("root"), isPage: true }), "submit", "user-empty"],
    [callAt(one, certified("root"), [["token", "bad"]]), "submit", "user-empty"],
    [callAt(one, PLAIN), "submit", "user-empty"],
  ] as const;
  const outcomes = cases.map(() => "");
  for (const [i, [who, method]] of cases.entries()) {
    const done = (reply: Reply) => outcomes.splice(i, 1, outcomeOf(reply));
    who[method](server, { kind: "put", key: bytes("a"), value: EMPTY_BYTES }, { deadline: server.nowMicros() + 5e6, done, fail: () => {} });
  }
  await cluster.until(() => !outcomes.includes(""));
  deepEqual(
    outcomes,
    cases.map(([, , outcome]) => outcome),
  );
});

test("a JWT ends with its time, its user's password, its user, and its cluster", async (t) => {
  const jwt = await Jwt.open({ method: "HS256", privateKey: Buffer.from("secret"), publicKey: null });
  const { cluster, leader, at, change, who } = await started(jwt);
  const { clock } = cluster.server(leader);
  const endsAtMs = Math.max(Date.now(), clock.wallMillis()) + 3_600_000;
  const sign = (issuer = at(leader).issuer) =>
    jwt.sign({ name: "ada", revision: cluster.server(leader).store.auth.revision, endsAtMs, issuer });
  const first = await sign();
  await change(added("bob"));
  equal(await who(leader, first), "ada by jwt");
  equal(shown(at(leader).identify([["token", first]], PLAIN) as Identity), "ada by jwt", "it is verified once");
  equal(await who(leader, await sign("1.2")), INVALID);
  await change({ kind: "changePassword", name: "ada", passwordHash: EMPTY_BYTES });
  const second = await sign();
  deepEqual([await who(leader, first), await who(leader, second)], [OLD, "ada by jwt"]);
  const later = t.mock.method(clock, "wallMillis", () => endsAtMs + 1000);
  equal(await who(leader, second), INVALID);
  later.mock.restore();
  await change({ kind: "deleteUser", name: "ada" });
  equal(await who(leader, second), OLD);
  await change(added("ada"));
  equal(await who(leader, second), OLD);
});

test("a spare token ends with its secret, and cannot claim a revision that is yet to come", async () => {
  const [old, next] = [secretOf(Uint8Array.of(1)), secretOf(Uint8Array.of(2))];
  let secrets = [old];
  const spare = spareTokens({ ...nodePorts(), secrets: () => secrets, ttlMs: 4e12 });
  const { cluster, leader, at, who } = await started(spare, "true", () => secrets);
  const { revision } = cluster.server(leader).store.auth;
  const claims = { name: "ada", revision, endsAtMs: 4e12 };
  equal(await who(leader, await spare.sign({ ...claims, revision: revision + 1 })), INVALID);
  const token = await spare.sign(claims);
  const identity = (await at(leader).identify([["token", token]], PLAIN)) as Identity;
  secrets = [next, old];
  deepEqual([await who(leader, token), at(leader).lapseOf(identity)], ["ada by jwt", undefined]);
  secrets = [next];
  deepEqual([await who(leader, token), at(leader).lapseOf(identity)?.text], [INVALID, INVALID]);
});

test("a server that is cut off calls a newer token unavailable, not invalid", async () => {
  const { cluster, one, at, login } = await started();
  cluster.lose = (_, to) => to === cluster.addresses[one];
  const verdict = at(one).identify([["token", await login("ada")]], PLAIN);
  await cluster.run(6000);
  equal(((await verdict) as Failure).status, GRPC_STATUS.UNAVAILABLE);
});

test("a JWT from before a forced recovery is refused", async () => {
  const jwt = await Jwt.open({ method: "HS256", privateKey: Buffer.from("secret"), publicKey: null });
  const { cluster, leader, at } = await started(jwt);
  const before = cluster.server(leader);
  const token = await jwt.sign({ name: "ada", revision: before.store.auth.revision, endsAtMs: 4e12, issuer: at(leader).issuer });
  const server = Object.create(before, { identity: { value: { ...before.identity, lineage: { number: 2, random: 7n } } } });
  const config = { certUsers: "true", tokenTtlMs: TTL_MS, requestTimeoutMs: 5000, maxMemoryBytes: 2 ** 30 } as const;
  const recovered = new Logins({ ...nodePorts(), server, jwt, secrets: () => [], config });
  equal(shown(await at(leader).identify([["token", token]], PLAIN)), "ada by jwt");
  equal(shown(await recovered.identify([["token", token]], PLAIN)), INVALID);
});
