/**
 * Shows each certificate of the table to Synod's TLS, by real handshakes within this process: as a caller's, and as a server's where that
 * verdict differs. certificates.slow.test.ts does so with whole servers, both versions of TLS, and etcd.
 */
import assert from "node:assert/strict";
import { generateKeyPairSync, KeyObject, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, createServer, type Server } from "node:net";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { type ConnectionOptions, connect, createServer as createTlsServer, type TLSSocket } from "node:tls";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { certificatesIn, hasChain } from "../../../src/grpc/tls/chain.ts";
import { openSocket } from "../../../src/grpc/tls/client.ts";
import { idOf } from "../../../src/grpc/tls/revocation.ts";
import { TlsServer } from "../../../src/grpc/tls/server.ts";
import { sign } from "../../../src/main/tls/x509.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { ca, GOOD, leaf, type Made, pairOf, ROWS, raw, SERVER_NAME, TRUSTED, type Verdict } from "./certificate-table.ts";

const HOST = "127.0.0.1";
const CA = TRUSTED.map(({ pem }) => pem).join("");
/** Lets the test's own end show what OpenSSL would not, and add no issuers. */
const LAX = { ciphers: "DEFAULT@SECLEVEL=0", ca: [], rejectUnauthorized: false, ALPNProtocols: ["h2"] };
const ADMITTED = "admitted";

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, HOST), "listening");
  return (server.address() as AddressInfo).port;
}

const tls = new TlsServer({ secrets: [], certificate: pairOf([GOOD]), callerCa: CA, callerNames: ["alice"], handshakeMsMax: PATIENCE_MS });
/** Tells each caller its verdict. */
const judge = createServer({ noDelay: true }, (socket) =>
  socket.once("data", (first: Buffer) =>
    tls.handshake(socket, first, (secure, { proof, flaw }) =>
      secure.once("data", () => secure.end(proof === null ? `its certificate ${flaw}` : ADMITTED)),
    ),
  ),
);
const port = await listen(judge.unref());
after(() => judge.close());

function call(options: ConnectionOptions): TLSSocket {
  const socket = connect({ host: HOST, port, ...LAX, ...options });
  socket.setNoDelay().write("?");
  return socket;
}

async function dial(shown: readonly Made[]): Promise<string> {
  const server = createTlsServer({ ...LAX, ...pairOf(shown) }, (socket) => socket.on("error", () => {}).end(ADMITTED));
  const socket = openSocket(HOST, await listen(server), { kind: "certificate", ca: CA, serverName: SERVER_NAME });
  return text(socket)
    .catch(String)
    .finally(() => server.close());
}

function check(outcome: string, verdict: Verdict): void {
  verdict === true ? assert.equal(outcome, ADMITTED) : assert.match(outcome, verdict);
}

for (const { title, shown, synod, asServer } of ROWS) {
  const skip = synod === true && !title.startsWith("an ordinary") && ONLY_IN_FULL; // the gate needs only the refusals, and a control
  test(`${title}: ${synod === true ? "admitted" : "refused"} as a caller`, { skip }, async () => {
    check(await text(call(pairOf(shown))), synod);
  });
  if (asServer !== undefined) {
    test(`${title}: ${asServer === true ? "admitted" : "refused"} as a server`, async () => check(await dial(shown), asServer));
  }
}

test("hasChain refuses an unusual key, an extension that it cannot read, and a CA that is revoked or damaged", async () => {
  const by = await ca("root");
  const passes = (pem: string, anchor = by.pem, revoked?: ReadonlySet<string>): boolean =>
    hasChain([new X509Certificate(pem)], { anchors: certificatesIn(anchor), use: "clientAuth", revoked });
  const onCurve = (namedCurve: string): Promise<string> => {
    const authority = { cert: by.pem, key: KeyObject.from(by.keys.privateKey) };
    return sign({ kind: "user", name: "alice" }, generateKeyPairSync("ec", { namedCurve }).privateKey, new Date("2120-01-01"), authority);
  };
  const good = await onCurve("P-384");
  assert.deepEqual([passes(good), passes(await onCurve("secp256k1"))], [true, false]);
  assert.equal(passes(good, by.pem, new Set([idOf(new X509Certificate(by.pem))])), false);
  assert.equal(passes(good, by.pem.replace("MII", "AAA")), false);
  const unreadable = {
    "critical names, all of an unknown kind": raw("2.5.29.17", "300488022a03"),
    "a key usage that is no bit string": raw("2.5.29.15", "0500"),
    "clientAuth as a string of bytes": raw("2.5.29.37", "300a04082b06010505070302"),
  };
  for (const [title, extension] of Object.entries(unreadable)) {
    const made = await leaf({ by, with: [extension] });
    assert.equal(passes(made.pem), false, title);
  }
});
