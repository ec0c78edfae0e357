// Only in a full run.
/** What real servers answer while they start, join or are behind. Callers poll through each of these times, by etcd's JSON gateway. */
import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { connect } from "node:http2";
import { join } from "node:path";
import { test } from "node:test";
import { askHttp2, connectHttp2 } from "../../../src/main/http/testing/serving.ts";
import { TLS } from "../../client/proxies/proxy.ts";
import { withCluster } from "../../support/cluster.ts";
import { askHttp, openHttp } from "../../support/http-ask.ts";
import { freePorts } from "../../support/processes.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, type Servers, withServers } from "../../support/stores.ts";
import { eachOf, until } from "../../support/wait.ts";

const KEY = btoa("secret");
const STALE_READ = { key: KEY, serializable: true };
const REFUSALS = [400, 401, 403];
const SETTINGS = { ...CHEAP_LOGINS.settings, quorum: "majority", request_timeout_ms: 20_000 };

function post(servers: Servers, index: number, path: string, request: object, authorization = "") {
  return askHttp(servers.endpoint(index), path, JSON.stringify(request), { headers: { authorization } });
}

/** Asks without a pause from before the server listens, until a status is `last`. Returns all answers. */
async function pollUntil(last: readonly number[], ask: () => Promise<{ status: number; text: string }>) {
  const answers: { status: number; text: string }[] = [];
  await until(`a status of ${last}`, async () => {
    answers.push(await ask());
    return last.includes(answers.at(-1)?.status ?? 0) || null;
  });
  return answers;
}

/** Enough keys that a start applies them over many turns of the event loop. */
async function fill(servers: Servers): Promise<void> {
  const client = servers.cluster.client();
  await client.put("secret", "value");
  await eachOf(Array(20_000).keys(), 500, async (i) => void (await client.put(`filler/${i}`, "x".repeat(100))));
}

test("a server that restarts answers nobody by rights that have ended", () =>
  withServers("Synod", { size: 3, settings: SETTINGS }, async (servers) => {
    await fill(servers);
    await servers.ask(0, "auth/user/add", { name: "ops", password: "ops" });
    await servers.addUser("root", ROOT_PASSWORD);
    await servers.ask(0, "auth/user/grant", { user: "ops", role: "root" });
    const { ID } = await servers.ask<{ ID: string }>(0, "lease/grant", { TTL: 600 });
    const restartUnder = async (calls: ReadonlyArray<readonly [path: string, request: object]>, token = ""): Promise<void> => {
      servers.restart(2);
      const polls = calls.map(([path, request]) => pollUntil([200, ...REFUSALS], () => post(servers, 2, path, request, token)));
      const answered = (await Promise.all(polls)).flat().filter(({ status, text }) => status === 200 && !text.includes('"error"'));
      deepEqual(answered, []);
    };
    const anonymous = [
      ["/v3/kv/range", STALE_READ],
      ["/v3/lease/keepalive", { ID }],
      ["/v3/cluster/member/list", {}],
      ["/synod/Clients/List", {}],
    ] as const;

    await servers.kill(2);
    await servers.leader();
    await servers.ask(0, "auth/enable");
    await restartUnder(anonymous); // it was down at the change
    await servers.logIn("root", ROOT_PASSWORD);
    const { token } = await servers.ask<{ token: string }>(2, "auth/authenticate", { name: "ops", password: "ops" });
    await servers.kill(2);
    await restartUnder(anonymous); // the change is in its own log

    await servers.kill(2);
    await servers.leader();
    await servers.ask(0, "auth/user/delete", { name: "ops" });
    await restartUnder(
      [
        ["/v3/kv/range", STALE_READ],
        ["/synod/Admin/ChangeMembers", { remove: "2" }],
      ],
      token,
    );
    equal((await servers.ask<{ members: unknown[] }>(0, "cluster/member/list", { linearizable: true })).members.length, 3);

    // Without a quorum it serves its data to users, and takes no order that it cannot check.
    await Promise.all([0, 1, 2].map((index) => servers.kill(index)));
    servers.cluster.server(2).start({ request_timeout_ms: 2000 }); // how long it waits for a quorum
    const reads = await pollUntil([200], () => post(servers, 2, "/v3/kv/range", STALE_READ, servers.token));
    equal(JSON.parse(reads.at(-1)?.text ?? "").kvs[0].value, btoa("value"));
    equal((await post(servers, 2, "/v3/kv/range", STALE_READ)).status, 400);
    equal((await post(servers, 2, "/synod/Admin/Handover", {}, servers.token)).status, 503);
  }));

test("members that are wiped in turn, each as soon as a probe passes, never answer from an empty store and keep the quorum", () =>
  withServers("Synod", { size: 3, settings: SETTINGS }, async (servers) => {
    await fill(servers);
    const { revision } = (await servers.ask<{ header: { revision: string } }>(0, "kv/range", { key: KEY })).header;
    const get = (index: number, path: string) => askHttp(servers.endpoint(index), path, "", { method: "GET" });
    const probes = [
      () => get(0, "/readyz"),
      () => get(1, "/health"),
      () => post(servers, 2, "/v3/kv/range", { key: btoa("health") }), // as `etcdctl endpoint health`
    ];
    const watch = async (index: number) => {
      const answer = await openHttp(servers.endpoint(index), "/v3/watch", JSON.stringify({ create_request: { key: KEY } }));
      const [first] = await once(answer, "data");
      answer.destroy();
      return { status: String(first).includes('"created"') ? 200 : 503, text: String(first) };
    };
    for (const [index, probe] of probes.entries()) {
      await servers.kill(index);
      rmSync(servers.cluster.server(index).dataDir, { recursive: true });
      servers.restart(index);
      const reads = pollUntil([200], () => post(servers, index, "/v3/kv/range", STALE_READ));
      const watches = pollUntil([200], () => watch(index));
      await pollUntil([200], probe);
      const { voters, replicaId } = await servers.cluster.statusOf(index);
      ok(voters.some((voter) => voter.replicaId === replicaId));
      equal(JSON.parse((await reads).at(-1)?.text ?? "").kvs?.[0].value, btoa("value"));
      equal(JSON.parse((await watches).at(-1)?.text ?? "").result.header.revision, revision);
    }
    await servers.kill(0);
    await servers.cluster.client().put("after", "v");
  }));

test("a member shows what it has answered, and an alarm can be disarmed at any member at once", () =>
  withServers("Synod", { size: 3 }, async (servers) => {
    const leader = await servers.leader();
    const [first, second] = [(leader + 1) % 3, (leader + 2) % 3];
    const alarm = (index: number, action: string) =>
      servers.ask<{ alarms?: unknown[] }>(index, "maintenance/alarm", { action, alarm: "NOSPACE", memberID: "1" });
    const client = servers.cluster.clientOf(first);
    for (let round = 0; round < 40; round++) {
      const { header } = await servers.ask<{ header: { revision: string } }>(first, "kv/put", { key: KEY, value: btoa(`${round}`) });
      equal((await servers.ask<{ header: { revision: string } }>(first, "kv/range", STALE_READ)).header.revision, header.revision);
      await alarm(round % 2 === 0 ? first : leader, "ACTIVATE");
      equal((await alarm(round % 4 < 2 ? first : second, "DEACTIVATE")).alarms?.length, 1);
      await client.put("other", "v");
    }
  }));

test("during a long start liveness passes, the other probes and the secret get the progress, and etcd's clients cannot connect", (t) =>
  withCluster({ size: 1, starts: false }, async (cluster) => {
    const server = cluster.server(0);
    const pipe = join(cluster.folder, "audit"); // the start waits until somebody reads it
    execFileSync("mkfifo", [pipe]);
    server.start({ audit_log: pipe, cert: TLS.cert, key: TLS.key, plain_text: "true" });
    const get = (path: string) => askHttp(server.clientAddress, path, "", { method: "GET" });
    equal((await pollUntil([200], () => get("/livez"))).length, 1);
    for (const path of ["/readyz", "/health"]) {
      const { status, text } = await get(path);
      deepEqual([status, /This server reads its log/.test(text)], [503, true]);
    }
    await rejects(cluster.admin().status(), /This server reads its log/);
    const session = connect(`http://${server.clientAddress}`).on("error", () => {});
    const first = new Promise((heard) => session.once("remoteSettings", () => heard("settings")).once("close", () => heard("close")));
    equal(await first.finally(() => session.destroy()), "close");
    const proxy = await connectHttp2(t, Number(server.clientAddress.split(":")[1]));
    equal((await askHttp2(proxy, "/livez", { method: "GET" })).status, 200);
    equal((await askHttp2(proxy, "/v3/kv/put")).status, 503);
    const grpc = await askHttp2(proxy, "/etcdserverpb.KV/Put", { headers: { "content-type": "application/grpc" } });
    equal(grpc.headers["grpc-status"], "14");

    const reader = await open(pipe, "r+");
    await pollUntil([200], () => get("/readyz"));
    await cluster.client().put("k", "v");
    await server.kill();
    await reader.close();
  }));

test("a server with a self-signed certificate answers liveness while it reads its data directory", () =>
  withCluster({ size: 1, starts: false }, async (cluster) => {
    const server = cluster.server(0);
    const probes = `127.0.0.1:${(await freePorts(1))[0]}`;
    const settings = { self_signed: "true", metrics_listen: probes };
    const get = (path: string) => askHttp(probes, path, "", { method: "GET" });
    server.start(settings);
    await pollUntil([200], () => get("/readyz"));
    await server.kill();
    const format = join(server.dataDir, "synod-format");
    rmSync(format);
    execFileSync("mkfifo", [format]); // the start waits until somebody writes it
    server.start(settings);
    await pollUntil([200], () => get("/livez"));
    equal((await get("/readyz")).status, 503);
    await server.kill();
  }));
