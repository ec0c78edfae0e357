// Only in a full run.
/** Servers under a real limit of memory, with users, rights, leases, tokens, sessions and watchers filled to their limits together. */
import { equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { Auth, KV, Lease, Watch, type WatchResponse } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { KeyValueStore } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { messageOf } from "../../../src/base/errors.ts";
import { DISK_TMPDIR } from "../../../src/base/testing/run-settings.ts";
import { TOKENS_MAX } from "../../../src/core/kv/auth/model.ts";
import { SESSION_OUTSTANDING_MAX, SESSIONS_MAX } from "../../../src/core/kv/limits.ts";
import { pathOf } from "../../../src/grpc/terms/path.ts";
import { LARGE } from "../../support/fill.ts";
import { type Stage, withStage } from "../../support/memory/stage.ts";
import { LACKS_MEMORY_LIMITS as skip } from "../../support/memory-limit.ts";
import { SECRET } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { bytes } from "../rights/people.ts";
import { Visitor } from "../rights/visitor.ts";

process.env["TMPDIR"] = DISK_TMPDIR; // files in memory would count against the limit

/** The password "secret" at bcrypt's lowest cost. */
const PASSWORD = { hashedPassword: btoa("$2b$04$u8sfb82cZ7KzhuOhrkMTEe3cxQhZrLxA7JeTkLDgP9TfHpsnoOSp6") };
const FULL = /database space exceeded|take all the room/;
const WIDTH = 200;
const observer = { secret: SECRET };

/** Calls `work` with the numbers below `count`, many at a time, until one fails with `end`. Returns how many succeeded. */
async function repeat(count: number, work: (at: number) => Promise<unknown>, end?: RegExp): Promise<number> {
  let [next, done] = [0, 0];
  const worker = async (): Promise<void> => {
    for (; next < count; done++) {
      await work(next++);
    }
  };
  const stop = (error: unknown): void => {
    next = count;
    match(messageOf(error), end ?? /^$/);
  };
  await Promise.all(Array.from({ length: WIDTH }, () => worker().catch(stop)));
  return done;
}

async function addUser(root: Visitor, name: string, roles: readonly string[]): Promise<void> {
  await root.call(Auth.method.userAdd, { name, ...PASSWORD });
  await root.call(Auth.method.roleAdd, { name });
  for (const role of [name, ...roles]) {
    await root.call(Auth.method.userGrantRole, { user: name, role });
  }
}

function grant(root: Visitor, name: string, key: string): Promise<unknown> {
  return root.call(Auth.method.roleGrantPermission, { name, perm: { permType: 2, key: bytes(key) } });
}

/** Users who share one connection. */
function loginsAt(address: string) {
  const visitor = new Visitor(address);
  const logIn = async (name: string) => (await visitor.call(Auth.method.authenticate, { name, password: "secret" })).token;
  const as = (token: string): Visitor => Object.create(visitor, { credentials: { value: { token } }, channel: { value: visitor.channel } });
  return { visitor, logIn, as };
}

async function restart(stage: Stage): Promise<void> {
  await Promise.all(stage.cluster.servers.map((server) => server.kill()));
  await stage.step("restart", async () => stage.cluster.start());
}

test("600 users who share a role of 1,000 rights each write, and the servers start again", { skip }, (t) =>
  withStage({ mib: 512, servers: 3, observer }, async (stage) => {
    const { visitor: root, logIn, as } = loginsAt(stage.writerAddress);
    await addUser(root, "root", []);
    await root.call(Auth.method.roleAdd, { name: "shared" });
    await repeat(1000, (at) => grant(root, "shared", `key/${at}`));
    await repeat(600, (at) => addUser(root, `user ${at}`, ["shared"]));
    await root.call(Auth.method.authEnable, {});
    await stage.step("puts", async () => {
      for (let at = 0; at < 600; at++) {
        await as(await logIn(`user ${at}`)).call(KV.method.put, { key: bytes(`key/${at}`) });
      }
    });
    root.close();
    await restart(stage);
    t.diagnostic(stage.cells.join(", "));
    ok(stage.fits, stage.cells.join(", "));
  }),
);

/** What fills the room of the data. */
const DATA: Record<string, (stage: Stage, root: Visitor) => Promise<unknown>> = {
  values: (stage) => stage.fillWithHistory(LARGE, 0),
  leases: (_, root) => repeat(Infinity, () => root.call(Lease.method.leaseGrant, { TTL: 3000n }), FULL),
  users: (_, root) => repeat(Infinity, (at) => root.call(Auth.method.userAdd, { name: `user ${at}`, ...PASSWORD }), FULL),
  rights: (_, root) =>
    repeat(
      Infinity,
      async (role) => {
        await root.call(Auth.method.roleAdd, { name: `role ${role}` });
        await root.call(Auth.method.userGrantRole, { user: "app 0", role: `role ${role}` });
        for (let at = 0; at < 50; at++) {
          await grant(root, `role ${role}`, `${role}/${at}`);
        }
      },
      FULL,
    ),
};
const APPS = 8;

// At 512 MiB, rights reach the limit of the state machine.
for (const [mib, kinds] of [
  [256, /./],
  [512, /rights|leases/],
] as const) {
  for (const [data, fillData] of Object.entries(DATA).filter(([kind]) => kinds.test(kind))) {
    test(`${mib} MiB full of ${data} also hold all tokens, sessions and watchers`, { skip }, (t) =>
      withStage({ mib, servers: 1, observer }, async (stage) => {
        const { visitor: root, logIn, as } = loginsAt(stage.writerAddress);
        await addUser(root, "root", []);
        await repeat(APPS, (at) => addUser(root, `app ${at}`, []));
        await root.call(KV.method.put, { key: bytes("swapped"), value: new Uint8Array(2000).fill(97) });
        await repeat(APPS, (at) => grant(root, `app ${at}`, "swapped"));
        await stage.step(data, () => fillData(stage, root));
        await root.call(Auth.method.authEnable, {});
        await stage.step("tokens", () => repeat(TOKENS_MAX / 2, (at) => logIn(`app ${at % APPS}`), /too many requests/));
        const app = as(await logIn("app 0"));
        // A refused read looks at every role of its user.
        equal((await app.grpc(KV.method.range, { key: bytes("other") })).text, "etcdserver: permission denied");
        await stage.step("sessions", () => repeat(2 * SESSIONS_MAX, (at) => leaveSession(app, at)));
        await stage.step("watchers", () => fillWatchers(app));
        await stage.step("logins", () => repeat(8, () => logInWithUnknownFields(root)));
        root.close();
        await restart(stage);
        t.diagnostic(stage.cells.join(", "));
        // A step fails if the kernel ends the server. At 256 MiB no margin is asked beyond that: Node's own file, whose pages the kernel
        // can drop, is a fifth of the resident memory.
        ok(stage.fits || mib === 256, stage.cells.join(", "));
      }),
    );
  }
}

/** A session with the first and the last of its numbers, whose failed swaps have each returned 2 KB. */
async function leaveSession(app: Visitor, at: number): Promise<void> {
  const { session } = await app.call(KeyValueStore.method.registerSession, {});
  for (const seq of [1n, BigInt(SESSION_OUTSTANDING_MAX)]) {
    const swap = { key: "swapped", expected: `${at}`, value: "", session, seq, firstUnacked: 1n };
    match((await app.grpc(KeyValueStore.method.compareAndSet, swap)).text, /^$|SESSION_EXPIRED/);
  }
}

/** Opens watchers until one is refused. They stay open. */
async function fillWatchers(app: Visitor): Promise<void> {
  const stream = app.open("gRPC", Watch.method.watch, undefined, "");
  const isRefused = (): boolean => stream.heard.some(({ response }) => (response as WatchResponse | undefined)?.canceled !== false);
  for (let sent = 0; !isRefused();) {
    for (const end = sent + 1000; sent < end; sent++) {
      stream.send({ requestUnion: { case: "createRequest", value: { key: bytes("swapped") } } });
    }
    await until("the watchers", () => stream.heard.length >= sent || isRefused() || null);
  }
  ok(stream.heard.length > 5000, `${stream.heard.length} watchers: ${JSON.stringify(stream.heard.at(-1)?.text)}`);
}

async function logInWithUnknownFields({ channel }: Visitor): Promise<void> {
  const { statusMessage } = await channel.unary(pathOf(Auth.method.authenticate), Buffer.alloc(1_400_000, "7800", "hex"), {});
  match(statusMessage, /authentication failed|too many requests/);
}
