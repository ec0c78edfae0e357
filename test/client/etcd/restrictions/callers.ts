/** Certificates, and callers that try each way into an address. None of them is a client of ours. */
import "@abraham/reflection";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { connect } from "node:http2";
import { request as requestByTls } from "node:https";
import { join } from "node:path";
import type { ConnectionOptions } from "node:tls";
import * as x509 from "@peculiar/x509";
import { present } from "../../../../src/base/assert.ts";
import { temporaryFolder } from "../../../../src/base/testing/temporary-folder.ts";
import { finishCall, openCall } from "../../../support/http2-call.ts";
import { ca, hosts, leaf, pairOf, uses } from "../certificate-table.ts";

const folder = temporaryFolder();
export const file = (name: string): string => join(folder, name);

const [by, other] = [await ca("clients"), await ca("other")];
const MADE = {
  server: await leaf({ by }, "CN=server"),
  "server-only": await leaf({ by, with: [uses(x509.ExtendedKeyUsage.serverAuth)] }, "CN=server"),
  good: await leaf({ by, with: [hosts("good.test")] }, "CN=good"),
  doe: await leaf({ by }, "CN=Doe\\, good"),
  foreign: await leaf({ by: other }, "CN=good"),
};
for (const [name, made] of Object.entries({ ...MADE, ca: by })) {
  writeFileSync(file(`${name}.crt`), pairOf([made]).cert);
  writeFileSync(file(`${name}.key`), pairOf([made]).key);
}
const list = await x509.X509CrlGenerator.create({
  issuer: by.name,
  signingKey: by.keys.privateKey,
  signingAlgorithm: { name: "ECDSA", hash: "SHA-256" },
  nextUpdate: new Date(Date.now() + 86_400_000),
  entries: [{ serialNumber: new x509.X509Certificate(MADE.doe.pem).serialNumber }],
});
writeFileSync(file("doe.crl"), Buffer.from(list.rawData));

type Caller = { readonly tls?: ConnectionOptions; readonly host?: string };

const CALLERS: Readonly<Record<string, Caller>> = {
  plain: {},
  named: { host: "listed.test" },
  anonymous: { tls: {} },
  good: { tls: pairOf([MADE.good]) },
  doe: { tls: pairOf([MADE.doe]) },
  foreign: { tls: pairOf([MADE.foreign]) },
  tls12: { tls: { ...pairOf([MADE.good]), maxVersion: "TLSv1.2", ciphers: "ECDHE-ECDSA-AES128-GCM-SHA256" } },
  tls13: { tls: { ...pairOf([MADE.good]), minVersion: "TLSv1.3" } },
};
const callerNamed = (who: string): Caller => present(CALLERS[who], "the caller is listed");
const UPGRADE = {
  connection: "Upgrade",
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": btoa("16 random bytes."),
};

async function readsByGrpc(port: number, { tls }: Caller): Promise<boolean> {
  const session = connect(`http${tls ? "s" : ""}://127.0.0.1:${port}`, { ...tls, rejectUnauthorized: false }).on("error", () => {});
  try {
    await once(session, "connect");
    return (await finishCall(openCall(session, "/etcdserverpb.KV/Range"), Uint8Array.of(0x0a, 1, 0x61))).grpc === "0";
  } catch {
    return false;
  } finally {
    session.destroy();
  }
}

/** A POST with `body`, or else a GET. With `UPGRADE`, `body` is a message, and must create a watcher. */
function succeeds(port: number, { tls, host = "127.0.0.1" }: Caller, path: string, { body = "", headers = {} } = {}): Promise<boolean> {
  const isPost = body !== "" && headers !== UPGRADE;
  const options = { ...tls, host: "127.0.0.1", port, path, method: isPost ? "POST" : "GET", headers: { ...headers, host }, agent: false };
  return new Promise((resolve) => {
    (tls ? requestByTls : request)({ ...options, rejectUnauthorized: false }, (answer) => resolve(answer.resume().statusCode === 200))
      .on("upgrade", (_, socket) => {
        socket.on("error", () => {}).on("close", () => resolve(false));
        socket.once("data", (frame) => {
          resolve(String(frame).includes('"created":true'));
          socket.destroy();
        });
        socket.write(Buffer.concat([Buffer.of(0x81, 0x80 | body.length, 0, 0, 0, 0), Buffer.from(body)]));
      })
      .on("error", () => resolve(false))
      .end(isPost ? body : undefined);
  });
}

const WAYS: Readonly<Record<string, (port: number, caller: Caller) => Promise<boolean>>> = {
  grpc: readsByGrpc,
  json: (port, caller) => succeeds(port, caller, "/v3/kv/range", { body: '{"key":"YQ=="}' }),
  websocket: (port, caller) => succeeds(port, caller, "/v3/watch", { body: '{"create_request":{"key":"YQ=="}}', headers: UPGRADE }),
  health: (port, caller) => succeeds(port, caller, "/health"),
  metrics: (port, caller) => succeeds(port, caller, "/metrics"),
};

export function getsIn(port: number, who: string, way: string): Promise<boolean> {
  return present(WAYS[way], "the way is listed")(port, callerNamed(who));
}

/** Each caller and way that gets in, such as `good grpc`. */
export async function admittedAt(port: number): Promise<readonly string[]> {
  const admitted: string[] = [];
  for (const [who, caller] of Object.entries(CALLERS)) {
    const tries = Object.entries(WAYS).map(async ([way, passes]) => ((await passes(port, caller)) ? [`${who} ${way}`] : []));
    admitted.push(...(await Promise.all(tries)).flat());
  }
  return admitted;
}

export const showsConsole = (port: number): Promise<boolean> => succeeds(port, {}, "/");
export const isAlive = (port: number, who: string): Promise<boolean> => succeeds(port, callerNamed(who), "/livez");
