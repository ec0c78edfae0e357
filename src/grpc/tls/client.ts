/** Opens the socket to a server: in plain text, with a secret that both know, or by certificates. Must never send a byte to a server that failed to prove itself. */
import type { X509Certificate } from "node:crypto";
import { createConnection, isIP, type Socket, type TcpNetConnectOpts } from "node:net";
import type { SecureContext, SecureContextOptions, TLSSocket } from "node:tls";
import { isLoopback, socketPathOf } from "../../base/address.ts";
import { commonNameOf, hostNamesOf, namesHost } from "./certificate.ts";
import { certificatesIn, shownOn, verify } from "./chain.ts";
import { ciphersOf, type TlsPolicy, USUAL_POLICY } from "./policy.ts";
import { CLOSED_EARLY, type HandshakeProblem, handshakeProblem, ofItsCertificate, otherProblem, REFUSED } from "./reasons.ts";
import type { Revoked } from "./revocation.ts";
import { commonSecret, differentSecrets, hintOf, SECRET_CIPHER, type Secret } from "./secret.ts";

/** A certificate and its private key, as PEM text. */
export type KeyPair = { readonly cert: string; readonly key: string };

/** How the two ends of a connection authenticate. Without it the connection is plain text. */
export type Security =
  | { readonly kind: "secret"; readonly secrets: readonly Secret[]; readonly policy?: TlsPolicy | undefined }
  | {
      readonly kind: "certificate";
      /** Authorities that may have signed the server's certificate, PEM. Default: those that Node trusts. */
      readonly ca?: string | undefined;
      /** Ours, for a server that asks for one. */
      readonly own?: KeyPair | undefined;
      /** The name that the server's certificate must have. Default: the host. */
      readonly serverName?: string | undefined;
      /** Talks to a server whatever its certificate is: encrypted, but perhaps with an impostor. */
      readonly trustsAnyone?: boolean | undefined;
      /** Default: what Node offers, from TLS 1.2 on. */
      readonly policy?: TlsPolicy | undefined;
      readonly revoked?: Revoked | undefined;
    };

/** The code of a connection that failed, and has taught us how the next one may succeed. */
export const DIAL_AGAIN = "EDIALAGAIN";

/** Node's message for `CLOSED_EARLY`, which has no code of its own there. */
const DISCONNECTED = /disconnected before secure TLS connection/;
const HUNG_UP = "it closed the connection before that was encrypted: perhaps it speaks no TLS, or is a proxy whose server is down";

/** A pre-shared key of TLS 1.3 goes with SHA-256. */
const SECRET_SUITES_OF_TLS_13 = "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256";

/** For the servers that refuse TLS 1.2, by address: the index of the secret to try. */
const SECRET_INDEXES = new WeakMap<readonly Secret[], Map<string, number>>();

/** Loaded on demand: Node's TLS takes longer to load than the whole npm client. */
const tls = () => process.getBuiltinModule("node:tls");

/** Weak, so that a private key does not stay in memory for its sake. */
let lastContext: WeakRef<{ readonly text: string; readonly context: SecureContext }> | undefined;

/**
 * Making a context takes longer than a handshake, and a server dials a member that is down again and again. So the last one is used again,
 * unless it rests on Node's own authorities, which a program may change.
 */
function contextFor(options: SecureContextOptions): SecureContext {
  const text = JSON.stringify(options);
  let last = lastContext?.deref();
  if (last?.text !== text || options.ca === undefined) {
    last = { text, context: tls().createSecureContext(options) };
    lastContext = new WeakRef(last);
  }
  return last.context;
}

let usualAuthorities: (() => readonly string[]) | undefined;

/** For a program that owns its process: the authorities of a connection without `ca`, in place of Node's. */
export function trustByDefault(authorities: () => readonly string[]): void {
  usualAuthorities = authorities;
}

/** How the host's addresses are found and tried. */
export type Route = Pick<TcpNetConnectOpts, "lookup" | "autoSelectFamilyAttemptTimeout">;
type Target = Route & { readonly host: string; readonly port: number; readonly path?: string };

export function openSocket(host: string, port: number, security: Security | undefined, route: Route = {}): Socket {
  const path = socketPathOf(host);
  const target = path === undefined ? { host, port, ...route } : { host: "localhost", port, path };
  switch (security?.kind) {
    case undefined:
      return createConnection(target);
    case "secret":
      return withSecret(target, security.secrets, security.policy ?? USUAL_POLICY);
    case "certificate":
      return withCertificate(target, security);
  }
}

function withCertificate(target: Target, security: Security & { readonly kind: "certificate" }): Socket {
  const { ca, own, serverName, trustsAnyone = false, policy, revoked } = security;
  const expected = serverName ?? target.host;
  const servername = isIP(expected) === 0 ? expected : undefined;
  const { minVersion, maxVersion } = policy ?? USUAL_POLICY;
  const offer = { minVersion, maxVersion, ciphers: policy && ciphersOf(policy) };
  const usual = ca === undefined && !trustsAnyone ? usualAuthorities?.().slice() : undefined;
  const trust = { ca: ca ?? usual, allowPartialTrustChain: ca !== undefined }; // each certificate in `ca` is an anchor, as in Go
  const options = { ...target, secureContext: contextFor({ ...offer, ...trust, ...own }), servername, ALPNProtocols: ["h2"] };
  const socket = explained(tls().connect({ ...options, rejectUnauthorized: false, checkServerIdentity: () => undefined }), (error) =>
    DISCONNECTED.test(error.message) ? { code: CLOSED_EARLY, text: HUNG_UP } : handshakeProblem(error),
  );
  // Node emits this where it would itself reject the server: before any byte that waits is sent.
  return socket.once("secureConnect", () => {
    const flaw = trustsAnyone ? undefined : flawOfServer(socket, expected, ca, revoked);
    if (flaw !== undefined) {
      const { code, text } = ofItsCertificate(flaw);
      socket.destroy(Object.assign(new Error(text), { code }));
    }
  });
}

function flawOfServer(
  socket: TLSSocket,
  expected: string,
  ca: string | undefined,
  revoked: Revoked | undefined,
): HandshakeProblem | undefined {
  const anchors = certificatesIn(ca);
  const shown = shownOn(socket, anchors);
  const chain = shown === undefined ? otherProblem("is missing") : verify(socket, shown, { anchors, use: "serverAuth", revoked });
  if ("text" in chain) {
    return chain;
  }
  const [certificate] = chain;
  return isForHost(certificate, expected)
    ? undefined
    : {
        code: REFUSED.otherHost,
        text: `is for ${certificate.subjectAltName ?? (commonNameOf(certificate) || "no address at all")}, not for this address`,
      };
}

/** Whether a server at `expected` may show this certificate. */
export function isForHost(certificate: X509Certificate, expected: string): boolean {
  // Unlike Go, Node takes the common name if there is no other host name.
  const isNamed = (host: string): boolean =>
    namesHost(certificate, host) ||
    (hostNamesOf(certificate).length === 0 && tls().checkServerIdentity(host, certificate.toLegacyObject()) === undefined);
  // An endpoint localhost is dialled as 127.0.0.1, and its certificate may have the name alone.
  return isNamed(expected) || (isLoopback(expected) && isNamed("localhost"));
}

/**
 * TLS 1.2 is preferred: there the server tells which secrets it knows. If it is refused, the next connections use TLS 1.3, and try one
 * secret after the other. Only the failure of the last is a refusal.
 */
function withSecret(target: Target, secrets: readonly Secret[], policy: TlsPolicy): Socket {
  const indexes = SECRET_INDEXES.getOrInsertComputed(secrets, () => new Map<string, number>());
  const address = `${target.host} ${target.port}`;
  const index = indexes.get(address) ?? (policy.minVersion === "TLSv1.3" ? 0 : undefined);
  const version = index === undefined ? "TLSv1.2" : "TLSv1.3";
  let difference: HandshakeProblem | undefined;
  const secureContext = contextFor({
    ca: [], // otherwise Node parses all public authorities, and one of their certificates could stand in for the secret
    ciphers: index === undefined ? SECRET_CIPHER : SECRET_SUITES_OF_TLS_13,
    minVersion: version,
    maxVersion: version,
  });
  const socket = tls().connect({
    ...target,
    secureContext,
    rejectUnauthorized: true,
    ALPNProtocols: ["h2"],
    checkServerIdentity: () => undefined, // the secret is its proof
    pskCallback: (known) => {
      const common = index === undefined ? commonSecret(secrets, known ?? "") : secrets[index];
      if (common === undefined) {
        difference = { code: known ? REFUSED.otherSecret : REFUSED.other, text: differentSecrets(known ?? "", secrets) };
      }
      const secret = common ?? secrets[0]; // an unknown secret makes the server refuse, and log why
      return secret === undefined ? null : { psk: secret.key, identity: secret.fingerprint };
    },
  });
  return explained(socket, (error) => {
    const problem = handshakeProblem(error);
    if (problem?.code === REFUSED.noTls) {
      return problem;
    }
    const isOtherVersion = problem?.code === REFUSED.otherVersion;
    if (problem === undefined || (index === undefined && !isOtherVersion)) {
      return difference;
    }
    const next = (index ?? -1) + 1;
    if (next < secrets.length && policy.maxVersion === "TLSv1.3") {
      indexes.set(address, next);
      error.code = DIAL_AGAIN;
      error.message = "it asks for TLS 1.3, or for another of our secrets";
      return undefined;
    }
    indexes.delete(address);
    const text = `it does not know our secret, ${hintOf(secrets)}: copy its secret file, or ours to it`;
    return isOtherVersion ? problem : { code: REFUSED.otherSecret, text };
  });
}

/** Gives the errors of a handshake the code and the text from `problemOf`. It listens first, so all later listeners see those. */
function explained(socket: TLSSocket, problemOf: (error: NodeJS.ErrnoException) => HandshakeProblem | undefined): TLSSocket {
  return socket.on("error", (error: NodeJS.ErrnoException) => {
    const problem = problemOf(error);
    if (problem !== undefined) {
      error.code = problem.code;
      error.message = problem.text;
    }
  });
}
