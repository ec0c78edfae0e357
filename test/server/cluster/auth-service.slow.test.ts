/** The Auth service of an embedded server, by JSON: etcd's answers and errors, and what the audit log says of them. */
import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { KV, Lease } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { Passwords } from "../../../src/api/rpc/auth/passwords.ts";
import { connect } from "../../../src/client/index.ts";
import { GRPC_STATUS } from "../../../src/grpc/terms/status.ts";
import { NodeClock } from "../../../src/main/adapters/node-clock.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { until } from "../../support/wait.ts";
import { under } from "../rights/people.ts";
import { Visitor } from "../rights/visitor.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-auth-"));
after(() => rmSync(folder, { recursive: true }));
const QUICK = { inMemory: true, bcryptCost: 4 };
const base64 = (text: string): string => Buffer.from(text).toString("base64");
/** What etcd 3.5 has stored for the password `from-etcd`. */
const ETCD_HASH = "$2a$04$2hFVZ1ITwe4qjO1EcKbrae2hPPQM1okUu7NgddVHHdCvPRMdpCKbO";

/** The answer without its header, or the code and text of the error. */
function askerOf(endpoint: string) {
  return async (path: string, request: object = {}, authorization = "") => {
    const response = await fetch(`http://${endpoint}/v3/auth/${path}`, {
      method: "POST",
      body: JSON.stringify(request),
      headers: { authorization },
    });
    const { header, code, message, ...rest } = JSON.parse(await response.text());
    return header === undefined ? `${code} ${message.replace("etcdserver: ", "")}` : rest;
  };
}

const linesOf = (path: string) =>
  readFileSync(path, "utf8")
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));

test("the Auth service", async (t) => {
  const auditLog = join(folder, "audit.log");
  const server = await startServer({ ...QUICK, auditLog, name: "one" });
  t.after(() => server.stop());
  const ask = askerOf(server.endpoint);
  const login = async (name: string, password: string): Promise<string> => (await ask("authenticate", { name, password })).token;
  const expect = async (token: string, steps: ReadonlyArray<readonly [string, object, unknown]>): Promise<void> => {
    for (const [path, request, answer] of steps) {
      deepEqual(await ask(path, request, token), answer, `${path} ${JSON.stringify(request)}`);
    }
  };
  const range = { key: base64("a"), range_end: base64("b") };
  const FAILED = "3 authentication failed, invalid user ID or password";

  await t.test("while users are off, anybody prepares them, and tokens are ignored", () =>
    expect("no token", [
      ["status", {}, { authRevision: "1" }],
      ["authenticate", { name: "root" }, "9 authentication is not enabled"],
      ["disable", {}, {}],
      ["enable", {}, "9 root user does not exist"],
      ["user/add", {}, "3 user name is empty"],
      ["user/add", { name: "root", password: "root-pw" }, {}],
      ["user/add", { name: "root" }, "9 user name already exists"],
      ["enable", {}, "9 root user does not have root role"],
      ["user/grant", { user: "root", role: "root" }, {}],
      ["role/get", { role: "root" }, "9 role name not found"],
      ["role/add", { name: "root" }, {}],
      ["role/get", { role: "root" }, { perm: [{ permType: "READWRITE", range_end: "AA==" }] }],
      ["role/add", {}, "3 role name is empty"],
      ["role/add", { name: "app" }, {}],
      ["role/grant", { name: "app" }, "3 permission not given"],
      ["role/grant", { name: "app", perm: { permType: 7, ...range } }, "3 invalid auth management"],
      ["role/grant", { name: "app", perm: { permType: "WRITE", ...range } }, {}],
      ["role/revoke", { role: "app", key: range.key }, "9 permission is not granted to the role"],
      ["user/add", { name: "ada", password: "ada-pw" }, {}],
      ["user/add", { name: "cert", options: { no_password: true } }, {}],
      ["user/add", { name: "long", password: "é".repeat(37) }, "2 bcrypt: password length exceeds 72 bytes"],
      ["user/grant", { user: "ada", role: "app" }, {}],
      ["user/revoke", { name: "cert", role: "app" }, "9 role is not granted to the user"],
      ["user/list", {}, { users: ["ada", "cert", "root"] }],
      ["role/list", {}, { roles: ["app", "root"] }],
      ["enable", {}, {}],
    ]),
  );

  await t.test("without a token there is only the status and the login", () =>
    expect("", [
      ["status", {}, { enabled: true, authRevision: "9" }],
      ["user/list", {}, "3 user name is empty"],
      ["user/get", { name: "" }, "3 user name is empty"],
      ["disable", {}, "3 user name is empty"],
      ["authenticate", { name: "ada", password: "wrong-pw" }, FAILED],
      ["authenticate", { name: "n".repeat(32_768), password: "p".repeat(32_768) }, FAILED],
      ["authenticate", { name: "nobody", password: "wrong-pw" }, FAILED],
      ["authenticate", { name: "cert" }, "2 auth: authentication failed, password was given for no password user"],
    ]),
  );

  const [root, ada] = [await login("root", "root-pw"), await login("ada", "ada-pw")];
  await t.test("a user sees itself and its roles, and changes nothing", () =>
    expect(ada, [
      ["user/get", { name: "ada" }, { roles: ["app"] }],
      ["role/get", { role: "app" }, { perm: [{ permType: "WRITE", ...range }] }],
      ["user/get", { name: "nobody" }, "7 permission denied"],
      ["role/get", { role: "root" }, "7 permission denied"],
      ["role/list", {}, "7 permission denied"],
      ["user/changepw", { name: "ada", password: "mine" }, "7 permission denied"],
    ]),
  );

  await t.test("the npm client needs no rights but those to its own keys", async () => {
    await ask("role/grant", { name: "app", perm: { permType: "READWRITE", ...range } }, root);
    await using store = connect(server.endpoint, { login: { user: "ada", password: "ada-pw" } });
    await (await store.lock("a-lock")).release();
    await store.put("apple", "red");
    equal(await store.revision(), 4);
  });

  await t.test("a hash of etcd becomes a password, and ends the tokens of the old one", async () => {
    match(await ask("user/changepw", { name: "ada", hashedPassword: ETCD_HASH }, root), /^2 hashedPassword must be the base64/);
    await expect(root, [
      ["user/changepw", { name: "ada", hashedPassword: base64(ETCD_HASH) }, {}],
      ["user/add", { name: "bob", hashedPassword: base64(ETCD_HASH) }, {}],
      ["authenticate", { name: "ada", password: "ada-pw" }, FAILED],
    ]);
    equal(await ask("user/get", { name: "ada" }, ada), "16 invalid auth token");
    ok((await login("ada", "from-etcd")) && (await login("bob", "from-etcd")));
    await expect(root, [
      ["user/changepw", { name: "bob" }, {}],
      ["authenticate", { name: "bob" }, FAILED],
    ]);
  });

  await t.test("the audit log says who did what, holds no secret, and can be rotated", async () => {
    await until("the last login in the audit log", () => (linesOf(auditLog).at(-1).user === "bob" ? true : null));
    renameSync(auditLog, `${auditLog}.1`);
    await ask("role/revoke", { role: "app", ...range }, root);
    await ask("authenticate", { name: "eve", password: "wrong-pw" });
    await server.stop();
    const change = { server: "one", user: "root", call: "/etcdserverpb.Auth/RoleRevokePermission", role: "app", key: "a", range_end: "b" };
    const lines = linesOf(auditLog).slice(-3);
    deepEqual(
      lines.map(({ time, address, slot, ...rest }) => rest),
      [
        { ...change, result: "applied" },
        { ...change, proof: "token", result: "ok" },
        {
          server: "one",
          user: "eve",
          proof: "password",
          call: "/etcdserverpb.Auth/Authenticate",
          result: `etcdserver: ${FAILED.slice(2)}`,
        },
      ],
    );
    equal(lines[0].slot, lines[1].slot);
    match(lines[1].address, /^127\.0\.0\.1:\d+$/);
    equal(statSync(auditLog).mode & 0o777, 0o600);
    const older = readFileSync(`${auditLog}.1`, "utf8");
    deepEqual(
      ["-pw", "$04$", base64(ETCD_HASH), root, ada].filter((secret) => older.includes(secret)),
      [],
    );
  });
});

test("with JWTs, the npm client logs in again when its token is refused", async (t) => {
  const jwtKey = join(folder, "jwt.pem");
  writeFileSync(jwtKey, generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "sec1", format: "pem" }));
  const server = await startServer({ ...QUICK, rootPassword: "first", jwtMethod: "ES256", jwtKey });
  let password = "first";
  const store = connect(server.endpoint, { login: { user: "root", password: () => password } });
  t.after(() => store.close().then(server.stop));
  const ask = askerOf(server.endpoint);
  const { token } = await ask("authenticate", { name: "root", password });
  equal(JSON.parse(Buffer.from(token.split(".")[1], "base64url").toString()).username, "root");
  await store.put("k", "1");
  const changes = store.watch("k")[Symbol.asyncIterator]();
  const first = changes.next();
  await store.put("k", "2");
  equal((await first).value.value, "2");
  password = "second";
  deepEqual(await ask("user/changepw", { name: "root", password }, token), {});
  equal(await ask("user/list", {}, token), "3 revision of auth store is old");
  await store.put("k", "3");
  equal((await changes.next()).value.value, "3");
  await changes.return?.();
});

/** A server with JWTs, at which root has logged in. */
async function withJwts(t: TestContext) {
  const jwtKey = join(folder, "shared-key");
  writeFileSync(jwtKey, "a secret of thirty-two letters..");
  const server = await startServer({ ...QUICK, rootPassword: "first", jwtMethod: "HS256", jwtKey });
  t.after(() => server.stop());
  const ask = askerOf(server.endpoint);
  const { token } = await ask("authenticate", { name: "root", password: "first" });
  /** Gives root a new password while the next call of `step` waits. */
  const overtake = (step: "check" | "hash"): void => {
    const { mock } = t.mock.method(Passwords.prototype, step, async function (this: Passwords, ...given: unknown[]) {
      mock.restore();
      await ask("user/changepw", { name: "root", password: "second" }, token);
      return Reflect.apply(this[step], this, given);
    });
  };
  return { endpoint: server.endpoint, ask, token, overtake };
}

test("a JWT expires `token_ttl_ms` after its login", async (t) => {
  const { ask } = await withJwts(t);
  const loginMs = Date.parse("2027-01-09T10:20:30Z");
  t.mock.method(NodeClock.prototype, "wallMillis", () => loginMs);
  const { token } = await ask("authenticate", { name: "root", password: "first" });
  equal(JSON.parse(Buffer.from(token.split(".")[1], "base64url").toString()).exp, loginMs / 1000 + 5 * 60);
});

test("a login gets no JWT if the password is changed while it is checked", async (t) => {
  const { ask, overtake } = await withJwts(t);
  overtake("check");
  equal(await ask("authenticate", { name: "root", password: "first" }), "3 authentication failed, invalid user ID or password");
});

test("no user is added if root's token ends while the new password is hashed", async (t) => {
  const { ask, token, overtake } = await withJwts(t);
  overtake("hash");
  equal(await ask("user/add", { name: "eve", password: "eve" }, token), "3 revision of auth store is old");
});

test("a stream that was opened in time starts no read and no renewal after its JWT has expired", async (t) => {
  const { endpoint, token } = await withJwts(t);
  const root = new Visitor(endpoint, { token });
  t.after(() => root.close());
  const read = root.open("gRPC", KV.method.rangeStream, undefined, "");
  const renewal = root.open("gRPC", Lease.method.leaseKeepAlive, undefined, "");
  const { ID } = await root.call(Lease.method.leaseGrant, { TTL: 600n }); // by its answer, both streams have passed the gate
  t.mock.method(NodeClock.prototype, "wallMillis", () => Date.now() + 86_400_000);
  read.send(under("a"));
  renewal.send({ ID });
  for (const { heard } of [read, renewal]) {
    deepEqual(await until("an answer", () => heard[0] ?? null), { code: GRPC_STATUS.UNAVAILABLE, text: "etcdserver: invalid auth token" });
  }
});

test("a server that has only the public key for JWTs refuses logins", async (t) => {
  const jwtPublicKey = join(folder, "public.pem");
  writeFileSync(jwtPublicKey, generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({ type: "spki", format: "pem" }));
  const server = await startServer({ ...QUICK, rootPassword: "first", jwtMethod: "ES256", jwtPublicKey });
  t.after(() => server.stop());
  match(await askerOf(server.endpoint)("authenticate", { name: "root", password: "first" }), /^2 .*verify-only key$/);
});

test("a file that cannot be used stops the start, and the error does not quote it", async () => {
  const file = join(folder, "two-lines");
  writeFileSync(file, "secret\nsecret\n");
  const refusals = [
    [{ rootPasswordFile: file }, /^the root password in \S+ must be one line/],
    [{ rootPasswordFile: join(folder, "missing") }, /^root_password_file cannot be used: ENOENT/],
    [{ rootPassword: "secret".repeat(13) }, /^the root password must be .* 1 to 72 bytes$/],
    [{ jwtMethod: "RS256", jwtKey: file }, /two-lines cannot be used/],
    [{ auditLog: join(folder, "missing", "audit.log") }, /^audit_log cannot be used: ENOENT/],
  ] as const;
  for (const [options, text] of refusals) {
    await rejects(startServer({ ...QUICK, ...options }), ({ message }: Error) => text.test(message) && !message.includes("secret"));
  }
});

test("a root password does not turn users on in a cluster that exists, and the log says so", async (t) => {
  const dataDir = join(folder, "existing");
  await startServer({ dataDir }).then(async (first) => {
    await askerOf(first.endpoint)("role/add", { name: "app" });
    await first.stop();
  });
  const codes: string[] = [];
  const server = await startServer({ dataDir, rootPassword: "late", onLog: ({ code }) => codes.push(code) });
  t.after(() => server.stop());
  deepEqual(await askerOf(server.endpoint)("status"), { authRevision: "2" });
  ok(codes.includes("users-off"));
});
