/**
 * TLS on real sockets, from our client to our server: the secret that both know, certificates on one side and on both, plain text beside them;
 * what a caller proved reaches the services, and a failed proof is told on both sides. The certificates of testdata/ are good for nothing else.
 */

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import type { UnaryReply } from "./channel.ts";
import { connect } from "./client.ts";
import { PREFACE } from "./http2/frames.ts";
import { GrpcServer } from "./server.ts";
import type { Caller } from "./terms/caller.ts";
import type { GrpcLimits } from "./terms/limits.ts";
import { GRPC_STATUS } from "./terms/status.ts";
import { testServices } from "./testing/services.ts";
import type { KeyPair, Security } from "./tls/client.ts";
import { CLOSED_EARLY, REFUSED } from "./tls/reasons.ts";
import { parseSecrets, type Secret, secretOf } from "./tls/secret.ts";
import { TlsServer, type TlsServerOptions } from "./tls/server.ts";

const testdata = join(import.meta.dirname, "testdata");
const pem = (name: string): string => readFileSync(join(testdata, `${name}.pem`), "utf8");
const pairOf = (name: string): KeyPair => ({ cert: pem(name), key: pem(`${name}-key`) });
const secretNumber = (number: number): Secret => secretOf(new Uint8Array(32).fill(number));
const [OURS, THEIRS, OLD] = [secretNumber(1), secretNumber(2), secretNumber(3)] as const;

type Running = { readonly port: number; readonly callers: Caller[]; readonly refused: string[]; tls: TlsServer };

/** A server that lets nobody call Fail, and notes all others. */
async function serve(context: TestContext, options: Partial<TlsServerOptions>, limits: Partial<GrpcLimits> = {}): Promise<Running> {
  const callers: Caller[] = [];
  const refused: string[] = [];
  const onRefused = (_caller: string, reason: string): void => void refused.push(reason);
  const running = { port: 0, callers, refused, tls: new TlsServer({ secrets: [], handshakeMsMax: 10_000, onRefused, ...options }) };
  const server = new GrpcServer({
    ...testServices().services,
    limits,
    tls: () => running.tls,
    bar: (path, caller) => {
      callers.push(caller);
      return path.endsWith("/Fail") ? { status: GRPC_STATUS.PERMISSION_DENIED, message: "nobody may" } : undefined;
    },
  });
  context.after(() => server.close());
  running.port = (await server.listen("127.0.0.1", 0)).port;
  return running;
}

/** The answer to one call, or what became of the connection. */
function ask(port: number, security: Security | undefined, method = "Echo"): Promise<UnaryReply | string> {
  return new Promise((resolve) => {
    const channel = connect(
      { host: "127.0.0.1", port, security },
      {
        onConnected: () =>
          void channel.unary(`/test.Service/${method}`, Buffer.from("hello")).then((reply) => {
            channel.close();
            resolve(reply);
          }),
        onRefused: () => resolve("refused"),
        onClosed: (reason, code) => resolve(`${code}: ${reason}`),
      },
    );
  });
}

async function answers(port: number, security?: Security): Promise<void> {
  const reply = await ask(port, security);
  assert.ok(typeof reply !== "string", `${reply}`);
  assert.equal(String(reply.message), "hello");
}

test("a secret that both know proves the caller and encrypts; plain text beside it proves nothing", async (context) => {
  const { port, callers } = await serve(context, { secrets: [OURS] });
  await answers(port, { kind: "secret", secrets: [OURS] });
  await answers(port);
  const proved = callers.map(({ isEncrypted, proof, isLoopback }) => ({ isEncrypted, proof, isLoopback }));
  assert.deepEqual(proved, [
    { isEncrypted: true, proof: { kind: "secret", fingerprint: OURS.fingerprint }, isLoopback: true },
    { isEncrypted: false, proof: null, isLoopback: true },
  ]);
});

test("another secret gets no answer, and both sides are told the two fingerprints", async (context) => {
  const { port, callers, refused } = await serve(context, { secrets: [OURS] });
  const outcome = await ask(port, { kind: "secret", secrets: [THEIRS] });
  const remedy = "copy the secret file of a server that works to the other machine, or give all servers the same SYNOD_SECRET=TEXT";
  assert.equal(
    outcome,
    `${REFUSED.otherSecret}: its secret has the fingerprint ${OURS.fingerprint}, ours ${THEIRS.fingerprint}: ${remedy}`,
  );
  assert.deepEqual(refused, [`its secret has the fingerprint ${THEIRS.fingerprint}, ours ${OURS.fingerprint}: ${remedy}`]);
  const liar = { key: THEIRS.key, fingerprint: OURS.fingerprint };
  assert.match(`${await ask(port, { kind: "secret", secrets: [liar] })}`, /bad record mac/);
  assert.deepEqual(callers, []);
});

test("a caller that hangs up during the handshake is not reported as refused", async (context) => {
  const { port, refused } = await serve(context, { secrets: [OURS] });
  const socket = createConnection({ host: "127.0.0.1", port });
  await once(socket.end(Buffer.from([0x16, 3, 1, 2, 0, 1])).resume(), "close");
  await ask(port, { kind: "secret", secrets: [THEIRS] });
  assert.deepEqual(
    refused.map((reason) => reason.slice(0, 30)),
    ["its secret has the fingerprint"],
  );
});

test("while a secret is changed, servers that know the old one, the new one or both understand each other", async (context) => {
  const running = await serve(context, { secrets: [OURS, OLD] });
  for (const secrets of [[OLD], [OURS], [OLD, OURS], [THEIRS, OURS]]) {
    await answers(running.port, { kind: "secret", secrets });
  }
  running.tls = new TlsServer({ secrets: [OURS], handshakeMsMax: 10_000 });
  assert.match(`${await ask(running.port, { kind: "secret", secrets: [OLD] })}`, /fingerprint/);
});

test("a certificate proves the server to clients that trust its authority; others are told what is wrong with it", async (context) => {
  const { port, callers } = await serve(context, { certificate: pairOf("server") });
  await answers(port, { kind: "certificate", ca: pem("ca") });
  await answers(port, { kind: "certificate", trustsAnyone: true });
  assert.deepEqual(
    callers.map(({ proof }) => proof),
    [null, null],
  );
  const expired = await serve(context, { certificate: pairOf("expired") });
  const secretOnly = await serve(context, { secrets: [OURS] });
  const cases: ReadonlyArray<readonly [port: number, ca: string | undefined, serverName: string | undefined, told: string]> = [
    [port, undefined, undefined, `${REFUSED.untrustedAuthority}: its certificate was signed by an authority that is not trusted here`],
    [
      port,
      pem("other-ca"),
      undefined,
      `${REFUSED.untrustedAuthority}: its certificate was signed by an authority that is not trusted here`,
    ],
    [
      port,
      pem("ca"),
      "elsewhere",
      `${REFUSED.otherHost}: its certificate is for DNS:localhost, IP Address:127.0.0.1, not for this address`,
    ],
    [expired.port, pem("other-ca"), undefined, `${REFUSED.outOfDate}: its certificate has expired`],
    [secretOnly.port, pem("ca"), undefined, `${REFUSED.noCommonCipher}: it has no TLS, or needs a client certificate`],
  ];
  for (const [where, ca, serverName, told] of cases) {
    assert.equal(await ask(where, { kind: "certificate", ca, serverName }), told);
  }
});

test("a server that speaks no TLS is told from one whose certificate is wrong", async (context) => {
  const server = new GrpcServer(testServices().services);
  context.after(() => server.close());
  const { port } = await server.listen("127.0.0.1", 0);
  const told = "it closed the connection before that was encrypted: perhaps it speaks no TLS, or is a proxy whose server is down";
  assert.equal(await ask(port, { kind: "certificate", ca: pem("ca") }), `${CLOSED_EARLY}: ${told}`);
});

test("with an authority for callers, its certificates and the secret are proofs; other callers come in as nobody", async (context) => {
  const { port, callers, refused } = await serve(context, { certificate: pairOf("server"), callerCa: pem("ca"), secrets: [OURS] });
  const ca = pem("ca");
  for (const own of [pairOf("client"), undefined, pairOf("other")]) {
    await answers(port, { kind: "certificate", ca, own });
  }
  await answers(port, { kind: "secret", secrets: [OURS] });
  const { fingerprint256 } = new X509Certificate(ca);
  const flaw = "was signed by an authority that is not trusted here";
  assert.deepEqual(
    callers.map(({ proof, flaw }) => [proof, flaw]),
    [
      [{ kind: "certificate", commonName: "client", authority: fingerprint256 }, undefined],
      [null, undefined],
      [null, flaw],
      [{ kind: "secret", fingerprint: OURS.fingerprint }, undefined],
    ],
  );
  assert.deepEqual(refused, ["it showed no certificate", `its certificate ${flaw}`]);
});

test("a caller's certificate has its signature checked once, and its authority and dates at every handshake", async (context) => {
  const ours = await serve(context, { certificate: pairOf("server"), callerCa: pem("ca") });
  const theirs = await serve(context, { certificate: pairOf("server"), callerCa: pem("other-ca") });
  const security = { kind: "certificate", trustsAnyone: true, own: pairOf("client") } as const;
  const { mock } = context.mock.method(X509Certificate.prototype, "verify");
  await answers(ours.port, security);
  assert.ok(mock.callCount() > 0);
  mock.resetCalls();
  await answers(ours.port, security);
  assert.equal(mock.callCount(), 0);
  await answers(theirs.port, security);
  context.mock.timers.enable({ apis: ["Date"], now: Date.parse(new X509Certificate(pem("client")).validTo) + 1000 });
  await answers(ours.port, security);
  assert.deepEqual(
    [...ours.callers, ...theirs.callers].map(({ proof, flaw }) => proof?.kind ?? flaw),
    ["certificate", "certificate", "has expired", "was signed by an authority that is not trusted here"],
  );
});

type Admitted = Pick<Caller, "proof" | "flaw"> & { readonly isResumed: boolean };

/** A port that notes what the TLS server of `options` finds out about each caller, and says goodbye. */
async function watchDoor(context: TestContext, options: Partial<TlsServerOptions>): Promise<{ port: number; admitted: Admitted[] }> {
  const admitted: Admitted[] = [];
  const tlsServer = new TlsServer({ secrets: [], certificate: pairOf("server"), callerCa: pem("ca"), handshakeMsMax: 10_000, ...options });
  const listener = createServer((socket) => {
    socket.once("data", (first: Buffer) =>
      tlsServer.handshake(socket, first, (secure, finding) => {
        admitted.push({ ...finding, isResumed: secure.isSessionReused() });
        secure.on("error", () => {}).end("seen");
      }),
    );
  });
  context.after(() => listener.close());
  await once(listener.listen(0, "127.0.0.1"), "listening");
  return { port: (listener.address() as AddressInfo).port, admitted };
}

test("a good certificate proves nothing unless it has one of the allowed names", async (context) => {
  const running = await serve(context, { certificate: pairOf("server"), callerCa: pem("ca"), callerNames: ["another", "server"] });
  for (const name of ["server", "client"]) {
    await answers(running.port, { kind: "certificate", ca: pem("ca"), own: pairOf(name) });
  }
  assert.deepEqual(
    running.callers.map(({ proof }) => proof?.kind),
    ["certificate", undefined],
  );
  assert.match(running.refused.join(), /^its certificate has the name "client", which is not/);
});

test("the name of the secret, which is public, proves nothing where TLS 1.3 goes on by certificate", async (context) => {
  const { port, admitted } = await watchDoor(context, { secrets: [OURS] });
  const pskCallback = () => ({ identity: OURS.fingerprint, psk: THEIRS.key });
  const socket = connectTls({ host: "127.0.0.1", port, ca: pem("ca"), minVersion: "TLSv1.3", pskCallback });
  await once(socket.resume(), "close");
  assert.deepEqual(admitted, [{ proof: null, isResumed: false }]);
});

test("a session is resumed only at a port that neither verifies certificates nor takes the secret by TLS 1.3", async (context) => {
  const secondOf = async (options: Partial<TlsServerOptions>, own: ConnectionOptions) => {
    const { port, admitted } = await watchDoor(context, options);
    let session: Buffer | undefined;
    for (let i = 0; i < 2; i++) {
      const socket = connectTls({ host: "127.0.0.1", port, ca: pem("ca"), ...own, session });
      socket.on("session", (ticket) => {
        session = ticket;
      });
      await once(socket.resume(), "close");
    }
    return [admitted[1]?.proof?.kind, admitted[1]?.isResumed];
  };
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    assert.deepEqual(await secondOf({}, { maxVersion, ...pairOf("client") }), ["certificate", false]);
    assert.deepEqual(await secondOf({}, { maxVersion, ...pairOf("other") }), [undefined, false]);
    assert.deepEqual(await secondOf({}, { maxVersion }), [undefined, false]);
    assert.deepEqual(await secondOf({ callerCa: undefined }, { maxVersion }), [undefined, true]);
  }
  const policy = { minVersion: "TLSv1.3", maxVersion: "TLSv1.3" } as const;
  assert.deepEqual(await secondOf({ callerCa: undefined, secrets: [OURS], policy }, {}), [undefined, false]);
});

const linuxOnly = process.platform === "linux" ? {} : { skip: "needs a second loopback address" };

test("two connections from one port of a caller, to two addresses of ours, are not mixed up", linuxOnly, async (context) => {
  const tlsServer = new TlsServer({ secrets: [], certificate: pairOf("server"), handshakeMsMax: 10_000 });
  const waiting: Array<() => void> = [];
  const listener = createServer((socket) => {
    const { localAddress } = socket;
    socket.once("data", (first: Buffer) => {
      waiting.push(() => tlsServer.handshake(socket, first, (secure) => secure.on("error", () => {}).end(`${localAddress}`)));
      if (waiting.length === 2) {
        waiting.map((enter) => enter()); // both handshakes are under way at once
      }
    });
  });
  context.after(() => listener.close());
  await once(listener.listen(0, "0.0.0.0"), "listening");
  const { port } = listener.address() as AddressInfo;
  let localPort = 0;
  const answers: Array<Promise<string>> = [];
  for (const host of ["127.0.0.1", "127.0.0.2"]) {
    const socket = createConnection({ host, port, localAddress: "127.0.0.1", localPort });
    await once(socket, "connect");
    localPort = socket.localPort ?? 0;
    const secure = connectTls({ socket, ca: pem("ca"), host: "127.0.0.1" }).on("error", () => {});
    answers.push(Promise.race([once(secure, "data"), once(secure, "close")]).then(String));
  }
  assert.deepEqual(await Promise.all(answers), ["127.0.0.1", "127.0.0.2"]);
});

test("a caller that proved itself to a TLS server that was replaced before it spoke is sent away", async (context) => {
  const running = await serve(context, { certificate: pairOf("server") });
  const socket = connectTls({ host: "127.0.0.1", port: running.port, ca: pem("ca") });
  await once(socket, "secureConnect");
  running.tls = new TlsServer({ secrets: [], certificate: pairOf("server"), handshakeMsMax: 10_000 });
  socket.on("error", () => {}).write(PREFACE);
  const outcome = (event: string): Promise<string> => once(socket, event).then(() => event);
  assert.equal(await Promise.race([outcome("data"), outcome("close")]), "close");
});

test("a caller whose handshake was held while the TLS server was replaced is sent away", async (context) => {
  const newTls = () => new TlsServer({ secrets: [], certificate: pairOf("server"), handshakeMsMax: 10_000 });
  for (const isReplaced of [false, true]) {
    let tls = newTls();
    let asked = 0;
    const isReady = () => {
      tls = isReplaced ? newTls() : tls;
      return asked++ > 0;
    };
    const server = new GrpcServer({ ...testServices().services, tls: () => tls, isReady });
    context.after(() => server.close());
    const socket = connectTls({ host: "127.0.0.1", port: (await server.listen("127.0.0.1", 0)).port, ca: pem("ca") });
    socket.on("error", () => {}).write(PREFACE);
    const isServed = await new Promise((resolve) => socket.once("data", () => resolve(true)).once("close", () => resolve(false)));
    socket.destroy();
    assert.equal(isServed, !isReplaced);
  }
});

test("one side with a secret and one with certificates are told so", async (context) => {
  const { port, refused } = await serve(context, { certificate: pairOf("server"), callerCa: pem("ca") });
  const told = /^EPROOF: one of us proves itself by a secret, the other by a certificate: set peer_cert/;
  assert.match(`${await ask(port, { kind: "secret", secrets: [OURS] })}`, told);
  assert.match(`EPROOF: ${refused[0]}`, told);
});

test("a call that the caller may not make is refused with the reason", async (context) => {
  const { port } = await serve(context, {});
  const reply = await ask(port, undefined, "Fail");
  assert.ok(typeof reply !== "string");
  assert.deepEqual([reply.status, reply.statusMessage], [GRPC_STATUS.PERMISSION_DENIED, "nobody may"]);
});

test("the text of secrets: one a line, comments skipped; what is wrong is told without the text", () => {
  const digits = "0123456789abcdef".repeat(4);
  const secrets = parseSecrets(`# of the cluster\n${digits}\n\n ${digits.toUpperCase()} \n`);
  assert.ok(typeof secrets !== "string");
  assert.deepEqual(secrets[0], secretOf(Buffer.from(digits, "hex")));
  assert.deepEqual(secrets[0], secrets[1]);
  for (const wrong of ["x".repeat(31), "-----BEGIN ENCRYPTED PRIVATE KEY-----", `${digits}\0`, `${digits}\ufffd`]) {
    assert.match(
      `${parseSecrets(wrong)}`,
      /^line 1 is not a secret( \(it has zero bytes.*\))?: .* 32 characters or more, as from `openssl rand -hex 32`$/,
    );
  }
  // From `printf 'synod key\0TEXT' | sha256sum`: every release must derive the same key.
  assert.deepEqual(
    parseSecrets("hT7qLw2ZrB9xKc4VmN8sYd3FgJ6pAe5U\n"),
    parseSecrets("5ddabc6ca2835557952720b2eb3f02066ac82b330fc94e8fff9ab22386df320d"),
  );
  assert.match(`${parseSecrets(`# of the\ncluster, and keep it from all others.\n${digits}`)}`, /^line 2 has spaces.*put # before it/);
  assert.match(`${parseSecrets("# nothing\n")}`, /^it holds 0 secrets/);
  assert.match(`${parseSecrets(`${digits}\n`.repeat(9))}`, /^it holds 9 secrets/);
});

test("an address that begins too many handshakes has to wait, or is turned away; plain text costs none", async (context) => {
  const security: Security = { kind: "secret", secrets: [OURS] };
  const slow = await serve(context, { secrets: [OURS] }, { handshakesAtOnce: 1, handshakesPerSecond: 50 });
  await Promise.all([1, 2, 3].map(() => answers(slow.port, security)));
  const closed = await serve(context, { secrets: [OURS] }, { handshakesAtOnce: 1, handshakesPerSecond: 0.001 });
  await answers(closed.port, security);
  assert.equal(typeof (await ask(closed.port, security)), "string");
  await answers(closed.port);
});
