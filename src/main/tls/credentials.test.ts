/**
 * Tests the TLS of both ports with certificates on a real disk. An unusable file is refused with its setting and a remedy. A changed file
 * takes effect at once and ends the connections of a removed authority; a broken change is ignored.
 */
import assert from "node:assert/strict";
import { appendFileSync, copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect as connectTls } from "node:tls";
import type { ServerConfig } from "../../core/server/terms/config.ts";
import type { Logger } from "../../core/server/terms/logger.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import type { CallStatus, Channel } from "../../grpc/channel.ts";
import { connect } from "../../grpc/client.ts";
import { GrpcServer } from "../../grpc/server.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import type { Security } from "../../grpc/tls/client.ts";
import { secretOf } from "../../grpc/tls/secret.ts";
import { NodeRandom } from "../adapters/node-random.ts";
import { exposureOf } from "../listeners.ts";
import { CLIENT_SETTINGS, expiryText, PEER_SETTINGS, readCertificates } from "./certificate-files.ts";
import { Credentials } from "./credentials.ts";

const testdata = join(import.meta.dirname, "../../grpc/testdata");
const SECRET = "ab".repeat(32);
const POLICY = { tlsMinVersion: "TLS1.2", tlsMaxVersion: "TLS1.3", cipherSuites: null } as const;

/** A folder with the files of a port: copies of testdata/ under the names of the settings. */
class Files {
  readonly folder: string;
  readonly paths: { readonly cert: string; readonly key: string; readonly ca: string };

  constructor(context: TestContext) {
    this.folder = mkdtempSync(join(tmpdir(), "synod-certificates-"));
    context.after(() => rmSync(this.folder, { recursive: true }));
    const at = (name: string): string => join(this.folder, name);
    this.paths = { cert: at("cert"), key: at("key"), ca: at("ca") };
    this.put("server", "ca");
  }

  put(pair: string, ca: string): void {
    copyFileSync(join(testdata, `${pair}.pem`), this.paths.cert);
    copyFileSync(join(testdata, `${pair}-key.pem`), this.paths.key);
    copyFileSync(join(testdata, `${ca}.pem`), this.paths.ca);
  }
}

test("files that cannot work are refused with their setting and the remedy", (context) => {
  const files = new Files(context);
  const { paths } = files;
  const good = readCertificates(paths, CLIENT_SETTINGS);
  const told = (names = CLIENT_SETTINGS): string => {
    try {
      return readCertificates(paths, names, good).dates[0].validTo;
    } catch (error) {
      assert.ok(error instanceof StorageFailure);
      return error.message.replaceAll(`${files.folder}/`, "");
    }
  };
  assert.match(told(), /GMT$/);
  writeFileSync(paths.ca, `\ufeff${readFileSync(paths.ca, "utf8").replaceAll("\n", "\r")}`);
  assert.match(told(), /GMT$/);
  copyFileSync(join(testdata, "client-key.pem"), paths.key);
  assert.match(
    told(),
    /^key: this file cannot be used as key \(etcd's --key-file\): it is not the key of the certificate cert \[.*Set cert and key to a pair\.$/,
  );
  writeFileSync(paths.key, "nothing");
  assert.match(told(PEER_SETTINGS), /^key: this file cannot be used as peer_key \(etcd's --peer-key-file\): .*without a passphrase\.$/);
  files.put("expired", "ca");
  assert.match(told(), /^cert: .* as cert \(.*\): the certificate expired on Jan {2}1 00:00:00 2021 GMT/);
  const expired = readCertificates(paths, CLIENT_SETTINGS); // at a start, and from then on, it is taken
  assert.deepEqual(readCertificates(paths, CLIENT_SETTINGS, expired), expired);
  files.put("server", "server-key");
  assert.match(told(), /^ca: .* as client_ca \(.*\): it holds no certificate/);
  rmSync(paths.cert);
  assert.match(told(), /^cert: .*ENOENT.*Give this user the right to read it, or name another file with cert\.$/);
});

/** A call that never ends by itself. */
const WATCH = "/test.Service/Watch";

type Running = { readonly credentials: Credentials; readonly port: number; readonly log: string[] };

/** Starts two ports that only complete the TLS handshake; `port` is that of my_addr. */
async function guard(context: TestContext, { paths }: Files): Promise<Running> {
  const log: string[] = [];
  const logger: Logger = { log: (level, _code, text) => void log.push(`${level}: ${text}`) };
  const config = { ...POLICY, secretFile: "", secret: SECRET, clientCertificate: paths, peerNames: null, peerCertificate: null };
  const credentials = new Credentials({ config, random: new NodeRandom(), log: logger });
  const services = { unary: new Map(), streaming: new Map([[WATCH, () => {}]]) };
  const client = new GrpcServer({ ...services, tls: () => credentials.client });
  const paxos = new GrpcServer({ ...services, tls: () => credentials.paxos });
  credentials.watch({ client, paxos }, { turnedAway: () => {}, renew: () => {} });
  context.after(() => {
    credentials.close();
    client.close();
  });
  return { credentials, port: (await client.listen("127.0.0.1", 0)).port, log };
}

/** An open connection, and a promise of its end. */
function open(port: number, security: Security): Promise<{ readonly channel: Channel; readonly ended: Promise<string> }> {
  return new Promise((resolve, reject) => {
    const ended = new Promise<string>((end) => {
      const channel = connect(
        { host: "127.0.0.1", port, security },
        {
          onConnected: () => resolve({ channel, ended }),
          onRefused: () => reject(new Error("refused")),
          onClosed: (reason) => {
            end(reason);
            reject(new Error(reason));
          },
        },
      );
    });
  });
}

/** The name in the certificate that new connections get. */
function nameOf(port: number): Promise<string | string[] | undefined> {
  return new Promise((resolve) => {
    const socket = connectTls({ host: "127.0.0.1", port, rejectUnauthorized: false }, () => {
      resolve(socket.getPeerCertificate().subject.CN);
      socket.destroy();
    });
  });
}

test("new files hold for new connections; a wrong one changes nothing; an authority that is gone ends its callers", {
  timeout: 20_000,
}, async (context) => {
  const files = new Files(context);
  const { credentials, port, log } = await guard(context, files);
  const own = readCertificates(
    { ...files.paths, cert: join(testdata, "client.pem"), key: join(testdata, "client-key.pem") },
    CLIENT_SETTINGS,
  ).own;
  const certified = await open(port, { kind: "certificate", trustsAnyone: true, own });
  const operator = await open(port, { kind: "secret", secrets: [secretOf(Buffer.from(SECRET, "hex"))] });
  context.after(() => operator.channel.close());
  const answers = async ({ channel }: typeof certified): Promise<boolean> =>
    (await channel.unary("/test.Service/Nothing", new Uint8Array())).status === GRPC_STATUS.UNIMPLEMENTED;

  copyFileSync(join(testdata, "other.pem"), files.paths.cert);
  credentials.reload();
  assert.match(log.join("\n"), /error: .*it is not the key of the certificate.* The previous certificate stays in use\./);
  assert.equal(await nameOf(port), "server");

  const watch = new Promise<CallStatus>((onEnd) => certified.channel.open(WATCH, { onMessage: () => {}, onEnd }));
  files.put("other", "ca");
  appendFileSync(files.paths.ca, readFileSync(join(testdata, "other-ca.pem")));
  credentials.reload();
  assert.equal(await nameOf(port), "other");
  assert.deepEqual([await answers(certified), await answers(operator)], [true, true]);

  files.put("other", "other-ca"); // the change is noticed without a reload
  await certified.ended;
  assert.match((await watch).statusMessage, /^the server no longer trusts the certificate of this connection/);
  assert.equal(await answers(operator), true);
});

test("our own connections to other servers are made anew where a secret or an authority is gone, not where one came", (context) => {
  const files = new Files(context);
  const secretFile = join(files.folder, "secret");
  const write = (...digits: readonly string[]): void =>
    writeFileSync(secretFile, digits.map((digit) => `${digit.repeat(64)}\n`).join(""), { mode: 0o600 });
  write("1");
  for (const peerCertificate of [null, files.paths]) {
    const config = { ...POLICY, secretFile, secret: null, clientCertificate: null, peerNames: null, peerCertificate };
    const credentials = new Credentials({ config, random: new NodeRandom(), log: { log: () => {} } });
    const server = new GrpcServer({ unary: new Map(), streaming: new Map() });
    let renewed = 0;
    credentials.watch({ client: server, paxos: server }, { turnedAway: () => {}, renew: () => renewed++ });
    context.after(() => {
      credentials.close();
      server.close();
    });
    const counts: number[] = [];
    const changes = [() => write("2", "1"), () => write("2"), () => files.put("other", "other-ca")];
    for (const change of changes) {
      change();
      credentials.reload();
      counts.push(renewed);
    }
    assert.deepEqual(counts, peerCertificate === null ? [0, 1, 1] : [0, 0, 1]);
    write("1");
    files.put("server", "ca");
  }
});

test("a certificate is told of in its last 30 days, and while it is not valid", () => {
  const dates = { setting: "cert", validFrom: "Jan 31 00:00:00 2029 GMT", validTo: "Jan 31 00:00:00 2030 GMT" };
  const told = (day: string): string => expiryText(dates, Date.parse(`${day}T00:00:00Z`)) ?? "";
  assert.equal(told("2030-01-01"), "");
  assert.match(told("2029-01-30"), /^The certificate in cert is valid only from Jan 31 00:00:00 2029 GMT on/);
  assert.match(told("2030-02-01"), /^The certificate in cert expired on Jan 31 00:00:00 2030 GMT, so connections/);
  assert.match(told("2030-01-02"), /^The certificate in cert expires on Jan 31 00:00:00 2030 GMT, in 29 days\. /);
  assert.match(told("2030-01-31"), /, in 0 days\. /);
});

test("a server that other machines reach says what they can do there without a proof", () => {
  const own = { cert: "c", key: "k", ca: null };
  const told = (host: string, clientCertificate: ServerConfig["clientCertificate"], plainText: boolean): string =>
    exposureOf({
      clientListen: [
        { host: "::1", port: 2 },
        { host, port: 1 },
      ],
      clientCertificate,
      plainText,
      plainListen: [],
      gateway: "true",
      strictHosts: "false",
    })?.replace(/\. .*/, "") ?? "";
  const open = (where: string): string => `Everybody who reaches ${where} can read and change all data`;
  assert.deepEqual(
    [told("127.0.0.1", null, true), told("10.0.0.1", { ...own, ca: "a" }, false), told("10.0.0.1", null, false)],
    ["", "", ""],
  );
  assert.equal(told("0.0.0.0", null, true), `${open("port 1 on any interface of this machine")}, and the traffic is not encrypted`);
  assert.equal(told("10.0.0.1", own, false), open("10.0.0.1:1"));
});

test("exposureOf advises gateway: false for a plain address for HTTP, and that closes it", () => {
  const config = {
    clientListen: [{ host: "127.0.0.1", port: 1, only: "grpc" }],
    plainListen: [{ host: "0.0.0.0", port: 2, only: "http" }],
    clientCertificate: { cert: "c", key: "k", ca: null },
    plainText: false,
    strictHosts: "false",
  } as const;
  assert.match(exposureOf({ ...config, gateway: "true" }) ?? "", /all data\. To serve only .* set gateway/);
  assert.equal(exposureOf({ ...config, gateway: "false" }), null);
});
