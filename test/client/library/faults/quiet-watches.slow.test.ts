// Only in a full run.
/** The checks of a watch stream must not take a healthy one for dead. A proxy counts the Watch calls of each client. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { ConnectOptions } from "../../../../src/client/index.ts";
import { dial } from "../../../support/byte-stream.ts";
import { etcdWithAllChecks, LACKS_ETCD } from "../../../support/etcd.ts";
import { freePorts, ROOT, startLogged } from "../../../support/processes.ts";
import { type Kind, type Servers, withServers } from "../../../support/stores.ts";
import { pause, until } from "../../../support/wait.ts";
import { CallProxy } from "./call-proxy.ts";
import { eventually, patient, Reader } from "./cast.ts";
import { watchStreamsAt } from "./stream-counts.ts";

/** A busy machine must answer each check within half of this. */
const SILENCE_MS = 3000;
const QUIET_MS = 7 * SILENCE_MS;
const LOGIN = { user: "app", password: "secret" };
const SHORT_TOKENS = ["--auth-token", `jwt,priv-key=${join(ROOT, "src/grpc/testdata/server-key.pem")},sign-method=HS256,ttl=5s`];

const RECENT = etcdWithAllChecks()?.program;
const LACKS_RECENT = RECENT === undefined && "no etcd 3.5.30: set SYNOD_ETCD";
const STORES: ReadonlyArray<{ title: string; kind: Kind; etcd: string; skip: string | false }> = [
  { title: "Synod", kind: "Synod", etcd: RECENT ?? "etcd", skip: false },
  { title: "the etcd on the PATH", kind: "etcd", etcd: "etcd", skip: LACKS_ETCD },
  { title: "a recent etcd", kind: "etcd", etcd: RECENT ?? "", skip: LACKS_RECENT },
];

/** Watches a key of its own through an idle store and then a busy one, and expects one stream for all of it. */
async function staysOpen(address: string, options: ConnectOptions, after?: number): Promise<void> {
  using proxy = await CallProxy.to(address);
  await using db = patient(proxy.endpoint, { ...options, silenceMs: SILENCE_MS });
  await using other = patient(address, options);
  const key = `app/${proxy.endpoint}`;
  const first = new Reader(db.watch(key, { after }));
  const reader = after === undefined ? first : new Reader(db.watch(key));
  await db.put(key, "first");
  await pause(QUIET_MS / 2);
  for (const endsAt = performance.now() + QUIET_MS / 2; performance.now() < endsAt; await pause(50)) {
    await other.put("app/other", "");
  }
  await other.put(key, "last");
  await reader.sees("the put", ({ value }) => value === "last");
  assert.equal(reader.items.length, 2);
  assert.equal(proxy.calls.filter((method) => method === "Watch").length, 1);
}

async function watchQuietly(t: TestContext, address: string, options: ConnectOptions = {}): Promise<void> {
  await Promise.all([
    t.test("alone", () => staysOpen(address, options)),
    t.test("beside a watcher of a future revision", () => staysOpen(address, options, 1e9)),
  ]);
}

async function plainly(t: TestContext, servers: Servers): Promise<void> {
  const counts = () => watchStreamsAt(servers.endpoint(0));
  const leavesNoProbes = pause(QUIET_MS / 2).then(() => eventually("only the three watchers", async () => (await counts()).watchers === 3));
  await Promise.all([watchQuietly(t, servers.endpoint(0)), leavesNoProbes]);
  assert.equal((await counts()).begun, 2);
}

async function asUser(t: TestContext, servers: Servers): Promise<void> {
  await servers.addUser(LOGIN.user, LOGIN.password, "app/");
  await servers.enableUsers();
  await watchQuietly(t, servers.endpoint(0), { login: LOGIN });
}

async function behindGrpcProxy(t: TestContext, servers: Servers, etcd: string): Promise<void> {
  const [address, { folder }] = [`127.0.0.1:${(await freePorts(1))[0]}`, servers.cluster];
  const flags = [`--endpoints=${servers.endpoint(0)}`, `--listen-addr=${address}`, `--advertise-client-url=${address}`];
  const proxy = startLogged([etcd, "grpc-proxy", "start", ...flags], join(folder, "proxy.log"), { cwd: folder });
  t.after(() => proxy.kill("SIGKILL"));
  (await until("the proxy to listen", () => dial(address))).destroy();
  await watchQuietly(t, address);
}

for (const { title, kind, etcd, skip } of STORES) {
  test(`a quiet watch on ${title} keeps its stream`, { skip, concurrency: true }, async (all) => {
    const run = (name: string, flags: readonly string[], body: typeof behindGrpcProxy, lacks: string | false = false) => {
      const options = { byEtcdFlags: true, etcdFlags: ["--bcrypt-cost=4", ...flags], ...(kind === "etcd" && { program: [etcd] }) };
      return all.test(name, { skip: lacks, concurrency: true }, (t) => withServers(kind, options, (servers) => body(t, servers, etcd)));
    };
    await Promise.all([
      run("without users", [], plainly),
      run("as a user of one prefix", [], asUser),
      run("while the user's token expires", SHORT_TOKENS, asUser),
      run("behind etcd grpc-proxy", [], behindGrpcProxy, LACKS_ETCD),
    ]);
  });
}
