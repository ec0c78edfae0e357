/** Whom a server without users serves. The servers run in network namespaces, so the test itself is another machine. */
import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { Health } from "../../../src/api/gen/etcd/health_pb.ts";
import { Auth, KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { declaredCalls } from "../../../src/api/testing/table.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { makeToken, TOKEN_MS } from "../../../src/main/http/token.ts";
import { CutNetwork } from "../../support/cut-network.ts";
import { Host } from "../../support/host.ts";
import { askHttp } from "../../support/http-ask.ts";
import { pemPath } from "../../support/measured.ts";
import { networkTest } from "../../support/own-network.ts";
import { SECRET, SYNOD } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { bytes, tokenOf } from "./people.ts";
import { underWay } from "./probes.ts";
import { type First, Visitor } from "./visitor.ts";

const CLOSED = /serves only its own machine.*auth enable.*client_ca.*--open-to-all true/;
const secret = secretOf(Buffer.from(SECRET, "hex"));

/** Two machines for servers, and the test's own. */
function machines(): { readonly first: Host; readonly second: Host; readonly here: Host } {
  const network = new CutNetwork(2);
  const env = { PATH: `${dirname(SYNOD)}:${process.env["PATH"]}`, SYNOD_BCRYPT_COST: "4" };
  const hostAt = (index: number): Host => {
    const shell = (script: string): readonly string[] => network.commandOn(index, ["sh", "-ec", script]);
    return new Host({ folder: join(tmpdir(), `host${index}`), address: network.addressOf(index), env, shell });
  };
  return { first: hostAt(0), second: hostAt(1), here: new Host({ folder: join(tmpdir(), "here"), env }) };
}

function serverOn({ address }: Host, flags = `--replica ${address}:9000`): string {
  return `synod server --my-addr ${address}:8000 --my-paxos ${address}:9000 --data-dir data ${flags}`;
}

/** Every call that is not for everybody, by every transport, whose answer is not the refusal. */
async function callsOpenTo(stranger: Visitor): Promise<readonly string[]> {
  const open: string[] = [];
  const { client } = await declaredCalls();
  for (const { method, path, routes, kind, access } of client.filter(({ access }) => access !== "everybody")) {
    const ways: Record<string, () => Promise<First>> = { gRPC: () => stranger.grpc(method, {}, path) };
    for (const route of routes) {
      ways[route] = () => stranger.json(method, {}, route);
    }
    // The other rules refuse a WebSocket before it opens, with their own remedy.
    for (const route of kind === "streaming" && (access === "reader" || access === "writer") ? routes : []) {
      ways[`WebSocket ${route}`] = () => stranger.webSocket(method, {}, route);
    }
    const refusal = /admin|copier|operator|owner/.test(access) ? /--secret-file/ : CLOSED;
    for (const [way, ask] of Object.entries(ways)) {
      const { text } = await ask();
      open.push(...(refusal.test(text) ? [] : [`${path} by ${way}: ${text}`]));
    }
  }
  return open;
}

await networkTest(import.meta.url, "a server without users serves only its own machine, probes and operators", 120_000, async () => {
  const { first, here } = machines();
  const endpoint = `${first.address}:8000`;
  await first.run(
    "ip address add 10.94.0.1/32 dev eth0; ip address add fd00::1/64 dev eth0 nodad; ip address add fd00::2/64 dev eth0 nodad",
  );
  const server = await first.serve(`${serverOn(first)} --client-listen [::]:8000,unix://${first.path("socket")}`);
  await first.run(`synod put city Paris --endpoints ${endpoint}`);
  await server.prints(/own-machine-only/);

  const stranger = new Visitor(endpoint);
  deepEqual(await callsOpenTo(stranger), []);
  for (const path of ["/livez", "/readyz", "/health", "/metrics", "/version"]) {
    equal((await askHttp(endpoint, path, "", { method: "GET" })).status, 200, path);
  }
  await stranger.call(Health.method.check, {});
  match((await here.attempt(`synod put city Rome --endpoints ${endpoint}`)).stderr, CLOSED);

  const ownWays = [
    "http://127.0.0.1:8000",
    "http://[::1]:8000",
    "http://[fd00::1]:8000",
    "--interface fd00::2 http://[fd00::1]:8000",
    `--interface 10.94.0.1 http://${endpoint}`,
    "--unix-socket socket http://localhost",
  ];
  for (const way of ownWays) {
    match(await first.run(`curl -sSg --noproxy '*' -d '{"key":"Y2l0eQ=="}' ${way}/v3/kv/range`), /UGFyaXM=/, way);
  }

  match(await here.run(`synod status --endpoints ${endpoint}`), /healthy/);
  const operator = new Visitor(endpoint, { security: { kind: "secret", secrets: [secret] } });
  const token = makeToken(secret, (await operator.call(Admin.method.status, {})).clusterId, Date.now() + TOKEN_MS);
  const page = new Visitor(endpoint, { token, origin: `http://${endpoint}` });
  equal((await page.json(KV.method.put, { key: bytes("page") }, "/v3/kv/put")).text, "");
  stranger.close();
  operator.close();
  await first.stop();
});

/** Passes the connections at `port` on to the server, from the address `from`, as a forwarder in a container's network does. */
async function forward(host: Host, port: number, { from, to }: { readonly from: string; readonly to: string }): Promise<string> {
  const script = `
    const { connect, createServer } = require("node:net");
    const { pipeline } = require("node:stream");
    const pass = (outer) => pipeline(outer, connect({ host: "${to}", port: 8000, localAddress: "${from}" }), outer, () => {});
    createServer(pass).listen(${port}, () => console.log("forwarding"));`;
  writeFileSync(host.path("forwarder.cjs"), script);
  await host.start(`${process.execPath} forwarder.cjs`).prints(/forwarding/);
  return `${host.address}:${port}`;
}

async function assertClosed(endpoint: string): Promise<void> {
  const stranger = new Visitor(endpoint);
  match((await stranger.grpc(KV.method.range, { key: bytes("city") })).text, CLOSED); // an open stream would never answer
  deepEqual(await callsOpenTo(stranger), []);
  stranger.close();
}

await networkTest(import.meta.url, "strangers behind a sidecar are not the server's own machine, nor on loopback", 120_000, async () => {
  const { first, here } = machines();
  await first.run("ip address add fd00::1/64 dev eth0 nodad; ip address add ::6/128 dev lo");
  await first.serve(`${serverOn(first)} --client-listen [::]:8000`);
  const istio = await forward(first, 8001, { from: "127.0.0.6", to: first.address });
  await assertClosed(istio);
  await assertClosed(await forward(first, 8002, { from: "::6", to: "fd00::1" }));
  await first.stop();

  await first.serve(`${serverOn(first)} --client-listen 0.0.0.0:8000 --open-to-all true`);
  await forward(first, 8001, { from: "127.0.0.6", to: first.address });
  await here.run(`synod put city Rome --endpoints ${istio}`);
  const { text } = await askHttp(istio, "/v3/cluster/member/add", JSON.stringify({ peerURLs: ["http://10.93.0.9:9000"], isLearner: true }));
  match(text, /answered on loopback only/);
  await first.stop("SIGKILL");
});

await networkTest(import.meta.url, "under podman and Kubernetes, only loopback is the server's own machine", 120_000, async () => {
  const { first } = machines();
  const own = { from: first.address, to: first.address };
  await first.serve(`env KUBERNETES_SERVICE_HOST=10.96.0.1 ${serverOn(first)} --client-listen 0.0.0.0:8000`);
  await assertClosed(await forward(first, 8001, own));
  await first.run("synod put city Paris --endpoints 127.0.0.1:8000");
  await first.stop();

  // /run is this test's own. A server on one address has no loopback, so its operator follows the refusal's advice.
  writeFileSync("/run/.containerenv", "");
  await first.serve(serverOn(first));
  const published = await forward(first, 8001, own);
  await assertClosed(published);
  writeFileSync(first.path("secret"), SECRET, { mode: 0o600 });
  first.env["SYNOD_ENDPOINTS"] = `${first.address}:8000`;
  match((await first.attempt("synod get city")).stderr, /under podman.*127\.0\.0\.1.*auth enable` there, or with --secret-file/s);
  await first.run("synod user add root:root --secret-file secret; synod auth enable --secret-file secret");
  equal(await first.run(`synod get city --print-value-only --user root:root --endpoints ${published}`), "Paris\n");
  await first.stop("SIGKILL");
});

await networkTest(import.meta.url, "users let other machines in, and `auth disable` ends their calls", 120_000, async () => {
  const { first, second, here } = machines();
  const [endpoint, joined] = [`${first.address}:8000`, `${second.address}:8000`];
  await second.serve(serverOn(second, `--join ${first.address}:9000`));
  const early = new Visitor(joined);
  const { text } = await early.grpc(Admin.method.status, {});
  match(text, /^Until it learns that authentication is on, .*own machine.*`synod status` with --secret-file/);
  doesNotMatch(text, /open-to-all|auth enable/);
  match((await here.attempt(`synod status --endpoints ${joined}`)).output, /the cluster is bootstrapping/);

  await first.serve(serverOn(first));
  await first.run(`export SYNOD_ENDPOINTS=${endpoint}; synod user add root:root; synod auth enable`);
  equal(await here.repeat(`synod put city Rome --user root:root --endpoints ${joined}`), "OK\n");

  const root = new Visitor(endpoint, { security: { kind: "secret", secrets: [secret] } });
  const token = await tokenOf(early, "root");
  const user = new Visitor(endpoint, { token });
  const probes = await underWay({ connect: () => user, transports: ["gRPC", "JSON", "WebSocket"], root, prefix: "k/" });
  await root.call(Auth.method.authDisable, {});
  ok(probes.length > 0);
  for (const { name, outcome } of probes) {
    match(await outcome(), CLOSED, name);
  }
  await until(
    "the other member to close",
    async () => CLOSED.test((await early.grpc(KV.method.range, { key: bytes("city") })).text) || null,
  );
  for (const visitor of [early, root, user]) {
    visitor.close();
  }
  await Promise.all([first.stop("SIGKILL"), second.stop("SIGKILL")]);
});

await networkTest(import.meta.url, "open_to_all, client_ca and etcd's flags let other machines in", 120_000, async () => {
  const { first, second, here } = machines();
  const put = (host: Host, flags = ""): string => `synod put city Rome --endpoints ${host.address}:8000 ${flags}`;
  await first.serve(`env SYNOD_OPEN_TO_ALL=true ${serverOn(first)}`);
  await here.run(put(first));
  await first.stop();

  // The certificate is for localhost.
  await first.serve(`${serverOn(first)} --cert ${pemPath("server")} --key ${pemPath("server-key")} --client-ca ${pemPath("ca")}`);
  await here.run(put(first, `--insecure-skip-tls-verify --cert ${pemPath("client")} --key ${pemPath("client-key")}`));
  match(await second.refused(serverOn(second, `--join ${first.address}:9000`)), /does not join.*\n$/, "the last line says why");
  await first.stop();

  const urls = `--listen-client-urls http://${first.address}:8000 --listen-peer-urls http://${first.address}:9000`;
  await first.serve(`synod server --data-dir data ${urls}`);
  await here.run(put(first));
  writeFileSync(here.path("secret"), SECRET, { mode: 0o600 });
  const adding = here.start(`synod member add ${second.address}:9000 --endpoints ${first.address}:8000 --secret-file secret`);
  const [command = ""] = await adding.prints(/synod server --join .*\n/);
  await second.serve(command.trim());
  await here.repeat(put(second));
  await Promise.all([here.stop(), first.stop("SIGKILL"), second.stop("SIGKILL")]);
});
