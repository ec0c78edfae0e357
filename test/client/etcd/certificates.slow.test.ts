// Only in a full run.
/**
 * Shows each certificate of the table to one server of Synod and one of etcd, on both ports and with both versions of TLS. Then a listener
 * shows it to those who dial: Synod's socket, which servers, commands and the npm client share, and etcdctl.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { type ConnectionOptions, connect as connectTls, createServer } from "node:tls";
import { MultiPaxos } from "../../../src/api/gen/keyvaluestore_pb.ts";
import { openSocket } from "../../../src/grpc/tls/client.ts";
import { etcdWithAllChecks } from "../../support/etcd.ts";
import { ending, freePorts, runProgram, SYNOD, SYNODCTL, startLogged, synod } from "../../support/processes.ts";
import { toolOf } from "../../support/snapshots.ts";
import { KINDS, type Kind } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import {
  EXPIRED,
  GOOD,
  type Made,
  NAMED_FIRST,
  NAMED_LAST,
  pairOf,
  ROWS,
  SERVER_NAME,
  TRUSTED,
  type Verdict,
} from "./certificate-table.ts";

const etcd = etcdWithAllChecks()?.program;
const folder = mkdtempSync(join(tmpdir(), "synod-certificates-"));
after(() => rmSync(folder, { recursive: true, force: true }));

function saved(name: string, content: string): string {
  writeFileSync(join(folder, name), content, { mode: 0o600 });
  return join(folder, name);
}

const CA = TRUSTED.map(({ pem }) => pem).join("");
const CA_FILE = saved("ca", CA);
/** etcdctl takes the name of the server from that of its socket, and so asks no DNS. */
const SOCKET = `${SERVER_NAME}:2379`;
const VERSIONS = ["TLSv1.2", "TLSv1.3"] as const;
/** Lets the test's own end show what OpenSSL would not, and add no issuers. */
const LAX = { ciphers: "DEFAULT@SECLEVEL=0", ca: [], rejectUnauthorized: false };
const RANGE = { path: "/etcdserverpb.KV/Range", message: Buffer.from("00000000030a016b", "hex") };
/** Only servers may make it. */
const PEER_PUT = { path: `/${MultiPaxos.typeName}/PutPair`, message: Buffer.from("00000000060a016b120176", "hex") };

/** True, or the words of the refusal. */
type Outcome = true | string;

function call(port: number, { path, message }: typeof RANGE, options: ConnectionOptions): Promise<Outcome> {
  const session = connectHttp2(`https://127.0.0.1:${port}`, { ...LAX, ...options });
  return new Promise<Outcome>((resolve) => {
    const onFields = (fields: Record<string, unknown>): void => {
      if (fields["grpc-status"] !== undefined) {
        resolve(fields["grpc-status"] === "0" || decodeURIComponent(String(fields["grpc-message"])));
      }
    };
    session.on("error", ({ message }) => resolve(message));
    const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" });
    stream
      .on("response", onFields)
      .on("trailers", onFields)
      .on("error", ({ message }) => resolve(message));
    stream
      .on("close", () => resolve("closed"))
      .resume()
      .end(message);
  }).finally(() => session.destroy());
}

function callPeer(kind: Kind, port: number, options: ConnectionOptions): Promise<Outcome> {
  if (kind === "Synod") {
    return call(port, PEER_PUT, options);
  }
  return new Promise((resolve) => {
    const request = get(`https://127.0.0.1:${port}/version`, { ...LAX, ...options, agent: false }, (answer) =>
      resolve(answer.resume().statusCode === 200 || "no"),
    );
    request.on("error", ({ message }) => resolve(message));
  });
}

/** Admitted means that the listener got a byte from whoever dialled. */
async function beDialled(kind: Kind, shown: readonly Made[], maxVersion: (typeof VERSIONS)[number]): Promise<Outcome> {
  const listener = createServer({ ...LAX, ...pairOf(shown), maxVersion, ALPNProtocols: ["h2"] });
  const gotBytes = new Promise<boolean>((resolve) => {
    listener.on("tlsClientError", () => resolve(false));
    listener.on("secureConnection", (socket) => {
      socket.on("error", () => {}).on("close", () => resolve(socket.bytesRead > 0));
      socket.on("data", () => socket.destroy());
    });
  });
  await once(listener.listen(join(folder, SOCKET)), "listening");
  let words = "";
  if (kind === "Synod") {
    const socket = openSocket(`unix://${join(folder, SOCKET)}`, 0, { kind: "certificate", ca: CA, serverName: SERVER_NAME });
    socket
      .on("error", ({ message }) => {
        words = message;
      })
      .resume()
      .write("secret");
    await new Promise((resolve) => socket.on("close", resolve));
  } else {
    const flags = [`--endpoints=unixs://${SOCKET}`, `--cacert=${CA_FILE}`, "--dial-timeout=1h", "--command-timeout=1h"];
    const child = spawn(toolOf(etcd ?? "", "etcdctl"), [...flags, "get", "k"], { cwd: folder, stdio: "ignore" });
    await Promise.race([gotBytes, ending(child).then(() => assert.fail("etcdctl ended before it dialled"))]).finally(() =>
      child.kill("SIGKILL"),
    );
  }
  listener.close();
  return (await gotBytes) || words;
}

async function start(kind: Kind, ofPeers = GOOD) {
  const [client = 0, peer = 0] = await freePorts(2);
  const [clientUrl, peerUrl] = [client, peer].map((port) => `https://127.0.0.1:${port}`);
  const [cert, key] = [saved("cert", pairOf([GOOD]).cert), saved("key", pairOf([GOOD]).key)];
  const peerPair = [
    `--peer-cert-file=${saved("peer-cert", pairOf([ofPeers]).cert)}`,
    `--peer-key-file=${saved("peer-key", pairOf([ofPeers]).key)}`,
  ];
  const flags = [
    ...["--name=one", `--data-dir=${folder}/${kind}-${client}`, `--initial-cluster=one=${peerUrl}`, "--peer-cert-allowed-cn=alice"],
    ...[`--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${clientUrl}`],
    ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    ...[`--cert-file=${cert}`, `--key-file=${key}`, ...peerPair],
    ...["--", "--peer-"].flatMap((of) => [`${of}trusted-ca-file=${CA_FILE}`, `${of}client-cert-auth`]),
  ];
  const child = startLogged([...(kind === "Synod" ? [SYNOD, "server"] : [etcd ?? ""]), ...flags], join(folder, `${kind}.log`));
  const ctl = async (words: string): Promise<void> => {
    const access = [
      `--endpoints=${clientUrl}`,
      `--cacert=${CA_FILE}`,
      `--cert=${cert}`,
      `--key=${key}`,
      "--command-timeout=60s",
      "--dial-timeout=60s",
    ];
    const { status, stderr } = await runProgram(SYNODCTL, [...access, ...words.split(" ")]);
    assert.equal(status, 0, stderr);
  };
  return { child, client, peer, ctl };
}

function differs(kind: Kind, outcome: Outcome, verdict: Verdict, ofEtcd: boolean | undefined): boolean {
  if (kind === "etcd") {
    return (outcome === true) !== (ofEtcd ?? verdict === true);
  }
  return verdict === true ? outcome !== true : outcome === true || !verdict.test(outcome);
}

/** A call by a client that offers to resume its last session. */
async function callResumed(port: number, options: ConnectionOptions): Promise<Outcome> {
  const first = connectTls({ host: "127.0.0.1", port, ...LAX, ...options, ALPNProtocols: ["h2"] }).resume();
  const [session] = await once(first, "session").catch(() => []);
  first.destroy();
  return session === undefined ? "no session" : call(port, RANGE, { ...options, session });
}

for (const kind of KINDS) {
  const skip = kind === "etcd" && etcd === undefined && "needs etcd 3.5.30 or newer: set SYNOD_ETCD";
  test(`the verdicts of ${kind}`, { skip }, async (t) => {
    const { child, client, peer, ctl } = await start(kind);
    t.after(() => child.kill("SIGKILL") && ending(child));
    await until("the server", async () => (await call(client, RANGE, pairOf([GOOD]))) === true || null);

    const wrong: string[] = [];
    for (const { title, shown, synod: asCaller, asServer = asCaller, etcd: ofEtcd } of ROWS) {
      const check = (where: string, outcome: Outcome, verdict = asCaller, other = ofEtcd?.asCaller): void =>
        void (differs(kind, outcome, verdict, other) && wrong.push(`${title}, ${where}: ${outcome}`));
      for (const maxVersion of VERSIONS) {
        check(`client by ${maxVersion}`, await call(client, RANGE, { ...pairOf(shown), maxVersion }));
        check(`peer by ${maxVersion}`, await callPeer(kind, peer, { ...pairOf(shown), maxVersion }));
      }
      for (const maxVersion of kind === "Synod" ? VERSIONS : VERSIONS.slice(1)) {
        check(`server by ${maxVersion}`, await beDialled(kind, shown, maxVersion), asServer, ofEtcd?.asServer);
      }
      if (kind === "Synod") {
        check("resumed", await callResumed(client, pairOf(shown)));
      }
    }
    assert.deepEqual(wrong, []);

    assert.notEqual(await callPeer(kind, peer, pairOf([NAMED_FIRST])), true);
    for (const words of ["user add root --no-password", "user add alice --no-password", "role add root"]) {
      await ctl(words);
    }
    for (const words of ["user grant-role root root", "user grant-role alice root", "auth enable"]) {
      await ctl(words);
    }
    assert.equal(await call(client, RANGE, pairOf([NAMED_LAST])), true);
    assert.equal(await call(client, RANGE, pairOf([NAMED_FIRST])), "etcdserver: permission denied");
  });

  test(`${kind} serves clients with an expired peer certificate`, { skip }, async (t) => {
    const { child, client } = await start(kind, EXPIRED);
    t.after(() => child.kill("SIGKILL") && ending(child));
    await until("the server", async () => (await call(client, RANGE, pairOf([GOOD]))) === true || null);
    if (kind === "Synod") {
      const warning = /The certificate in peer_cert expired on Jan +1 00:00:00 2020/;
      assert.match(readFileSync(join(folder, "Synod.log"), "utf8"), warning);
      await until("the status", async () => warning.test((await synod(["status", `--endpoints=127.0.0.1:${client}`])).stdout) || null);
      const [answer] = await once(get(`https://127.0.0.1:${client}/metrics`, { ...LAX, ...pairOf([GOOD]), agent: false }), "response");
      const metrics = await text(answer);
      assert.match(metrics, /^synod_certificate_expiry_timestamp_seconds\{setting="peer_cert"\} 1577836800$/m);
      assert.match(metrics, /^synod_certificate_expiry_timestamp_seconds\{setting="client_ca"\} 4733510400$/m);
    }
  });
}
