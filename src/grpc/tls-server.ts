/**
 * The TLS side of a port: runs the handshake and determines what the caller proved. The services decide which calls that allows.
 * It is immutable: new secrets or certificates need a new instance.
 */
import type { Socket } from "node:net";
import { createServer, type DetailedPeerCertificate, type Server, type TLSSocket, type TlsOptions } from "node:tls";
import { type Caller, callerOf } from "./caller.js";
import { differentSecrets, hintOf, SECRET_CIPHER, type Secret } from "./secret.js";
import type { KeyPair } from "./tls-client.js";
import { certificateFlaw, handshakeProblem } from "./tls-reasons.js";

/** For callers with a certificate, or none. */
const CERTIFICATE_CIPHERS = "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256:ECDHE+AESGCM:ECDHE+CHACHA20";

export type TlsServerOptions = {
  /** Callers that know one of them prove it by the handshake. */
  readonly secrets: readonly Secret[];
  /** For callers without a secret. Without it they cannot connect by TLS. */
  readonly certificate?: KeyPair | undefined;
  /**
   * Certificates of authorities, PEM: a caller proves itself by a certificate that one of them signed. Others are let in without a proof, so
   * that they can be told what they lack.
   */
  readonly callerCa?: string | undefined;
  /** The common names that those certificates may have. Default: any. */
  readonly callerNames?: readonly string[] | undefined;
  readonly handshakeMsMax: number;
  /** A handshake failed, or a caller without a secret showed no good certificate; `reason` is for people. */
  readonly onRefused?: ((caller: string, reason: string) => void) | undefined;
};

/** The result of the handshake for one caller. */
type Finding = Pick<Caller, "proof" | "flaw">;
type Admit = (socket: TLSSocket, finding: Finding) => void;

export class TlsServer {
  private readonly options: TlsServerOptions;
  /** Never listens: it is given connections. */
  private readonly server: Server;
  /** Handshakes under way, by both ends of the connection: a caller may use one port of its own for several addresses of ours. */
  private readonly handshakes = new Map<unknown, Admit>();
  /** The secrets that callers named. A name proves nothing: it is public, and TLS 1.3 goes on by certificate where the key does not fit. */
  private readonly named = new WeakMap<TLSSocket, Secret>();
  /** The fingerprints of secrets that are not ours. */
  private readonly unknown = new WeakMap<TLSSocket, string>();

  constructor(options: TlsServerOptions) {
    this.options = options;
    const { secrets, certificate, callerCa, handshakeMsMax } = options;
    const settings: TlsOptions = {
      ciphers: `${SECRET_CIPHER}:${CERTIFICATE_CIPHERS}`,
      honorCipherOrder: true,
      minVersion: "TLSv1.2",
      // Programs for gRPC offer HTTP/2 alone. Those that offer HTTP/1 as well want the JSON gateway, which speaks nothing else.
      ALPNCallback: ({ protocols }) => ["http/1.1", "h2"].find((protocol) => protocols.includes(protocol)),
      handshakeTimeout: handshakeMsMax,
      ...(certificate ?? { ca: [] }), // otherwise Node parses all public authorities, which only complete a certificate's chain
      ...(callerCa === undefined ? {} : { ca: callerCa, requestCert: true, rejectUnauthorized: false }),
      pskIdentityHint: hintOf(secrets),
      pskCallback: (socket: TLSSocket, identity: string) => this.keyOf(socket, identity),
    };
    this.server = createServer(settings, (socket) => this.onSecure(socket));
    this.server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
      const unknown = this.unknown.get(socket);
      const reason = unknown === undefined ? (handshakeProblem(error) ?? error.code ?? error.message) : differentSecrets(unknown, secrets);
      options.onRefused?.(callerOf(socket).address, reason);
    });
  }

  /** Goes on with a connection that began with `firstBytes`. Calls `admit` when the handshake is done; if it fails the socket is closed. */
  handshake(socket: Socket, firstBytes: Buffer, admit: Admit): void {
    const ends = endsOf(socket);
    this.handshakes.set(ends, admit);
    socket.once("close", () => {
      if (this.handshakes.get(ends) === admit) {
        this.handshakes.delete(ends);
      }
    });
    socket.pause();
    socket.unshift(firstBytes);
    this.server.emit("connection", socket);
  }

  private keyOf(socket: TLSSocket, identity: string): Uint8Array | null {
    const secret = this.options.secrets.find(({ fingerprint }) => fingerprint === identity);
    if (secret === undefined) {
      this.unknown.set(socket, identity);
      return null;
    }
    this.named.set(socket, secret);
    return secret.key;
  }

  private onSecure(socket: TLSSocket): void {
    const ends = endsOf(socket);
    const admit = this.handshakes.get(ends);
    this.handshakes.delete(ends);
    if (admit === undefined) {
      socket.destroy(); // it closed meanwhile
    } else {
      admit(socket, this.findingOf(socket, callerOf(socket).address));
    }
  }

  private findingOf(socket: TLSSocket, address: string): Finding {
    const secret = this.named.get(socket);
    if (secret !== undefined && socket.getCipher().name === SECRET_CIPHER) {
      return { proof: { kind: "secret", fingerprint: secret.fingerprint } };
    }
    if (this.options.callerCa === undefined) {
      return { proof: null };
    }
    const certificate = socket.getPeerCertificate(true);
    // Without a certificate there is no subject, and `authorized` alone says nothing: Node sets it for every TLS 1.3 session that is resumed.
    const { subject } = certificate;
    const commonName = subject?.CN ?? "";
    const { callerNames = [commonName] } = this.options;
    if (socket.authorized && subject !== undefined && callerNames.includes(commonName)) {
      return { proof: { kind: "certificate", commonName, authority: authorityOf(certificate) } };
    }
    const misnamed = `has the name ${JSON.stringify(commonName)}, which is not among those allowed (peer_names)`;
    const flaw = subject === undefined ? undefined : socket.authorized ? misnamed : certificateFlaw(String(socket.authorizationError));
    this.options.onRefused?.(address, flaw === undefined ? "it showed no certificate" : `its certificate ${flaw}`);
    return flaw === undefined ? { proof: null } : { proof: null, flaw };
  }
}

/** A key that a connection shares with the TLS on top of it. A Unix socket has no addresses, and Node links the two by `_parent` alone. */
function endsOf(socket: Socket): unknown {
  const { remoteAddress, remotePort, localAddress, localPort } = socket;
  return remoteAddress === undefined
    ? (Reflect.get(socket, "_parent") ?? socket)
    : `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/** The last certificate of the chain: the one that we have ourselves. */
function authorityOf(certificate: DetailedPeerCertificate): string {
  let last = certificate;
  while (last.issuerCertificate !== undefined && last.issuerCertificate !== last) {
    last = last.issuerCertificate;
  }
  return last.fingerprint256;
}
