/**
 * The TLS side of a port: runs the handshake and determines what the caller proved. The services decide which calls that allows.
 * It is immutable: new secrets or certificates need a new instance.
 */
import { constants, type X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type Server, type TLSSocket, type TlsOptions } from "node:tls";
import { type Caller, type CertificateLabel, callerOf, type Proof } from "../terms/caller.ts";
import { SOCKET_BYTES_HIGH } from "../terms/limits.ts";
import { anchorsOf } from "./anchors.ts";
import { commonNameOf, labelOf, namesHost } from "./certificate.ts";
import { type Chain, certificatesIn, descendsFrom, shownOn, verify } from "./chain.ts";
import { isForHost, type KeyPair } from "./client.ts";
import { ciphersOf, type TlsPolicy, USUAL_POLICY } from "./policy.ts";
import { handshakeProblem } from "./reasons.ts";
import { idOf, type Revoked } from "./revocation.ts";
import { differentSecrets, hintOf, SECRET_CIPHER, type Secret } from "./secret.ts";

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
  /** Those certificates must be valid for one of these hosts. Default: for any. */
  readonly callerHosts?: readonly string[] | undefined;
  /** Certificates of authorities that sign for users, PEM. The proof of a caller says if one of them stands above its certificate. */
  readonly usersCa?: string | undefined;
  readonly revoked?: Revoked | undefined;
  readonly policy?: TlsPolicy | undefined;
  readonly handshakeMsMax: number;
  /** A handshake failed, or a caller without a secret showed no good certificate; `reason` is for people. */
  readonly onRefused?: ((caller: string, reason: string, shown?: Shown) => void) | undefined;
  /** A caller's certificate has passed. Returns what to call when its connection ends. */
  readonly onAdmitted?: (admitted: Admitted) => () => void;
};

/** `expiresMs`: the first end of a certificate in its chain. */
export type Admitted = {
  readonly address: string;
  readonly label: CertificateLabel;
  readonly expiresMs: number;
  readonly proof: Extract<Proof, { readonly kind: "certificate" }>;
};

/** What a refused caller showed: the fingerprint of a secret that is not ours, or a certificate. */
export type Shown = { readonly fingerprint?: string | undefined; readonly certificate?: CertificateLabel };

/** The result of the handshake for one caller. */
type Finding = Pick<Caller, "proof" | "flaw" | "offersHttp1">;
type Admit = (socket: TLSSocket, finding: Finding) => void;

const offeredHttp1 = new WeakSet<TLSSocket>();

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
  /** The certificates in `callerCa`. */
  private readonly anchors: readonly X509Certificate[];
  /** Those in `usersCa`, and the issuers that a caller need not show because we know them. */
  private readonly users: { readonly authorities: readonly X509Certificate[]; readonly issuers: readonly X509Certificate[] };
  /**
   * Whether callers get tickets to resume a session. Not where the secret is used in TLS 1.3, which looks the same. Nor where callers
   * show certificates: a ticket omits their issuers, so the chain could not be verified again.
   */
  private readonly resumes: boolean;

  constructor(options: TlsServerOptions) {
    this.options = options;
    const { secrets, certificate, callerCa, policy = USUAL_POLICY, handshakeMsMax } = options;
    this.anchors = certificatesIn(callerCa);
    const authorities = certificatesIn(options.usersCa);
    this.users = { authorities, issuers: authorities.length === 0 ? [] : [...this.anchors, ...certificatesIn(certificate?.cert)] };
    this.resumes = certificate !== undefined && policy.minVersion === "TLSv1.2" && callerCa === undefined;
    const settings: TlsOptions = {
      ciphers: `${SECRET_CIPHER}:${ciphersOf(policy)}`,
      honorCipherOrder: true,
      minVersion: policy.minVersion,
      maxVersion: policy.maxVersion,
      secureOptions: this.resumes ? 0 : constants.SSL_OP_NO_TICKET,
      ALPNCallback(this: TLSSocket, { protocols }) {
        passOverChainErrors(this); // no other callback gives the socket before the caller's certificate comes
        if (protocols.includes("http/1.1")) {
          offeredHttp1.add(this);
        }
        return ["h2", "http/1.1"].find((protocol) => protocols.includes(protocol));
      },
      handshakeTimeout: handshakeMsMax,
      highWaterMark: SOCKET_BYTES_HIGH,
      ...(certificate ?? { ca: [] }), // otherwise Node parses all public authorities, which only complete a certificate's chain
      ...(callerCa === undefined ? {} : { ca: anchorsOf(callerCa), requestCert: true, rejectUnauthorized: false }),
      pskIdentityHint: hintOf(secrets),
      pskCallback: (socket: TLSSocket, identity: string) => this.keyOf(socket, identity),
    };
    this.server = createServer(settings, (socket) => this.onSecure(socket));
    this.server.on("tlsClientError", (error: NodeJS.ErrnoException, socket) => {
      const unknown = this.unknown.get(socket);
      if (unknown === undefined && (error.code === "ECONNRESET" || error.code === "EPIPE")) {
        return; // the caller hung up, so nobody was refused
      }
      const reason =
        unknown === undefined ? (handshakeProblem(error)?.text ?? error.code ?? error.message) : differentSecrets(unknown, secrets);
      options.onRefused?.(callerOf(socket).address, reason, { fingerprint: unknown });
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
      admit(socket, { ...this.findingOf(socket, callerOf(socket).address), ...(offeredHttp1.has(socket) && { offersHttp1: true }) });
    }
  }

  private findingOf(socket: TLSSocket, address: string): Finding {
    const secret = this.named.get(socket);
    if (secret !== undefined && this.hasUsedSecret(socket)) {
      return { proof: { kind: "secret", fingerprint: secret.fingerprint } };
    }
    const { callerCa, revoked, onRefused, onAdmitted } = this.options;
    if (callerCa === undefined) {
      return { proof: null };
    }
    const shown = shownOn(socket, this.anchors);
    // `authorized` says nothing without a certificate: Node sets it for every TLS 1.3 session that is resumed.
    if (shown === undefined) {
      onRefused?.(address, "it showed no certificate");
      return { proof: null };
    }
    const [certificate] = shown;
    const chain = verify(socket, shown, { anchors: this.anchors, use: "clientAuth", revoked });
    if ("text" in chain) {
      return this.refuse(address, certificate, chain.text);
    }
    const flaw = this.flawOf(certificate);
    if (flaw !== undefined) {
      return this.refuse(address, certificate, flaw);
    }
    const authority = chain.findLast((one) => this.anchors.includes(one)) ?? certificate;
    const proof = {
      kind: "certificate",
      commonName: commonNameOf(certificate),
      authority: authority.fingerprint256,
      ...(this.mayBeUsers(shown) && {
        mayBeUsers: { fingerprint: certificate.fingerprint256, isFor: (host: string) => isForHost(certificate, host) },
      }),
      ...(revoked !== undefined && { revocationIds: [...shown, ...chain].map(idOf) }),
    } as const;
    if (onAdmitted !== undefined) {
      socket.once("close", onAdmitted({ address, label: labelOf(certificate), expiresMs: expiryOf(chain), proof }));
    }
    return { proof };
  }

  private mayBeUsers([certificate, ...shown]: Chain): boolean {
    const { authorities, issuers } = this.users;
    return authorities.length > 0 && descendsFrom(certificate, [...shown, ...issuers], authorities);
  }

  private refuse(address: string, certificate: X509Certificate, flaw: string): Finding {
    this.options.onRefused?.(address, `its certificate ${flaw}`, { certificate: labelOf(certificate) });
    return { proof: null, flaw };
  }

  /** In TLS 1.3 a pre-shared key shows only as a resumed session. That proves the secret if there is no other way to resume one. */
  private hasUsedSecret(socket: TLSSocket): boolean {
    return socket.getProtocol() === "TLSv1.3" ? !this.resumes && socket.isSessionReused() : socket.getCipher().name === SECRET_CIPHER;
  }

  /** Why a certificate is refused although its issuer, or the certificate itself, is trusted. */
  private flawOf(certificate: X509Certificate): string | undefined {
    const { callerNames, callerHosts } = this.options;
    if (callerNames?.includes(commonNameOf(certificate)) === false) {
      return `has the name ${JSON.stringify(commonNameOf(certificate))}, which is not among those allowed (client_names, peer_names)`;
    }
    return callerHosts?.some((host) => namesHost(certificate, host)) === false
      ? "is valid for none of the allowed hosts (client_cert_hosts, peer_cert_hosts)"
      : undefined;
  }
}

/**
 * When OpenSSL has tried the wrong authority, the failed signature stays in its queue of errors. If it must then wait for more bytes, Node
 * takes that for a failed handshake. This lets the handshake go on, once; it does not change OpenSSL's verdict. A handshake that has really
 * failed, as by a false proof of the key, has an error of the "SSL routines", and OpenSSL would not continue it anyway.
 */
function passOverChainErrors(socket: TLSSocket): void {
  const handle = Reflect.get(socket, "ssl");
  const { onerror } = handle;
  handle.onerror = (error: Error): void => {
    handle.onerror = onerror;
    if (!("library" in error) || error.message.includes("SSL routines") || !handle.verifyError()) {
      handle.onerror(error);
    }
  };
}

/** An issuer that has expired does not count: the chain passed by its renewed twin. */
function expiryOf([certificate, ...issuers]: Chain): number {
  const ends = issuers.map(({ validTo }) => Date.parse(validTo)).filter((end) => end >= Date.now());
  return Math.min(Date.parse(certificate.validTo), ...ends);
}

/** A key that a connection shares with the TLS on top of it. A Unix socket has no addresses, and Node links the two by `_parent` alone. */
function endsOf(socket: Socket): unknown {
  const { remoteAddress, remotePort, localAddress, localPort } = socket;
  return remoteAddress === undefined
    ? (Reflect.get(socket, "_parent") ?? socket)
    : `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}
