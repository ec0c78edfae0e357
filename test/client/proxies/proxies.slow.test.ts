// Only in a full run.
/** The same clients on Synod and on etcd, behind real proxies with TLS on both sides: etcdctl, synodctl, curl, grpc-js and a WebSocket. */
import { deepEqual, equal, match } from "node:assert/strict";
import { once } from "node:events";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Client, compressionAlgorithms, credentials, status } from "@grpc/grpc-js";
import { WebSocket } from "ws";
import { PutRequestSchema, WatchRequestSchema } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { encode } from "../../../src/api/rpc/messages.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { runProgram, SYNODCTL } from "../../support/processes.ts";
import { KINDS, type Servers, withServers } from "../../support/stores.ts";
import { pause, until, within } from "../../support/wait.ts";
import { LACKS_ETCDCTL, RunningEtcdctl } from "../etcd/etcdctl.ts";
import { CA, documented, lacksProgram, type Program, TLS, withProxy } from "./proxy.ts";

const ETCD = etcdWithAllChecks();
const LARGE = "v".repeat(1_000_000);
const CURL = ["--silent", "--show-error", "--fail", "--no-buffer", "--noproxy", "*", "--cacert", TLS.ca];
const IDLE_MS = 6000;

const SET_UPS: ReadonlyArray<readonly [title: string, program: Program, config: string]> = [
  ["HAProxy", "haproxy", documented("haproxy")],
  ["HAProxy with HTTP/2 alone", "haproxy", documented("haproxy").replace(/(default-server.*alpn) .*/g, "$1 h2 ws h1")],
  ["nginx", "nginx", documented("nginx")],
  ["Caddy", "caddy", documented("caddy")],
];

const IN_TCP_MODE = `listen store
  bind 10.0.0.9:2379
  timeout connect 2s
  timeout client ${IDLE_MS}
  timeout server ${IDLE_MS}
  server s1 10.0.0.1:2379
`;

async function run(program: string, words: readonly string[], input = ""): Promise<string> {
  const result = await runProgram(program, words, { input });
  equal(result.status, 0, `${program} ${words.join(" ")}: ${result.stderr}`);
  return result.stdout;
}

const flagsFor = (address: string) => [
  `--endpoints=https://${address}`,
  `--cacert=${TLS.ca}`,
  "--dial-timeout=20s",
  "--command-timeout=20s",
];

async function byCommands(program: string, address: string, servers: Servers): Promise<void> {
  const ctl = (words: string, input = "") => run(program, [...flagsFor(address), ...words.split(" ")], input);
  const key = `${program}@${address}`.slice(-24);
  equal(await ctl(`put ${key}`, LARGE), "OK\n");
  equal(await ctl(`get ${key} --print-value-only`), `${LARGE}\n`);
  const [, lease] = (await ctl("lease grant 60")).split(" ");
  match(await ctl(`lease keep-alive --once ${lease}`), /keepalived/);
  match(await ctl("lock job echo locked"), /locked/);
  await ctl(`snapshot save ${join(servers.cluster.folder, "copy.db")}`);
  match((await runProgram(program, [...flagsFor(address), "get", "a", "--rev=999999"])).stderr, /future revision/);
}

async function byCurl(version: string, address: string): Promise<void> {
  const curl = (path: string, body?: object) =>
    run("curl", [...CURL, version, `https://${address}${path}`, ...(body ? ["--data-binary", "@-"] : [])], JSON.stringify(body));
  const key = btoa(version + address);
  match(await curl("/health"), /"health":"true"/);
  match(await curl("/metrics"), /^etcd_server_has_leader 1$/m);
  await curl("/v3/kv/put", { key, value: btoa(LARGE) });
  equal(JSON.parse(await curl("/v3/kv/range", { key })).kvs[0].value, btoa(LARGE));
}

/** Each way to watch gets an event while its stream stays open. */
async function watches(t: TestContext, address: string, servers: Servers): Promise<void> {
  const request = JSON.stringify({ create_request: { key: btoa(address), start_revision: 1 } });
  const watchers = [
    new RunningEtcdctl("curl", [...CURL, `https://${address}/v3/watch`, "-d", request]),
    ...["etcdctl", SYNODCTL].map(
      (program) => new RunningEtcdctl(program, [...flagsFor(address), "watch", address, "--rev=1", "-w", "json"]),
    ),
  ];
  t.after(() => Promise.all(watchers.map((watcher) => watcher.end("SIGKILL"))));
  const socket = new WebSocket(`wss://${address}/v3/watch`, { ca: CA });
  const messages: string[] = [];
  t.after(() => socket.terminate());
  await once(socket, "open");
  socket.on("message", (message) => messages.push(String(message))).send(request);
  for (const value of [btoa("first"), btoa("second")]) {
    await servers.ask(0, "kv/put", { key: btoa(address), value });
    await Promise.all(watchers.map((watcher) => watcher.prints(value)));
    await until("the WebSocket's event", () => messages.join().includes(value) || null);
  }
}

/** The proxy resets the streams of a dead server, and keeps the client's connection. */
async function outlivesEachServer(t: TestContext, address: string, servers: Servers): Promise<void> {
  const watcher = new RunningEtcdctl(SYNODCTL, [...flagsFor(address), "watch", address, "--rev=1"]);
  t.after(() => watcher.end("SIGKILL"));
  await watcher.prints("PUT");
  for (const index of servers.endpoints.keys()) {
    await servers.kill(index);
    await servers.leader();
    // An election may have failed the health checks of all servers.
    await until("a put", () => run("etcdctl", [...flagsFor(address), "put", address, `without ${index}`]));
    await watcher.prints(`without ${index}`);
    servers.restart(index);
    await until("readiness", () => run("curl", [...CURL, `https://${servers.endpoint(index)}/readyz`]));
  }
}

/** A client that compresses, and neither pings nor resumes. */
function grpcJs(t: TestContext, address: string) {
  const options = { "grpc.default_compression_algorithm": compressionAlgorithms.gzip, "grpc.enable_http_proxy": 0 };
  const client = new Client(address, credentials.createInsecure(), options);
  t.after(() => client.close());
  const key = Buffer.from("gzip");
  const bytes = (message: Uint8Array) => Buffer.from(message);
  const put = (value: Buffer) =>
    new Promise((resolve) => {
      const request = encode(PutRequestSchema, { key, value });
      client.makeUnaryRequest("/etcdserverpb.KV/Put", bytes, bytes, request, (error) =>
        resolve(error ? [error.code, error.details] : "OK"),
      );
    });
  const stream = client.makeBidiStreamRequest("/etcdserverpb.Watch/Watch", bytes, bytes);
  const responses = stream.on("error", () => {})[Symbol.asyncIterator]();
  stream.write(encode(WatchRequestSchema, { requestUnion: { case: "createRequest", value: { key } } }));
  t.after(() => stream.cancel());
  return { put, next: async () => String((await within("a watch response", responses.next())).value) };
}

for (const kind of KINDS) {
  const skip = LACKS_ETCDCTL || lacksProgram("curl") || (kind === "etcd" && ETCD === undefined && "no etcd 3.5.30: set SYNOD_ETCD");
  const options = { byEtcdFlags: true, ...(kind === "etcd" && ETCD && { program: [ETCD.program] }) };

  test(`${kind} behind proxies`, { skip }, async (all) => {
    const etcdFlags = ["--cert-file", TLS.cert, "--key-file", TLS.key];
    await withServers(kind, { ...options, size: 3, ca: CA, etcdFlags }, async (servers) => {
      await all.test("curl gets HTTP/2 without a proxy", async () => {
        match(await run("curl", [...CURL, "--include", `https://${servers.endpoint(0)}/version`]), /^HTTP\/2 200/);
        await byCurl("--http2", servers.endpoint(0));
      });
      for (const [title, program, config] of SET_UPS) {
        await all.test(title, { skip: lacksProgram(program) }, (t) =>
          withProxy(program, config, servers.cluster, async (address) => {
            await t.test("etcdctl", () => byCommands("etcdctl", address, servers));
            await t.test("synodctl", () => byCommands(SYNODCTL, address, servers));
            await t.test("curl by HTTP/1.1", () => byCurl("--http1.1", address));
            await t.test("curl by HTTP/2", () => byCurl("--http2", address));
            await t.test("watches", (step) => watches(step, address, servers));
            await t.test("a watch outlives each server", (step) => outlivesEachServer(step, address, servers));
          }),
        );
      }
    });
  });

  test(`${kind} takes gzip, and its pings keep a quiet watch open behind a TCP proxy`, { skip: skip || lacksProgram("haproxy") }, (t) =>
    withServers(kind, { ...options, etcdFlags: ["--grpc-keepalive-interval", "1s"] }, (servers) =>
      withProxy("haproxy", IN_TCP_MODE, servers.cluster, async (address) => {
        const { put, next } = grpcJs(t, address);
        await next();
        await pause(2 * IDLE_MS);
        equal(await put(Buffer.from(LARGE)), "OK");
        equal((await next()).includes(LARGE), true);
        const [code, text] = (await put(Buffer.alloc(5_000_000))) as [number, string];
        deepEqual([code, /^grpc: received message .*larger than max/.test(text)], [status.RESOURCE_EXHAUSTED, true], text);
      }),
    ),
  );
}
