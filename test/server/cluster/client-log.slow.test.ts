/** An operator finds a troublesome client in the log of a real server that has etcd's flags. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:http2";
import { createConnection } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { KV, RangeRequest_SortOrder, RangeRequest_SortTarget } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { splitAddress } from "../../../src/base/address.ts";
import { BalancingClient } from "../../support/balancing-client.ts";
import { askHttp } from "../../support/http-ask.ts";
import { ROOT } from "../../support/processes.ts";
import { withServers } from "../../support/stores.ts";
import { until, within } from "../../support/wait.ts";

const pem = (name: string): string => join(ROOT, "src/grpc/testdata", `${name}.pem`);

test("--warning-apply-duration logs a slow read with its address, keys, size and time, and never a value", (t) =>
  withServers("Synod", { byEtcdFlags: true, etcdFlags: ["--warning-apply-duration", "1ms"] }, async (servers) => {
    const client = new BalancingClient(servers.endpoints);
    t.after(() => client.close());
    for (let i = 0; i < 20; i++) {
      await client.call(KV.method.put, { key: Buffer.from(`big/${i}`), value: Buffer.alloc(1_000_000, "private") }, 30_000);
    }
    const sorted = { sortOrder: RangeRequest_SortOrder.DESCEND, sortTarget: RangeRequest_SortTarget.VALUE };
    const answer = await client.call(KV.method.range, { key: Buffer.from("big/"), rangeEnd: Buffer.from("big0"), ...sorted }, 30_000);
    equal(answer?.kvs.length, 20);
    const server = servers.cluster.server(0);
    const [line] = await until("the line", () => /.*slow-call.*KV\/Range.*/.exec(server.log));
    match(line, /"big\/".*"big0".*A call of 127\.0\.0\.1:\d+ took \d+ ms, and its answer has 19\.1 MiB/);
    match(server.log, /slow-call.*KV\/Put.*big\//);
    doesNotMatch(server.log, /private/);
  }));

const WANTS_CERTIFICATES = {
  byEtcdFlags: true,
  etcdFlags: ["--cert-file", pem("server"), "--key-file", pem("server-key"), "--trusted-ca-file", pem("ca"), "--client-cert-auth"],
  waits: false,
};

test("a client without a certificate is logged once, with its address and the reason; a TCP probe is not", () =>
  withServers("Synod", WANTS_CERTIFICATES, async (servers) => {
    const server = servers.cluster.server(0);
    await until("the start", () => /caught-up/.exec(server.log));
    const probe = createConnection(splitAddress(server.clientAddress));
    await once(probe.end().resume(), "close");
    for (let call = 0; call < 3; call++) {
      const { text } = await askHttp(server.clientAddress, "/v3/maintenance/status", "{}", { ca: readFileSync(pem("ca"), "utf8") });
      match(text, /You showed no certificate/);
    }
    const lines = await until("the line", () => server.log.match(/.*client-refused.*/g));
    equal(lines.length, 1, server.log);
    match(lines.join(), /"caller":"127\.0\.0\.1:\d+".*it showed no certificate/);
  }));

test("a refused certificate is named in the log, and its connection is ended, so that the client can show a renewed one", () =>
  withServers("Synod", WANTS_CERTIFICATES, async (servers) => {
    const server = servers.cluster.server(0);
    await until("the start", () => /caught-up/.exec(server.log));
    const read = (name: string): string => readFileSync(pem(name), "utf8");
    const [ca, own] = [read("ca"), { cert: read("other"), key: read("other-key") }];

    const { status, headers } = await askHttp(server.clientAddress, "/v3/kv/range", "{}", { ca, own });
    deepEqual([status, headers.connection], [401, "close"]);
    for (const [path, type] of [
      ["/etcdserverpb.KV/Range", "application/grpc"],
      ["/v3/kv/range", "application/json"],
    ]) {
      const session = connect(`https://${server.clientAddress}`, { ca, ...own });
      const call = session.request({ ":method": "POST", ":path": path, "content-type": type, te: "trailers" });
      const [[answer]] = await within("GOAWAY", Promise.all([once(call.end("{}").resume(), "response"), once(session, "goaway")]));
      equal(answer["grpc-status"] ?? answer[":status"], type === "application/grpc" ? "16" : 401);
      session.destroy();
    }

    const [line] = await until("the line", () => /.*client-refused.*/.exec(server.log));
    const { commonName, issuer, serial, validTo } = JSON.parse(line);
    const shown = new X509Certificate(own.cert);
    deepEqual([`CN=${commonName}`, issuer, serial, validTo], [shown.subject, shown.issuer, shown.serialNumber, shown.validTo]);
  }));
