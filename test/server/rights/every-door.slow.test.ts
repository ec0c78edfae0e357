/**
 * With users on: every declared call, by every kind of caller, over every transport. The calls come from the server's own table, and the
 * expected rights from the list below, so a new call fails here until somebody has decided who may make it.
 */
import { deepEqual, equal, ok } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { Auth, KV, Lease, Maintenance } from "../../../src/api/gen/etcd/rpc_pb.ts";
import type { Rpc } from "../../../src/api/rpc/rpc.ts";
import { declaredCalls } from "../../../src/api/testing/table.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { makeToken, TOKEN_MS } from "../../../src/main/http/token.ts";
import { askHttp } from "../../support/http-ask.ts";
import { freePorts, ROOT, SECRET } from "../../support/processes.ts";
import { addUser, bytes, tokenOf, under } from "./people.ts";
import { type Fields, type First, Visitor } from "./visitor.ts";

/** Each includes those before it. */
const RANKS = ["nobody", "user", "read", "write", "root", "secret"] as const;
type Rank = (typeof RANKS)[number];

const file = (name: string): string => join(ROOT, "src/grpc/testdata", `${name}.pem`);
const pem = (name: string): string => readFileSync(file(name), "utf8");
const secret = secretOf(Buffer.from(SECRET, "hex"));
const folder = mkdtempSync(join(tmpdir(), "synod-test-"));
const secretFile = join(folder, "secret");
writeFileSync(secretFile, SECRET, { mode: 0o600 });
const plain = `127.0.0.1:${(await freePorts(1))[0]}`;
const TRUSTED_ORIGIN = "https://app.example.org";
const server = await startServer({
  inMemory: true,
  secretFile,
  bcryptCost: 4,
  cert: file("server"),
  key: file("server-key"),
  clientCa: file("ca"),
  plainListen: [plain],
  allowedOrigins: [TRUSTED_ORIGIN],
});
const { endpoint } = server;
const certified = (name: string) => ({ kind: "certificate", ca: pem("ca"), own: { cert: pem(name), key: pem(`${name}-key`) } }) as const;

const nobody = new Visitor(plain);
const operator = new Visitor(endpoint, { security: { kind: "secret", secrets: [secret] } });
for (const [name, grants] of Object.entries({
  root: {},
  spare: {},
  idle: {},
  reader: { "k/": "READ" },
  writer: { "k/": "READWRITE" },
  client: { "k/": "READ" },
} as const)) {
  await addUser(nobody, name, grants);
}
await nobody.call(Auth.method.authEnable, {});
const as = async (name: string, more = {}, at = plain): Promise<Visitor> =>
  new Visitor(at, { token: await tokenOf(nobody, name), ...more });
const consoleToken = makeToken(secret, (await operator.call(Admin.method.status, {})).clusterId, Date.now() + TOKEN_MS);
const page = { security: certified("client"), origin: `https://${endpoint}` };

const NO_NAME = "etcdserver: user name is empty";
const INVALID = "etcdserver: invalid auth token";
const DENIED = "etcdserver: permission denied";
const NO_USER = "etcdserver: user name not found";
const CODES: Readonly<Record<string, number>> = { [NO_NAME]: 3, [INVALID]: 16, [DENIED]: 7, [NO_USER]: 9 };
const NEEDS_SECRET = /needs the secret|page may only read/;

const STRANGER = "a certificate that names no user";
const CALLERS: Readonly<Record<string, readonly [Visitor, Rank, refusal: string]>> = {
  "no proof": [nobody, "nobody", NO_NAME],
  "a wrong token": [new Visitor(plain, { token: "wrong.1" }), "nobody", INVALID],
  "a wrong token beside a good certificate": [
    new Visitor(endpoint, { token: "wrong.1", security: certified("client") }),
    "nobody",
    INVALID,
  ],
  "a page with only a certificate": [new Visitor(endpoint, page), "nobody", NO_NAME],
  [STRANGER]: [new Visitor(endpoint, { security: certified("server") }), "nobody", DENIED],
  "a user without rights": [await as("idle"), "user", DENIED],
  "a reader": [await as("reader"), "read", DENIED],
  "a reader by certificate": [new Visitor(endpoint, { security: certified("client") }), "read", DENIED],
  "a writer": [await as("writer"), "write", DENIED],
  "a writer's page": [await as("writer", page, endpoint), "write", DENIED],
  root: [await as("root"), "root", DENIED],
  "the secret": [operator, "secret", ""],
  "the console's token": [new Visitor(endpoint, { ...page, token: consoleToken }), "secret", ""],
};

after(async () => {
  for (const [visitor] of Object.values(CALLERS)) {
    visitor.close();
  }
  await server.stop();
  rmSync(folder, { recursive: true });
});

const key = bytes("k/key");
let locks = 0;
const newLock = () => ({ name: bytes(`k/lock-${locks++}`) });
async function newLease(): Promise<{ ID: bigint }> {
  const { ID } = await operator.call(Lease.method.leaseGrant, { TTL: 600n });
  await operator.call(KV.method.put, { key: bytes(`k/leased/${ID}`), lease: ID });
  return { ID };
}
const lease = await newLease();
const leader = { key: bytes("k/election/1"), rev: 1n };
await operator.call(KV.method.put, leader);

type Row = readonly [needs: Rank, request?: Fields | (() => Fields | Promise<Fields>)];
const rows = (service: string, methods: Readonly<Record<string, Row>>) =>
  Object.entries(methods).map(([name, row]) => [`/${service}/${name}`, row] as const);
const all = (needs: Rank, names: string): Record<string, Row> => Object.fromEntries(names.split(" ").map((name) => [name, [needs]]));

/** The requests change nothing that another row relies on; many are refused for other reasons once they have passed. */
const NEEDS: ReadonlyMap<string, Row> = new Map([
  ...rows("etcdserverpb.KV", {
    Range: ["read", { key }],
    RangeStream: ["read", under("k/key")],
    Put: ["write", { key }],
    DeleteRange: ["write", { key }],
    Txn: ["write", { failure: [{ request: { case: "requestPut", value: { key } } }] }],
    Compact: ["root"],
  }),
  ...rows("etcdserverpb.Watch", { Watch: ["read", { requestUnion: { case: "createRequest", value: under("k/") } }] }),
  ...rows("etcdserverpb.Lease", {
    LeaseGrant: ["user", { TTL: 600n }],
    LeaseRevoke: ["write", newLease],
    LeaseKeepAlive: ["write", lease],
    LeaseTimeToLive: ["read", { ...lease, keys: true }],
    LeaseLeases: ["read"],
  }),
  ...rows("etcdserverpb.Cluster", { MemberList: ["user"], ...all("root", "MemberAdd MemberRemove MemberUpdate MemberPromote") }),
  ...rows("etcdserverpb.Maintenance", {
    Status: ["user"],
    Alarm: ["root", { action: 2 }],
    ...all("root", "Defragment Hash HashKV Snapshot MoveLeader"),
  }),
  ...rows("etcdserverpb.Auth", {
    AuthStatus: ["nobody"],
    Authenticate: ["nobody", { name: "spare", password: "spare" }],
    ...all("root", "AuthEnable AuthDisable UserList RoleList RoleAdd RoleDelete RoleGrantPermission RoleRevokePermission"),
    UserAdd: ["root", { name: "spare", password: "spare" }],
    UserGet: ["root", { name: "spare" }],
    UserDelete: ["root", { name: "root" }],
    UserChangePassword: ["root", { name: "spare", password: "spare" }],
    UserGrantRole: ["root", { user: "spare", role: "spare" }],
    UserRevokeRole: ["root", { name: "spare", role: "idle" }],
    RoleGet: ["root", { role: "spare" }],
  }),
  ...rows("v3lockpb.Lock", { Lock: ["write", newLock], Unlock: ["write", { key }] }),
  ...rows("v3electionpb.Election", {
    Campaign: ["write", newLock],
    Proclaim: ["write", { leader }],
    Resign: ["write", { leader }],
    Leader: ["read", { name: bytes("k/election") }],
    Observe: ["read", { name: bytes("k/election") }],
  }),
  ...rows("keyvaluestore.KeyValueStore", {
    GetValue: ["read", { key: "k/key" }],
    PutPair: ["write", { key: "k/key" }],
    DeletePair: ["write", { key: "k/key" }],
    CompareAndSet: ["write", { key: "k/key" }],
    ...all("user", "RegisterSession CloseSession"),
  }),
  ...rows("synod.Admin", { Status: ["user"], Logout: ["nobody"], CheckToken: ["secret"], ...all("root", "ChangeMembers Handover Backup") }),
  ...rows("synod.Recording", all("user", "Observe Trace Happenings")),
  ...rows("synod.Keyspace", { History: ["read", { key }], ...all("user", "ListPrefix Usage FindKeys") }),
  ...rows("synod.Quotas", { Set: ["root", { prefix: key, limitBytes: 2n ** 30n }], Remove: ["root", { prefix: key }], List: ["user"] }),
  ...rows("synod.Clients", all("root", "List FindLeases Traffic")),
  ...rows("synod.Trial", all("secret", "Progress Fault History")),
  ...rows("grpc.health.v1.Health", all("nobody", "Check Watch")),
  ...["v1", "v1alpha"].flatMap((version) => rows(`grpc.reflection.${version}.ServerReflection`, all("nobody", "ServerReflectionInfo"))),
]);

/** The ways in which `visitor` can make the call. Only gRPC has the secret, and only HTTP has pages. */
function waysOf({ method, path, routes, kind }: Rpc, visitor: Visitor): (readonly [string, (request: Fields) => Promise<First>])[] {
  const { security, origin } = visitor.credentials;
  const byHttp = security?.kind === "secret" ? [] : routes;
  return [
    ...(origin === undefined ? [["gRPC", (request: Fields) => visitor.grpc(method, request, path)] as const] : []),
    ...byHttp.map((route) => [route, (request: Fields) => visitor.json(method, request, route)] as const),
    ...(kind === "streaming" ? byHttp : []).map(
      (route) => [`WebSocket ${route}`, (request: Fields) => visitor.webSocket(method, request, route)] as const,
    ),
  ];
}

/** The refusal for lack of rights in an answer, or "passed". It checks the code that goes with the text. */
function verdictOf(path: string, { response, code, text }: First): string {
  const reason = (response as { cancelReason?: string } | undefined)?.cancelReason ?? "";
  if (reason !== "") {
    const [, name = "", desc = ""] = /^rpc error: code = (\w+) desc = (.*)$/.exec(reason) ?? [];
    equal({ InvalidArgument: 3, PermissionDenied: 7, Unauthenticated: 16 }[name], CODES[desc], reason);
    return desc;
  }
  if (text in CODES) {
    equal(code, path.startsWith("/v3") ? 2 : CODES[text], `${path}: ${text}`);
    return text;
  }
  return NEEDS_SECRET.test(text) ? "needs the secret" : code === 7 || code === 16 ? text : "passed";
}

const { client: rpcs, paxos } = await declaredCalls();

test("the list names each declared call, and no other", () => {
  deepEqual([...NEEDS.keys()].sort(), rpcs.map(({ path }) => path).sort());
});

for (const [name, [visitor, rank, refusal]] of Object.entries(CALLERS)) {
  test(`every call by ${name}`, async () => {
    const wrong: string[] = [];
    let made = 0;
    for (const rpc of rpcs) {
      const [needs = "secret", request = {}] = NEEDS.get(rpc.path) ?? [];
      const may = RANKS.indexOf(rank) >= RANKS.indexOf(needs) || (name === STRANGER && rpc.method === Maintenance.method.status);
      const isStranger = name === STRANGER && needs === "root";
      const expected = may ? ["passed"] : needs === "secret" ? ["needs the secret"] : isStranger ? [NO_USER, DENIED] : [refusal];
      for (const [way, ask] of may && rpc.method === Auth.method.authDisable ? [] : waysOf(rpc, visitor)) {
        const verdict = verdictOf(rpc.path, await ask(typeof request === "function" ? await request() : request));
        made++;
        if (!expected.includes(verdict)) {
          wrong.push(`${rpc.path} by ${way}: ${verdict}, not ${expected[0]}`);
        }
      }
    }
    deepEqual(wrong, []);
    ok(made >= rpcs.filter(({ routes }) => routes.length > 0).length - 1);
  });
}

test("a certificate that names no user may list the alarms, as `etcdctl endpoint health` does", async () => {
  deepEqual((await CALLERS[STRANGER]?.[0].call(Maintenance.method.alarm, {}))?.alarms, []);
});

test("a page of allowed_origins is not logged in by the certificate of its visitor's browser", async () => {
  const trusted = new Visitor(endpoint, { ...page, origin: TRUSTED_ORIGIN });
  equal((await trusted.json(KV.method.range, under("k/"), "/v3/kv/range")).text, NO_NAME);
});

test("on my_paxos a user's token opens nothing, and a server is root", async () => {
  const user = new Visitor(server.peerAddress, { token: await tokenOf(nobody, "root") });
  const peer = new Visitor(server.peerAddress, operator.credentials);
  for (const { method } of paxos.filter(({ access }) => access !== "everybody")) {
    equal((await user.grpc(method, {})).code, 16, method.name);
  }
  for (const { method } of paxos.filter(({ method }) => /Pair|Value/.test(method.name)).reverse()) {
    ok([0, 5].includes((await peer.grpc(method, { key: "elsewhere" })).code), method.name);
  }
  user.close();
  peer.close();
});

test("probes, the version and metrics need no login, whatever token comes with them", async () => {
  for (const path of ["/health", "/livez", "/readyz", "/version", "/metrics"]) {
    for (const headers of [{}, { authorization: "wrong.1" }]) {
      const { status, text } = await askHttp(plain, path, "", { method: "GET", headers });
      equal(status, 200, `${path}: ${text}`);
    }
  }
});

test("Status shows the key of tokens and the secret's path only to root", async () => {
  for (const [name, [visitor, rank]] of Object.entries(CALLERS).filter(([, [one, rank]]) => rank !== "nobody" && !one.credentials.origin)) {
    const { tokenKey, access } = await visitor.call(Admin.method.status, {});
    deepEqual([tokenKey, access["secret_file"]], rank === "root" || rank === "secret" ? ["simple tokens", secretFile] : ["", ""], name);
  }
});

test("open_status and open_member_list each open one call", async () => {
  const opened = async (settings: Parameters<typeof declaredCalls>[0]) =>
    (await declaredCalls(settings)).client.filter(({ access }, i) => access !== rpcs[i]?.access).map(({ path }) => path);
  deepEqual(await opened({ openStatus: "true" }), ["/etcdserverpb.Maintenance/Status"]);
  deepEqual(await opened({ openMemberList: "true" }), ["/etcdserverpb.Cluster/MemberList"]);
});
