/** What a real server tells of its callers' certificates, in `synod top` and in its metrics. */
import { deepEqual, doesNotMatch, equal } from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { KV, Watch } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { startServer } from "../../../src/main/embedded/index.ts";
import { FUTURE, type Made, make } from "../../../src/main/testing/made-certificates.ts";
import { askHttp } from "../../support/http-ask.ts";
import { freePorts, SECRET, synod } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { bytes } from "./people.ts";
import { Visitor } from "./visitor.ts";

const yearOf = (year: number): Date => new Date(Date.UTC(year, 0, 1));
const fingerprintOf = ({ cert }: Made): string => new X509Certificate(cert).fingerprint256;

test("verified certificates are listed, whatever their protocol, until they are renewed or their CA is removed", async (t) => {
  const folder = temporaryFolder();
  const saved = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const [old, next, foreign] = [await make("CA", { isCa: true }), await make("CA", { isCa: true }), await make("CA", { isCa: true })];
  const issuing = await make("Issuing", { by: next, isCa: true, notAfter: yearOf(2103) });
  const own = await make("server", { by: next, hosts: ["127.0.0.1"] });
  const [port] = await freePorts(1);
  const files = { cert: saved("cert", own.cert), key: saved("key", own.key), clientCa: saved("ca", old.cert + next.cert) };
  const secretFile = saved("secret", SECRET);
  const server = await startServer({ inMemory: true, ...files, secretFile, metricsListen: [`127.0.0.1:${port}`] });
  t.after(() => server.stop());
  const address = server.endpoint.replace("https://", "");

  const visitor = async (name: string, by: Made, notAfter: Date): Promise<Visitor> => {
    const { cert, key } = await make(name, { by, notAfter });
    const chain = by === issuing ? cert + issuing.cert : cert;
    const made = new Visitor(address, { security: { kind: "certificate", ca: next.cert, own: { cert: chain, key } } });
    t.after(() => made.close());
    return made;
  };
  const awaitState = (year: number, expected: ReadonlyArray<readonly unknown[]>): Promise<true> =>
    until("the certificates", async () => {
      const words = ["top", "--by=caller", "-n1", "--interval=100ms", `--endpoints=${address}`, `--secret-file=${secretFile}`];
      const listed: Array<Record<string, string>> = JSON.parse((await synod(words)).stdout).certificates;
      const rows = listed.map(({ user, issuer, ca, expires = "", connections }) => [
        user,
        issuer,
        ca,
        Number.parseInt(expires, 10),
        connections,
      ]);
      deepEqual(rows, expected);
      const { text } = await askHttp(`127.0.0.1:${port}`, "/metrics", "", { method: "GET" });
      equal(/^synod_caller_certificate_expiry_timestamp_seconds (.*)/m.exec(text)?.[1], String(yearOf(year).getTime() / 1000));
      doesNotMatch(text, /nightly|CN=/);
      return true as const;
    });
  const key = { key: bytes("a") };

  await (await visitor("stranger", foreign, yearOf(2100))).grpc(KV.method.range, key);
  await (await visitor("nightly", old, yearOf(2101))).json(KV.method.range, key, "/v3/kv/range");
  const watch = (await visitor("page", old, yearOf(2102))).open(
    "WebSocket",
    Watch.method.watch,
    {
      requestUnion: { case: "createRequest", value: key },
    },
    "/v3/watch",
  );
  const idle = await visitor("idle", issuing, FUTURE);
  await idle.call(KV.method.range, key);
  await awaitState(2101, [
    ["nightly", "CN=CA", fingerprintOf(old), 2101, 0],
    ["page", "CN=CA", fingerprintOf(old), 2102, 1],
    ["idle", "CN=Issuing", fingerprintOf(next), 2103, 1],
  ]);

  await (await visitor("nightly", next, yearOf(2104))).json(KV.method.range, key, "/v3/kv/range");
  watch.close();
  idle.close();
  const lasting = [
    ["idle", "CN=Issuing", fingerprintOf(next), 2103, 0],
    ["nightly", "CN=CA", fingerprintOf(next), 2104, 0],
  ];
  await awaitState(2102, [["page", "CN=CA", fingerprintOf(old), 2102, 0], ...lasting]);

  saved("ca", next.cert);
  await awaitState(2103, lasting);
});
