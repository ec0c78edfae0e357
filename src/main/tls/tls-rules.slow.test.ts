/**
 * Who gets in by TLS, from the settings to real handshakes: issuing authorities, revocation lists, allowed hosts, versions and suites.
 * A root signs two authorities, `issuing` and `sibling`, and those sign the rest.
 */
import "@abraham/reflection";
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import * as x509 from "@peculiar/x509";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import { connect } from "../../grpc/client.ts";
import { GrpcServer } from "../../grpc/server.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import type { Security } from "../../grpc/tls/client.ts";
import { SUITES } from "../../grpc/tls/policy.ts";
import { idOf, revokedInDer } from "../../grpc/tls/revocation.ts";
import { parseSecrets, type Secret } from "../../grpc/tls/secret.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import type { RawValue } from "../settings/raw-settings.ts";
import { resolveServerConfig } from "../settings/server-config.ts";
import { ALGORITHM, type Made, make, PAST } from "../testing/made-certificates.ts";
import { Credentials } from "./credentials.ts";
import { provideSelfSigned } from "./self-signed.ts";

const folder = mkdtempSync(join(tmpdir(), "synod-tls-"));
after(() => rmSync(folder, { recursive: true }));

const METHOD = "/test.Service/Who";
const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
const [SECRET, OTHER_SECRET] = ["ab".repeat(32), "cd".repeat(32)];

/** A list in DER form that expired long ago. Its issuer's name is encoded in another way than in the certificates, as some tools do. */
async function listOf(by: Made, ...revoked: readonly Made[]): Promise<Buffer> {
  const list = await x509.X509CrlGenerator.create({
    ...{ issuer: new x509.Name([{ CN: [{ bmpString: by.name }] }]), thisUpdate: PAST, nextUpdate: PAST },
    ...{ signingKey: by.keys.privateKey, signingAlgorithm: ALGORITHM },
    entries: revoked.map(({ serial }) => ({ serialNumber: serial, revocationDate: PAST })),
  });
  return Buffer.from(list.rawData);
}

const asPem = (list: Buffer): string => `-----BEGIN X509 CRL-----\n${list.toString("base64")}\n-----END X509 CRL-----\n`;

const root = await make("root", { isCa: true });
const issuing = await make("issuing", { by: root, isCa: true, serial: "02" });
const sibling = await make("sibling", { by: root, isCa: true, serial: "03" });
const node = await make("node", { by: issuing, serial: "04", hosts: ["127.0.0.1"], uses: [serverAuth] });
const alice = await make("alice", {
  by: issuing,
  serial: "00ff00000000000000000001",
  hosts: ["*.apps.test", "fd00::7"],
  uses: [clientAuth],
});
const bob = await make("bob.apps.test", { by: issuing, serial: "05" });
const carol = await make("carol", { by: sibling, serial: alice.serial });

let files = 0;
function saved(content: string | Buffer): string {
  const path = join(folder, `file-${files++}`);
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

const CLIENTS = { cert: saved(node.cert), key: saved(node.key), client_ca: saved(issuing.cert) };
const DIALLING = { peer_client_cert: saved(alice.cert), peer_client_key: saved(alice.key) };
const PEERS = { peer_cert: CLIENTS.cert, peer_key: CLIENTS.key, peer_ca: CLIENTS.client_ca, ...DIALLING };
const BOTH = { ...CLIENTS, ...PEERS, peer_names: node.name };

function configOf(settings: Record<string, string>): ServerConfig {
  const all = Object.entries({ my_addr: "127.0.0.1:1", my_paxos: "127.0.0.1:2", replica: "127.0.0.1:2", ...settings });
  const layer = new Map<string, RawValue[]>(
    all.map(([name, value]) => [name, [{ value, isQuoted: true, origin: { layer: "flag", where: "here" } }]]),
  );
  return resolveServerConfig({ layers: [layer], warnings: [], version: "", secret: SECRET, workingDir: folder }).config;
}

const verdictOn = ({ proof, flaw }: Caller): string =>
  proof?.kind === "certificate" ? `${proof.commonName}${proof.mayBeUsers ? ", or a user" : ""}` : (proof?.kind ?? flaw ?? "nobody");

/** Both ports of a server. They answer each call with what the caller has proved. */
async function serve(t: TestContext, settings: Record<string, string>) {
  const log: string[] = [];
  const credentials = new Credentials({
    config: configOf(settings),
    random: new NodeRandom(),
    log: { log: (_, code) => void log.push(code) },
  });
  const bar = (_path: string, caller: Caller) => ({ status: GRPC_STATUS.PERMISSION_DENIED, message: verdictOn(caller) });
  const portFor = (name: "client" | "paxos") =>
    new GrpcServer({ unary: new Map([[METHOD, () => assert.fail("barred")]]), streaming: new Map(), bar, tls: () => credentials[name] });
  const ports = { client: portFor("client"), paxos: portFor("paxos"), metrics: portFor("client") };
  credentials.watch(ports, { turnedAway: () => {}, renew: () => log.push("renewed") });
  t.after(() => [credentials, ...Object.values(ports)].map((part) => part.close()));
  const [client, paxos] = [await ports.client.listen("127.0.0.1", 0), await ports.paxos.listen("127.0.0.1", 0)];
  const { port: metrics } = await ports.metrics.listen("127.0.0.1", 0);
  return { credentials, log, metrics, client: client.port, paxos: paxos.port };
}

/** The server's answer, or why there is none. With `onEnd` the connection stays open. */
function ask(port: number, security: Security, onEnd?: () => void): Promise<string> {
  return new Promise((resolve) => {
    const onConnected = async (): Promise<void> => {
      resolve((await channel.unary(METHOD, new Uint8Array())).statusMessage);
      if (onEnd === undefined) {
        channel.close();
      }
    };
    const onClosed = (reason: string, code?: string): void => {
      resolve(`${code}: ${reason}`);
      onEnd?.();
    };
    const channel = connect({ host: "127.0.0.1", port, security }, { onConnected, onClosed, onRefused: () => resolve("refused") });
  });
}

/** A caller that sends `above` after its own certificate. */
function as({ cert, key }: Made, ...above: readonly Made[]): Security {
  return { kind: "certificate", ca: issuing.cert, own: { cert: cert + above.map((one) => one.cert).join(""), key } };
}

const knowing = (...texts: readonly string[]): Security => ({ kind: "secret", secrets: parseSecrets(texts.join("\n")) as Secret[] });

/** The version and suite that a plain TLS client agrees on. */
async function agreed(port: number, options: ConnectionOptions): Promise<string> {
  const socket = connectTls({ host: "127.0.0.1", port, rejectUnauthorized: false, ca: [], ...options });
  const result = await once(socket, "secureConnect").then(
    () => `${socket.getProtocol()} ${socket.getCipher().standardName}`,
    () => "none",
  );
  socket.destroy();
  return result;
}

const UNTRUSTED = "was signed by an authority that is not trusted here";
/** For a test that waits for the end of a connection. */
const ENDS_SOON = { timeout: 20_000 };

test("an issuing authority is trusted without its root, on both sides, and admits nobody else", async (t) => {
  const { client } = await serve(t, CLIENTS);
  assert.equal(await ask(client, as(alice)), "alice");
  assert.equal(await ask(client, as(alice, issuing, root)), "alice");
  assert.equal(await ask(client, as(carol, sibling, root)), UNTRUSTED);
  assert.match(await ask(client, as(node)), /needs the extended key usage clientAuth/);
  assert.match(await ask(client, { kind: "certificate", ca: sibling.cert }), /^EUNTRUSTED: .*not trusted here/);
});

test("a certificate in the file of authorities gains no right that it lacks", async (t) => {
  const ofServers = await make("servers", { by: root, isCa: true, uses: [serverAuth] });
  const expired = await make("expired", { by: issuing, notAfter: PAST });
  const { client } = await serve(t, { ...CLIENTS, client_ca: saved(bob.cert + ofServers.cert + expired.cert + node.cert) });
  assert.equal(await ask(client, { kind: "certificate", ca: node.cert }), "nobody");
  assert.notEqual(await ask(client, as(expired)), "expired");
  assert.notEqual(await ask(client, as(node)), "node");
  assert.equal(await ask(client, as(bob)), bob.name);
  assert.notEqual(await ask(client, as(await make("eve", { by: bob }), bob)), "eve");
  assert.notEqual(await ask(client, as(await make("eve", { by: ofServers }))), "eve");
});

test("a signature that is known to be good does not count for another authority of the same name", async (t) => {
  const namesake = await make(issuing.name, { isCa: true });
  const [first, second] = [await serve(t, CLIENTS), await serve(t, { ...CLIENTS, client_ca: saved(namesake.cert) })];
  assert.equal(await ask(first.client, as(alice)), "alice");
  assert.equal(await ask(second.client, as(alice)), UNTRUSTED);
});

test("each port has its own authority and its own allowed names", async (t) => {
  const named = await serve(t, { ...CLIENTS, ...PEERS, client_names: alice.name, peer_names: bob.name });
  assert.deepEqual([await ask(named.client, as(alice)), await ask(named.paxos, as(bob))], [alice.name, bob.name]);
  assert.match(await ask(named.client, as(bob)), /not among those allowed/);
  assert.match(await ask(named.paxos, as(alice)), /not among those allowed/);
  const { client, paxos } = await serve(t, { ...CLIENTS, ...PEERS, client_ca: saved(sibling.cert) });
  assert.deepEqual([await ask(client, as(carol)), await ask(paxos, as(carol))], ["carol", UNTRUSTED]);
});

test("beside peer certificates, the secret proves a server only with peer_allow_secret", async (t) => {
  const [strict, changing] = [await serve(t, PEERS), await serve(t, { ...PEERS, peer_allow_secret: "true" })];
  assert.match(await ask(strict.paxos, knowing(SECRET)), /^EPROOF/);
  assert.equal(await ask(changing.paxos, knowing(SECRET)), "secret");
});

test("a secret that is removed loses its connections on every port, and opens no new one", ENDS_SOON, async (t) => {
  const secret_file = saved(`${SECRET}\n${OTHER_SECRET}`);
  const { client, paxos, metrics, credentials } = await serve(t, { secret_file });
  const ends: Promise<unknown>[] = [];
  for (const port of [client, paxos, metrics]) {
    const end = new AbortController();
    ends.push(once(end.signal, "abort"));
    assert.equal(await ask(port, knowing(OTHER_SECRET), () => end.abort()), "secret");
  }
  writeFileSync(secret_file, SECRET);
  credentials.reload();
  await Promise.all(ends);
  assert.match(await ask(paxos, knowing(OTHER_SECRET)), /^EOTHERSECRET/);
  assert.equal(await ask(paxos, knowing(SECRET)), "secret");
});

test(
  "a list revokes the certificates of its own authority only, also when it has expired, and ends their connections",
  ENDS_SOON,
  async (t) => {
    const client_crl = saved(asPem(await listOf(issuing)));
    const { client, metrics, credentials, log } = await serve(t, { ...CLIENTS, client_ca: saved(issuing.cert + sibling.cert), client_crl });
    const ended: string[] = [];
    assert.equal(await ask(client, as(carol), () => ended.push("carol")), "carol");
    const ends: Promise<unknown>[] = [];
    for (const port of [client, metrics]) {
      const end = new AbortController();
      ends.push(once(end.signal, "abort"));
      assert.equal(await ask(port, as(alice), () => end.abort()), "alice");
    }
    writeFileSync(client_crl, asPem(await listOf(root)) + asPem(await listOf(issuing, alice)));
    credentials.reload();
    await Promise.all(ends);
    writeFileSync(client_crl, readFileSync(client_crl).subarray(0, -40)); // half written: the previous list stays
    log.length = 0;
    credentials.reload();
    assert.deepEqual(log, ["certificate"]);
    assert.deepEqual(await Promise.all([alice, bob, carol].map((one) => ask(client, as(one)))), ["has been revoked", bob.name, "carol"]);
    assert.deepEqual(ended, []);
  },
);

test("a revoked authority takes its certificates with it, and cannot hide behind a forged one or a resumed session", async (t) => {
  const { client } = await serve(t, { ...CLIENTS, client_ca: saved(root.cert), client_crl: saved(await listOf(root, sibling)) });
  assert.equal(await ask(client, as(alice, issuing)), "alice");
  assert.equal(await ask(client, as(carol, sibling)), "has been revoked");
  const forged = await make("sibling", { by: { ...root, keys: bob.keys }, keys: sibling.keys, isCa: true, serial: "09", notAfter: PAST });
  assert.notEqual(await ask(client, as(carol, forged, sibling)), "carol");
  assert.equal(await resumes(client, { cert: carol.cert + sibling.cert, key: carol.key }), false);
});

/** Whether the session of one connection can be resumed by the next. */
async function resumes(port: number, options: ConnectionOptions): Promise<boolean> {
  const common = { host: "127.0.0.1", port, rejectUnauthorized: false, ca: [], ...options };
  const first = connectTls(common).resume();
  const [session] = await once(first, "session");
  const second = connectTls({ ...common, session });
  await once(second, "secureConnect");
  const isResumed = second.isSessionReused();
  first.destroy();
  second.destroy();
  return isResumed;
}

test("a list that is cut short is refused wherever it ends, and a changed byte gives a list or that error", async () => {
  const list = await listOf(issuing, alice, bob);
  assert.equal(revokedInDer(list).size, 2);
  for (let at = 0; at < list.length; at++) {
    assert.throws(() => revokedInDer(list.subarray(0, at)), /not a whole/);
    for (const byte of [0, 0x30, 0x80, 0x84, 0xff]) {
      try {
        revokedInDer(Buffer.from(list).fill(byte, at, at + 1));
      } catch (error) {
        assert.match(String(error), /not a whole/);
      }
    }
  }
  assert.throws(() => revokedInDer(Buffer.from(new x509.X509Certificate(bob.cert).rawData)), /not a whole/);
});

test("a list names exactly its serial numbers, however they are padded, and adds to another only with a new one", async () => {
  const listed = async (...serials: readonly string[]) =>
    revokedInDer(await listOf(issuing, ...serials.map((serial) => ({ ...bob, serial }))));
  const serials = ["01", "7f", "0080", "0100", "00ff00", "010000", "0102030405", `7f${"ee".repeat(19)}`];
  const ids = await Promise.all(
    serials.map(async (serial) => idOf(new X509Certificate((await make("one", { by: issuing, serial })).cert))),
  );
  for (const left of serials) {
    const list = await listed(...serials.filter((serial) => serial !== left));
    assert.deepEqual(
      serials.filter((_, at) => !list.has(ids[at] ?? "")),
      [left],
    );
    assert.deepEqual([list.addsTo(await listed(...serials)), (await listed(left)).addsTo(list)], [false, true]);
  }
  const list = await listOf(issuing, { ...bob, serial: "112233" });
  const padded = Buffer.from(list.toString("hex").replace("0203112233", "0203000080"), "hex");
  assert.equal(revokedInDer(padded).has(ids[serials.indexOf("0080")] ?? ""), true);
});

test("allowed hosts are compared with the alternative names, never with the common name", async (t) => {
  for (const client_cert_hosts of ["db1, BOB.apps.test.", "[fd00:0::7]"]) {
    const { client } = await serve(t, { ...CLIENTS, client_cert_hosts });
    assert.equal(await ask(client, as(alice)), "alice");
    assert.match(await ask(client, as(bob)), /^is valid for none of the allowed hosts/);
  }
});

test("servers call with a certificate of their own for that, and neither admit nor call a revoked one", async (t) => {
  const peer_crl = saved(await listOf(issuing));
  const { paxos, credentials, log } = await serve(t, { ...PEERS, peer_crl, peer_cert_hosts: "db.apps.test" });
  assert.equal(await ask(paxos, credentials.security), "alice");
  assert.match(await ask(paxos, as(bob)), /none of the allowed hosts/);
  writeFileSync(peer_crl, await listOf(issuing, node, alice));
  credentials.reload();
  assert.ok(log.includes("renewed"));
  assert.equal(await ask(paxos, as(alice)), "has been revoked");
  assert.match(await ask(paxos, credentials.security), /^EPROOF: .*its certificate has been revoked/);
});

test("at my_paxos a certificate may be a user's if client_ca stands anywhere above it, unless the servers are named", async (t) => {
  const twin = await make(issuing.name, { by: sibling, isCa: true, keys: issuing.keys, notAfter: PAST });
  const viaIssuing = { ...alice, cert: alice.cert + issuing.cert };
  const [ofIssuing, ofRoot, ofSibling] = [saved(issuing.cert), saved(root.cert), saved(sibling.cert)];
  for (const [more, caller, expected] of [
    [{}, alice, "alice, or a user"],
    [{ client_ca: saved(sibling.cert + issuing.cert) }, alice, "alice, or a user"],
    [{ client_ca: ofIssuing, peer_ca: ofRoot }, viaIssuing, "alice, or a user"],
    [{ client_ca: ofRoot }, alice, "alice, or a user"],
    [{ client_ca: saved(twin.cert) }, alice, "alice, or a user"],
    [{ client_ca: saved(alice.cert) }, alice, "alice, or a user"],
    [{ client_crl: saved(await listOf(issuing, alice)) }, alice, "alice, or a user"],
    [{ client_ca: ofSibling }, alice, "alice"],
    [{ client_ca: ofSibling, peer_ca: ofRoot }, viaIssuing, "alice"],
    [{ peer_names: "alice" }, alice, "alice"],
    [{ peer_cert_hosts: "db.apps.test" }, alice, "alice"],
  ] as const) {
    const { paxos } = await serve(t, { ...CLIENTS, ...PEERS, ...more });
    assert.equal(await ask(paxos, as(caller)), expected, JSON.stringify(more));
  }
});

test("a running server that takes the clients' CA into that of servers does not take users for servers", async (t) => {
  const peer_ca = saved(sibling.cert);
  const { credentials, paxos } = await serve(t, { ...CLIENTS, ...PEERS, peer_ca });
  writeFileSync(peer_ca, sibling.cert + issuing.cert);
  credentials.reload();
  assert.equal(await ask(paxos, as(alice)), "alice, or a user");
});

test("the proof of the secret holds only with the certificate that it was made for", async (t) => {
  const { credentials } = await serve(t, { ...CLIENTS, ...PEERS });
  const shows = ({ cert }: Made, headers = credentials.secretHeaders) =>
    credentials.showsSecret(headers, new X509Certificate(cert).fingerprint256);
  assert.deepEqual([shows(alice), shows(bob), shows(alice, [["synod-secret-proof", "00"]])], [true, false, false]);
});

test("only the listed suites are offered with TLS 1.2, on both ports; TLS 1.3 and the secret keep theirs", async (t) => {
  const listed = ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"];
  const { client, paxos } = await serve(t, { ...BOTH, cipher_suites: `${listed[1]},TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305` });
  for (const port of [client, paxos]) {
    const offered = await Promise.all([...SUITES.values()].map((ciphers) => agreed(port, { ciphers, maxVersion: "TLSv1.2" })));
    assert.deepEqual(
      offered.filter((one) => one !== "none"),
      listed.map((suite) => `TLSv1.2 ${suite}`),
    );
    assert.match(await agreed(port, {}), /^TLSv1.3/);
  }
  assert.equal(await ask(client, knowing(SECRET)), "secret");
});

test("the bounds of the version hold on both ports, and for calls to other servers", async (t) => {
  const newer = await serve(t, { ...BOTH, tls_min_version: "TLS1.3" });
  const older = await serve(t, { ...BOTH, tls_max_version: "TLS1.2" });
  for (const port of ["client", "paxos"] as const) {
    assert.equal(await agreed(newer[port], { maxVersion: "TLSv1.2" }), "none");
    assert.match(await agreed(newer[port], {}), /^TLSv1.3/);
    assert.match(await agreed(older[port], {}), /^TLSv1.2/);
  }
  assert.match(await ask(older.paxos, newer.credentials.security), /allows no version of TLS/);
  assert.match(await ask(newer.paxos, older.credentials.security), /allows no version of TLS/);
});

test("the secret works with TLS 1.3: callers find the version, and the secret that both know", async (t) => {
  const [newer, usual] = [await serve(t, { ...CLIENTS, tls_min_version: "TLS1.3" }), await serve(t, {})];
  assert.equal(await ask(newer.paxos, newer.credentials.security), "secret");
  assert.equal(await ask(usual.paxos, newer.credentials.security), "secret");
  const outcomes = async (port: number, security: Security, count: number): Promise<string> =>
    count === 0 ? "" : `${(await ask(port, security)).replace(/:.*/, "")} ${await outcomes(port, security, count - 1)}`.trim();
  for (const port of [newer.client, newer.paxos]) {
    assert.equal(await outcomes(port, knowing(OTHER_SECRET, SECRET), 4), "EDIALAGAIN EDIALAGAIN secret secret");
    assert.equal(await outcomes(port, knowing(OTHER_SECRET), 2), "EDIALAGAIN EOTHERSECRET");
  }
});

test("with TLS 1.3, the fingerprint of the secret proves nothing without its key", async (t) => {
  const { client, credentials } = await serve(t, { ...CLIENTS, tls_min_version: "TLS1.3" });
  const secrets = credentials.secrets.map(({ fingerprint }) => ({ fingerprint, key: new Uint8Array(32) }));
  const policy = { minVersion: "TLSv1.3", maxVersion: "TLSv1.3" } as const;
  assert.match(await ask(client, { kind: "secret", secrets, policy }), /^E[A-Z_]+: /);
  assert.equal(await resumes(client, {}), false, "a resumed session would look like the secret");
});

test("a self-signed certificate is made once, and anew for another host or before it expires", async (t) => {
  const settings = { self_signed: "true", data_dir: "data" };
  const [cert = "", key = ""] = ["cert.pem", "key.pem"].map((name) => join(folder, "data", "fixtures", "client", name));
  const provided = async (more: Record<string, string> = {}): Promise<string> => {
    await provideSelfSigned(configOf({ ...settings, ...more }), { log: () => {} });
    return readFileSync(cert, "utf8");
  };
  const first = await provided({ self_signed_years: "3" });
  assert.equal(Math.round((new x509.X509Certificate(first).notAfter.getTime() - Date.now()) / 86_400_000), 3 * 365);
  assert.equal(statSync(key).mode & 0o777, 0o600);
  assert.equal(await ask((await serve(t, settings)).client, { kind: "certificate", ca: first }), "nobody");
  assert.equal(await provided(), first);
  assert.notEqual(await provided({ my_addr: "db1:1" }), first);
  const ending = await make("old", { hosts: ["localhost", "127.0.0.1", "::1"], notAfter: new Date(Date.now() + 86_400_000) });
  writeFileSync(cert, ending.cert);
  writeFileSync(key, ending.key);
  assert.notEqual(await provided(), ending.cert);
});

test("a setting that cannot be obeyed is refused or warned of", () => {
  const [good = ""] = SUITES.keys();
  const warned = (settings: Record<string, string>): string => configOf(settings).warnings.join();
  for (const name of ["client_crl", "client_cert_hosts"]) {
    assert.throws(() => configOf({ [name]: "x" }), /has no effect without client_ca/);
  }
  for (const name of ["peer_crl", "peer_cert_hosts", "peer_names"]) {
    assert.match(warned({ [name]: "x" }), new RegExp(`^${name} \\(here\\) has no effect without`));
  }
  assert.match(warned({ ...CLIENTS, self_signed: "true" }), /no effect, because cert is set/);
  assert.match(
    warned({ cipher_suites: `${good},TLS_AES_128_GCM_SHA256,TLS_RSA_WITH_RC4_128_SHA` }),
    /not offer: TLS_RSA_WITH_RC4_128_SHA$/,
  );
  assert.match(warned({ cipher_suites: good, tls_min_version: "TLS1.3" }), /no effect/);
  const misspelled = { cipher_suites: SUITES.get(good) ?? "" };
  for (const certificate of [CLIENTS, PEERS]) {
    assert.throws(() => configOf({ ...certificate, ...misspelled }), { message: /no suite that Synod offers/, hint: good });
  }
  assert.match(warned(misspelled), /has suites that Synod does not offer/);
  assert.throws(() => configOf({ tls_min_version: "TLS1.3", tls_max_version: "TLS1.2" }), /is above/);
  assert.throws(() => configOf({ ...CLIENTS, peer_client_cert: "c" }), /peer_client_key is not/);
});

test("a SYNOD_SECRET that is too short stops the start", () => {
  const config = { ...configOf({}), secret: "short" };
  assert.throws(() => new Credentials({ config, random: new NodeRandom(), log: { log: () => {} } }), /SYNOD_SECRET cannot be used/);
});
