/** Opens the socket to a server: in plain text, with a secret that both know, or by certificates. Must never send a byte to a server that failed to prove itself. */
import { createConnection, isIP, type Socket, type TcpNetConnectOpts } from "node:net";
import type { PeerCertificate } from "node:tls";
import { isLoopback, socketPathOf } from "../base/address.js";
import { commonSecret, differentSecrets, SECRET_CIPHER, type Secret } from "./secret.js";
import { handshakeProblem } from "./tls-reasons.js";

/** A certificate and its private key, as PEM text. */
export type KeyPair = { readonly cert: string; readonly key: string };

/** How the two ends of a connection authenticate. Without it the connection is plain text. */
export type Security =
  | { readonly kind: "secret"; readonly secrets: readonly Secret[] }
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
    };

/** The code of a connection that failed because one side did not accept the proof of the other; the message says why. */
export const NOT_PROVED = "EPROOF";

/** Matches Node's message for this error, which has no code of its own. */
const CLOSED_EARLY = /disconnected before secure TLS connection/;

/** Loaded on demand: Node's TLS takes longer to load than the whole npm client. */
const tls = () => process.getBuiltinModule("node:tls");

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
      return withSecret(target, security.secrets);
    case "certificate":
      return withCertificate(target, security);
  }
}

function withCertificate(target: Target, security: Security & { readonly kind: "certificate" }): Socket {
  const { checkServerIdentity, connect } = tls();
  const { ca, own, serverName, trustsAnyone = false } = security;
  const expected = serverName ?? target.host;
  const servername = isIP(expected) === 0 ? expected : undefined;
  const options = { ...target, ca, servername, ...own, rejectUnauthorized: !trustsAnyone, minVersion: "TLSv1.2" } as const;
  const identity = (_name: string, certificate: PeerCertificate): Error | undefined => {
    const problem = checkServerIdentity(expected, certificate);
    // An endpoint localhost is dialled as 127.0.0.1, and its certificate may have the name alone.
    return problem !== undefined && isLoopback(expected) ? checkServerIdentity("localhost", certificate) : problem;
  };
  const socket = explained(connect({ ...options, ALPNProtocols: ["h2"], checkServerIdentity: identity }), handshakeProblem);
  return socket.on("error", (error) => {
    if (CLOSED_EARLY.test(error.message)) {
      error.message = "it closed the connection before that was encrypted: perhaps it speaks no TLS";
    }
  });
}

function withSecret(target: Target, secrets: readonly Secret[]): Socket {
  let difference: string | undefined;
  const socket = tls().connect({
    ...target,
    ca: [], // otherwise Node parses all public authorities
    ciphers: SECRET_CIPHER,
    minVersion: "TLSv1.2",
    maxVersion: "TLSv1.2",
    ALPNProtocols: ["h2"],
    checkServerIdentity: () => undefined, // the secret is its proof
    pskCallback: (known) => {
      const common = commonSecret(secrets, known ?? "");
      if (common === undefined) {
        difference = differentSecrets(known ?? "", secrets);
      }
      const secret = common ?? secrets[0]; // an unknown secret makes the server refuse, and log why
      return secret === undefined ? null : { psk: secret.key, identity: secret.fingerprint };
    },
  });
  return explained(socket, () => difference);
}

/** Rewrites authentication errors with the text from `problemOf`. It listens first, so all later listeners see that text. */
function explained(socket: Socket, problemOf: (error: NodeJS.ErrnoException) => string | undefined): Socket {
  return socket.on("error", (error: NodeJS.ErrnoException) => {
    const problem = problemOf(error);
    if (problem !== undefined) {
      error.code = NOT_PROVED;
      error.message = problem;
    }
  });
}
