/** The JSON gateway of a whole server, as Patroni and OpenStack use etcd's: their requests in their order, and the errors that they know. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { withCluster } from "../../support/cluster.ts";
import { askHttp, openHttp } from "../../support/http-ask.ts";
import { useDefaultTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/wait.ts";

useDefaultTimeouts();

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const PREFIX = { key: base64("/service/pg/"), range_end: base64("/service/pg0") };
const LEADER = base64("/service/pg/leader");
const CONFIG = base64("/service/pg/config");

type Reply = Readonly<Record<string, unknown>> & { readonly header: { readonly revision: string } };

test("Patroni's calls, in its order", async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    const [address = ""] = cluster.endpoints;
    const call = async (path: string, body: object): Promise<Reply> => {
      const { status, text, headers } = await askHttp(address, path, JSON.stringify(body));
      deepEqual([status, headers["content-type"]], [200, "application/json"], text);
      return JSON.parse(text) as Reply;
    };
    const txn = async (compare: object, success: object): Promise<unknown> =>
      (await call("/v3/kv/txn", { compare: [compare], success: [success] }))["succeeded"];

    const version = JSON.parse((await askHttp(address, "/version", "{}", { method: "GET" })).text) as Record<string, string>;
    match(`${version["etcdserver"]} ${version["etcdcluster"]}`, /^3\.\d+\.\d+ 3\.\d+\.\d+$/);
    const { members } = await call("/v3/cluster/member/list", {});
    deepEqual((members as Reply[])[0]?.["clientURLs"], [`http://${address}`]);
    const empty = await call("/v3/kv/range", { ...PREFIX, serializable: true });
    deepEqual(Object.keys(empty), ["header"]);

    const watched = { ...PREFIX, start_revision: empty.header.revision, filters: [] };
    const watch = await openHttp(address, "/v3/watch", JSON.stringify({ create_request: watched }));
    equal(watch.headers["transfer-encoding"], "chunked");
    const lines = createInterface({ input: watch })[Symbol.asyncIterator]();
    const next = async (): Promise<Reply> => JSON.parse(`${(await lines.next()).value}`).result as Reply;
    equal((await next())["created"], true, "before anything happens");

    const { ID, TTL } = await call("/v3/lease/grant", { TTL: 30 });
    match(`${ID}`, /^\d+$/);
    equal(TTL, "30");
    const put = { key: LEADER, value: base64("pg-1"), lease: ID };
    const free = { target: "CREATE", create_revision: 0, key: LEADER };
    equal(await txn(free, { request_put: put }), true);
    equal(await txn(free, { request_put: put }), undefined, "false is left out");
    const [event] = (await next())["events"] as Reply[];
    deepEqual([event?.["type"], (event?.["kv"] as Reply | undefined)?.["lease"]], [undefined, ID]);
    const renewed = async (id: unknown): Promise<unknown[]> => {
      const { result } = (await call("/v3/lease/keepalive", { ID: id })) as unknown as { readonly result: Reply };
      return [result["ID"], result["TTL"]];
    };
    deepEqual(await renewed(ID), [ID, "30"]);
    deepEqual(await renewed("123"), ["123", undefined], "one that is gone");
    await call("/v3/kv/put", { key: CONFIG, value: base64("{}") });

    const { kvs } = await call("/v3/kv/range", { ...PREFIX, serializable: true });
    const [config, leader] = kvs as Reply[];
    deepEqual([config?.["value"], "lease" in (config ?? {}), leader?.["lease"]], [base64("{}"), false, ID]);
    const unchanged = { target: "MOD", mod_revision: config?.["mod_revision"], key: CONFIG };
    equal(await txn(unchanged, { request_put: { key: CONFIG, value: "" } }), true);
    equal(await txn(unchanged, { request_put: { key: CONFIG, value: "" } }), undefined);
    const held = { target: "MOD", mod_revision: leader?.["mod_revision"], key: LEADER };
    equal(await txn(held, { request_delete_range: { key: LEADER } }), true);
    equal((await call("/v3/kv/deleterange", PREFIX))["deleted"], "1");
    const kinds: unknown[] = [];
    while (kinds.length < 4) {
      kinds.push(...((await next())["events"] as Reply[]).map(({ type }) => type));
    }
    deepEqual(kinds, [undefined, undefined, "DELETE", "DELETE"]);
    watch.destroy();
  });
});

test("OpenStack's bare numbers, and what is refused, with etcd's texts", async () => {
  await withCluster({ size: 1 }, async (cluster) => {
    const [address = ""] = cluster.endpoints;
    const key = base64("a");
    const granted = await askHttp(address, "/v3/lease/grant", '{"TTL":"60","ID":7475591113477384195}');
    ok(granted.text.includes('"ID":"7475591113477384195"'), granted.text);
    equal((await askHttp(address, "/v3/kv/put", `{"key":"${key}","lease":7475591113477384195}`)).status, 200);

    const refused = async (path: string, body: string): Promise<unknown[]> => {
      const { status, text } = await askHttp(address, path, body);
      const { error, message, code, details } = JSON.parse(text) as Record<string, unknown>;
      deepEqual([message, details], [error, []]);
      return [status, code, error];
    };
    const noLease = [404, 5, "etcdserver: requested lease not found"];
    deepEqual(await refused("/v3/kv/put", `{"key":"${key}","lease":"7"}`), noLease);
    deepEqual(await refused("/v3/kv/txn", `{"success":[{"request_put":{"key":"${key}","lease":7}}]}`), noLease);
    deepEqual(await refused("/v3/kv/lease/revoke", '{"ID":"7"}'), noLease);
    deepEqual(await refused("/v3/auth/authenticate", '{"name":"a","password":"b"}'), [412, 9, "etcdserver: authentication is not enabled"]);
    deepEqual(await refused("/v3/kv/put", "{}"), [400, 3, "etcdserver: key is not provided"]);
    deepEqual((await refused("/v3/kv/put", "{key")).slice(0, 2), [400, 3]);
    const unserved = [["maintenance/downgrade", "etcdserverpb.Maintenance/Downgrade", "Synod has no cluster version to lower"]];
    for (const [path = "", method = "", remedy = ""] of unserved) {
      deepEqual(await refused(`/v3/${path}`, "{}"), [501, 12, `no method /${method}; ${remedy}`]);
    }
    const large = base64("x".repeat(2 ** 21));
    deepEqual(await refused("/v3/kv/put", `{"key":"${key}","value":"${large}"}`), [400, 3, "etcdserver: request is too large"]);
    deepEqual(await refused("/v3/kv/put", `{"key":"${key}","value":"${large}${large}"}`), [400, 3, "etcdserver: request is too large"]);

    const plain = async (path: string, method: string): Promise<unknown[]> => {
      const { status, headers, text } = await askHttp(address, path, "", { method });
      return [status, headers["content-type"], text];
    };
    deepEqual(await plain("/v4/kv/range", "POST"), [404, "text/plain; charset=utf-8", "Not Found"]);
    deepEqual(await plain("/v3/kv/range", "GET"), [405, "text/plain; charset=utf-8", "Method Not Allowed"]);
  });
});

test("without a quorum writes and reads fail, and what Patroni relies on goes on", async () => {
  await withCluster({ size: 3, settings: { request_timeout_ms: 500 } }, async (cluster) => {
    const address = cluster.server(0).clientAddress;
    const health = async (query = ""): Promise<unknown[]> => {
      const { status, text } = await askHttp(address, `/health${query}`, "", { method: "GET" });
      return [status, JSON.parse(text)];
    };
    const probe = async (path: string): Promise<unknown[]> => {
      const { status, text } = await askHttp(address, path, "", { method: "GET" });
      return [status, text];
    };
    await cluster.clientOf(0).get("warm-up"); // the first read of new servers may take longer than the short timeout
    const checks = ["data_corruption", "serializable_read", "linearizable_read", "non_learner", "voters_connected"].map(
      (check) => `[+]${check} ok\n`,
    );
    const well = [200, { health: "true", reason: "" }];
    await until("the probes to pass", async () => {
      deepEqual(await probe("/readyz"), [200, "ok\n"]);
      deepEqual(await probe("/readyz?verbose"), [200, `${checks.join("")}ok\n`]);
      deepEqual(await health(), well);
    });
    const watched = `{"create_request":{"key":"${LEADER}"}}`;
    const watch = await openHttp(address, "/v3/watch", watched, { headers: { "grpc-metadata-hasleader": "true" } });
    await Promise.all([cluster.server(1).kill(), cluster.server(2).kill()]);

    const lines = `${Buffer.concat(await watch.toArray())}`.trimEnd().split("\n");
    const noLeader = { grpc_code: 14, http_code: 503, message: "etcdserver: no leader", http_status: "Service Unavailable", code: 14 };
    deepEqual(JSON.parse(lines.at(-1) ?? ""), { error: noLeader });
    const late = await askHttp(address, "/v3/watch", watched, { headers: { "grpc-metadata-hasleader": "true" } });
    deepEqual([late.status, JSON.parse(late.text)], [503, { error: noLeader }]);

    const range = JSON.stringify(PREFIX);
    for (const [path, body] of [["/v3/kv/put", `{"key":"${LEADER}"}`] as const, ["/v3/kv/range", range] as const]) {
      const { status, text } = await askHttp(address, path, body);
      deepEqual([status, (JSON.parse(text) as Reply)["error"]], [503, "etcdserver: request timed out"]);
    }
    equal((await askHttp(address, "/v3/kv/range", range.replace("}", ',"serializable":true}'))).status, 200);
    equal((await askHttp(address, "/v3/cluster/member/list")).status, 200);
    deepEqual(await health("?serializable=true"), well);
    const [status, { reason }] = (await health()) as [number, { reason: string }];
    equal(status, 503);
    match(reason, /^(RAFT NO LEADER|RANGE ERROR:etcdserver: request timed out)$/);
    const noQuorum = "[-]linearizable_read failed: etcdserver: request timed out\n";
    deepEqual(await probe("/readyz/linearizable_read"), [503, `${noQuorum}\n`]);
    const [notReady, text] = await probe("/readyz");
    deepEqual([notReady, `${text}`.includes(noQuorum), `${text}`.includes("[+]serializable_read ok")], [503, true, true]);
    deepEqual(await probe("/readyz?exclude=linearizable_read&exclude=unknown"), [200, "ok\n"]);
    deepEqual(await probe("/readyz/serializable_read?verbose"), [200, "[+]serializable_read ok\nok\n"]);
    deepEqual(await probe("/livez"), [200, "ok\n"], "a restart would not help");
  });
});
