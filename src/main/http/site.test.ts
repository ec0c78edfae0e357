/** Web pages that ask a server, and what they get: those of members what programs get, all others nothing. Over real sockets, by requests as browsers send them. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { type Secret, secretOf } from "../../grpc/tls/secret.ts";
import { ask, SECRET, serve } from "./testing/serving.ts";
import { makeToken, TOKEN_MS } from "./token.ts";

test("pages of other websites are refused on every path; those of a member are not, by whichever name of loopback", async (t) => {
  const { port } = await serve(t);
  const statusFor = async (origin: string): Promise<readonly number[]> => {
    const headers = { origin };
    const asked = [ask(port, "/v3/kv/range", { headers }), ask(port, "/version", { method: "GET", headers })];
    return (await Promise.all(asked)).map(({ status }) => status);
  };
  for (const name of ["127.0.0.1", "localhost", "[::1]"]) {
    deepEqual(await statusFor(`http://${name}:8000`), [200, 200], name);
  }
  deepEqual(await statusFor("http://localhost:2379"), [200, 200], "an address of plain_listen");
  deepEqual(await statusFor("https://127.0.0.1:8000"), [200, 200]);
  for (const origin of ["http://127.0.0.1:8001", "http://127.0.0.1", "http://localhost.example.org:8000", "https://example.org", "null"]) {
    deepEqual(await statusFor(origin), [403, 403], origin);
  }
});

test("a name that was pointed to this server gets nothing from a browser, while programs may use any", async (t) => {
  const { port } = await serve(t);
  const statusOf = async (headers: Readonly<Record<string, string>>): Promise<number> =>
    (await ask(port, "/version", { method: "GET", headers })).status;
  const host = "rebound.example.org:8000";
  const headers = { host, "user-agent": "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4" };
  equal((await ask(port, "/", { method: "GET", headers })).status, 403, "browsers name no site to a host without TLS");
  equal((await ask(port, "/livez", { method: "GET", headers })).status, 200, "a probe shows no data");
  equal((await ask(port, "/v3/kv/range", { headers })).status, 200, "a browser's POST has an Origin");
  equal(await statusOf({ host, "sec-fetch-site": "same-origin" }), 403);
  equal(await statusOf({ host, origin: `http://${host}` }), 403);
  equal(await statusOf({ host, origin: "http://127.0.0.1:8000" }), 403);
  equal(await statusOf({ host, "user-agent": "curl/8.5.0" }), 200);
  equal(await statusOf({ host, "user-agent": "node", "sec-fetch-mode": "cors" }), 200, "as Node's fetch asks");
  equal(await statusOf({ "sec-fetch-site": "none", "user-agent": "Mozilla/5.0" }), 200);
});

test("a page of one member may ask another, and read the answer", async (t) => {
  const { port } = await serve(t);
  const origin = "http://localhost:8000";
  const asking = { origin, "access-control-request-method": "POST", "access-control-request-headers": "authorization,content-type" };
  const before = await ask(port, "/synod/Admin/Status", { method: "OPTIONS", headers: asking });
  equal(before.status, 204);
  match(`${before.headers["access-control-allow-headers"]}`, /authorization.*content-type/);
  const { status, headers } = await ask(port, "/synod/Admin/Status", { headers: { origin } });
  deepEqual([status, headers["access-control-allow-origin"], headers.vary], [200, origin, "origin"]);
  const others = await ask(port, "/synod/Admin/Status", { method: "OPTIONS", headers: { ...asking, origin: "https://example.org" } });
  deepEqual([others.status, others.headers["access-control-allow-origin"]], [403, undefined]);
});

test("a page may change something only with a token of the cluster's secret; programs need none", async (t) => {
  const { port, clusterId } = await serve(t);
  const statusOf = async (path: string, headers: Readonly<Record<string, string>>): Promise<number> =>
    (await ask(port, path, { headers })).status;
  const page = { origin: "http://127.0.0.1:8000" };
  const bearer = (secret: Secret, endsAtMs: number, of = clusterId): object => ({
    authorization: `Bearer ${makeToken(secret, of, endsAtMs)}`,
  });
  const good = { ...page, ...bearer(SECRET, Date.now() + TOKEN_MS) };
  const foreign = { ...page, ...bearer(secretOf(Buffer.alloc(32)), Date.now() + TOKEN_MS) };
  const changing = "/v3/kv/deleterange"; // has no handler here, which only authorised callers are told
  equal(await statusOf("/v3/kv/range", page), 200);
  equal(await statusOf(changing, { ...page, ...bearer(SECRET, Date.now() + TOKEN_MS, "00000000000000b1") }), 401, "of another cluster");
  equal(await statusOf(changing, page), 401);
  equal(await statusOf(changing, { "sec-fetch-site": "cross-site" }), 401, "a form, from a browser that names no origin");
  equal(await statusOf(changing, { ...page, ...bearer(SECRET, Date.now()) }), 401);
  equal(await statusOf(changing, foreign), 401);
  equal(await statusOf(changing, good), 501);
  equal(await statusOf(changing, {}), 501);
  equal(await statusOf("/synod/Admin/Handover", {}), 401);
  equal(await statusOf("/synod/Admin/Handover", good), 501);
});

test("a browser may ask by a name in allowed_hosts, but no page of another port of that name may", async (t) => {
  const { port } = await serve(t);
  const statusOf = async (host: string, origin: string) => (await ask(port, "/v3/kv/range", { headers: { host, origin } })).status;
  equal(await statusOf("synod.example.org", "https://synod.example.org"), 200);
  equal(await statusOf("Synod.example.org:2379", "http://synod.example.org:2379"), 200);
  equal(await statusOf("127.0.0.1:8000", "https://proxy.example.org:8443"), 200);
  equal(await statusOf("synod.example.org:2379", "http://synod.example.org:3000"), 403);
  equal(await statusOf("proxy.example.org", "https://proxy.example.org"), 403);
  equal(await statusOf("synod.example.org", "https://example.org"), 403);
});

test("a page of allowed_origins calls as a program does, by any name of the server", async (t) => {
  const { port } = await serve(t);
  const from = (origin: string, path: string) => ask(port, path, { headers: { host: "balancer.example.org", origin } });
  const origin = "https://app.example.org";
  equal((await from(origin, "/v3/kv/range")).headers["access-control-allow-origin"], origin);
  equal((await from(origin, "/v3/kv/deleterange")).status, 501, "allowed, but it has no handler here");
  equal((await from(origin, "/synod/Admin/Handover")).status, 401);
  equal((await from("http://app.example.org", "/v3/kv/range")).status, 403);
});
