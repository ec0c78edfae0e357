/**
 * The TLS of a server's two ports and of its calls to others, based on the cluster's secret or on certificates. It reloads their files when
 * they change, and ends connections whose secret or authority was removed. It must never decide which calls a caller may make:
 * api/rpc/access.ts does.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { ClientLog } from "../../api/rpc/client-log.ts";
import type { Random } from "../../core/ports/random.ts";
import type { CertificateFiles, ServerConfig } from "../../core/server/terms/config.ts";
import type { Logger } from "../../core/server/terms/logger.ts";
import { StorageFailure } from "../../core/storage/storage-failure.ts";
import type { GrpcServer } from "../../grpc/server.ts";
import type { Caller } from "../../grpc/terms/caller.ts";
import type { Metadata } from "../../grpc/terms/metadata.ts";
import type { Security } from "../../grpc/tls/client.ts";
import type { TlsPolicy } from "../../grpc/tls/policy.ts";
import { hintOf, parseSecrets, SECRET_BYTES, SECRET_CIPHER, type Secret, secretOf } from "../../grpc/tls/secret.ts";
import { TlsServer } from "../../grpc/tls/server.ts";
import { NodeClock } from "../adapters/node-clock.ts";
import {
  ExposedSecret,
  exposureOfSecret,
  isAnothers,
  isOpenToOthers,
  opennessText,
  openSecretFile,
  readSecretFile,
  usualSecretFile,
} from "../settings/secret-file.ts";
import { CallerCertificates } from "./caller-certificates.ts";
import { type Certificates, CLIENT_SETTINGS, type Dates, expiryText, PEER_SETTINGS, readCertificates } from "./certificate-files.ts";
import { type Following, type FollowOptions, follow } from "./follow.ts";

/** The time limit of a TLS handshake, enough for a starved caller. Unfinished ones are the first to go when room or memory is needed. */
const HANDSHAKE_MS_MAX = 120_000;
/** The interval between checks for expiring certificates. */
const EXPIRY_EVERY_MS = 24 * 3_600_000;
/** What the open calls of a connection are told when its proof no longer holds. */
const SECRET_GONE = "the server no longer accepts the secret of this connection";
const TRUST_GONE = "the server no longer trusts the certificate of this connection: its CA was removed, or it was revoked";
/** The fingerprint that a server calls with while it waits for a copy of the secret. It holds up no founding, as another secret does. */
const NO_SECRET = "none";
/** A header of calls to other servers. Those that do not know it ignore it. */
const SECRET_HEADER = "synod-secret-proof";
const VERSIONS = { "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" } as const;

export type CredentialsOptions = {
  readonly config: Pick<
    ServerConfig,
    "secretFile" | "secret" | "clientCertificate" | "peerCertificate" | "peerNames" | "tlsMinVersion" | "tlsMaxVersion" | "cipherSuites"
  > &
    Partial<Pick<ServerConfig, "peerAllowSecret" | "join" | "replicas">>;
  readonly random: Random;
  readonly log: Logger;
};

/** my_addr and my_paxos. The port for metrics has the TLS of my_addr. */
export type Ports = {
  readonly client: GrpcServer;
  readonly paxos: GrpcServer;
  readonly metrics?: GrpcServer;
  /** Takes the tokens that are made from secrets. */
  readonly gateway?: { onSecretsChanged(): void };
};

/** The connections of this server to others. */
export type Peers = {
  /** Reports a caller that failed to authenticate as one of our servers. */
  turnedAway(caller: string, reason: string, hasOtherSecret: boolean): void;
  /** Reconnects after a secret or an authority was removed. An attacker who stole it could be posing as a server on an old connection. */
  renew(): void;
};

/** Null: without certificates, clients speak plain text and servers prove that they know the secret. */
type PortCertificates = { client: Certificates | null; paxos: Certificates | null };

export class Credentials {
  /** The certificates that clients have shown. */
  readonly callers = new CallerCertificates();
  private readonly options: CredentialsOptions;
  private readonly clients: ClientLog;
  private known: readonly Secret[];
  /** Stands in while there is no secret file, and this server makes none. Nobody else knows it. */
  private readonly standIn: readonly Secret[];
  private readonly certificates: PortCertificates;
  private made: { readonly client: TlsServer; readonly paxos: TlsServer };
  private peers: Peers = { turnedAway: () => {}, renew: () => {} };
  private following: readonly Following[] = [];
  private expiry: NodeJS.Timeout | undefined;

  /** Throws StorageFailure where a file cannot be used, or the secret cannot be made. */
  constructor(options: CredentialsOptions) {
    this.options = options;
    this.clients = new ClientLog(options.log, new NodeClock());
    const { clientCertificate, peerCertificate } = options.config;
    this.certificates = {
      client: clientCertificate && readCertificates(clientCertificate, CLIENT_SETTINGS),
      paxos: peerCertificate && readCertificates(peerCertificate, PEER_SETTINGS),
    };
    this.standIn = [secretOf(options.random.bytes(SECRET_BYTES))];
    this.known = firstSecrets(options) ?? this.standIn;
    this.made = this.make();
  }

  /** The secrets that servers and operators can currently authenticate with. */
  get secrets(): readonly Secret[] {
    return this.known;
  }

  /** For callers at my_addr. */
  get client(): TlsServer {
    return this.made.client;
  }

  /** For callers at my_paxos. */
  get paxos(): TlsServer {
    return this.made.paxos;
  }

  /** For calls to other servers. */
  get security(): Security {
    return this.securityAfter(0);
  }

  /** For a server that has refused us so often. While the cluster changes between secret and certificates, it may know only one of them. */
  securityAfter(refusals: number): Security {
    const { paxos } = this.certificates;
    const { policy } = this;
    if (paxos === null || (this.admitsSecret && refusals % 2 === 1)) {
      const isWaiting = this.known === this.standIn && (this.options.config.join ?? []).length > 0;
      return { kind: "secret", secrets: isWaiting ? this.known.map(({ key }) => ({ key, fingerprint: NO_SECRET })) : this.known, policy };
    }
    const { ca, revoked, dialling = paxos } = paxos;
    return { kind: "certificate", ca, own: dialling.own, policy, revoked };
  }

  /** That of the certificate with which this server calls others, if it has one. */
  get callingFingerprint(): string | undefined {
    const { paxos } = this.certificates;
    return (paxos?.dialling ?? paxos)?.fingerprint;
  }

  /** For calls to other servers by certificate: the proof that this server knows the secrets too. */
  get secretHeaders(): Metadata {
    const fingerprint = this.callingFingerprint;
    return fingerprint === undefined ? [] : this.known.map((secret) => [SECRET_HEADER, secretProofOf(secret, fingerprint).toString("hex")]);
  }

  /** Whether `headers` are the `secretHeaders` of a server that shares a secret with us, and has the certificate of `fingerprint`. */
  showsSecret(headers: Metadata, fingerprint: string): boolean {
    const ours = this.known.map((secret) => secretProofOf(secret, fingerprint));
    const shown = headers.flatMap(([name, value]) => (name === SECRET_HEADER ? [Buffer.from(String(value), "hex")] : []));
    return shown.some((one) => ours.some((proof) => one.length === proof.length && timingSafeEqual(one, proof)));
  }

  /** Those of all certificates in use. */
  get dates(): readonly Dates[] {
    return Object.values(this.certificates).flatMap((one) => one?.dates ?? []);
  }

  /** One for each certificate that is not valid, or expires soon. */
  get warnings(): readonly string[] {
    return this.dates.flatMap((dates) => expiryText(dates, Date.now()) ?? []);
  }

  /** Whether the secret proves a server. */
  private get admitsSecret(): boolean {
    return this.certificates.paxos === null || this.options.config.peerAllowSecret === "true";
  }

  private get policy(): TlsPolicy {
    const { tlsMinVersion, tlsMaxVersion, cipherSuites } = this.options.config;
    return { minVersion: VERSIONS[tlsMinVersion], maxVersion: VERSIONS[tlsMaxVersion], suites: cipherSuites ?? undefined };
  }

  /** For a server whose disk shows that it has joined already. All members may have `join`, and one of them must make the secret. */
  provideSecret(): void {
    if (this.known === this.standIn && awaitsSecret(this.options.config)) {
      secretsInFile(this.options);
    }
  }

  /** Starts to watch the files for changes. `onSecretsChanged` ends the streams of tokens whose secret is gone. */
  watch(ports: Ports, peers: Peers, onSecretsChanged = (): void => {}): void {
    this.peers = peers;
    const { clientCertificate, peerCertificate, cipherSuites, tlsMinVersion } = this.options.config;
    this.following = [
      ...this.followSecret(ports, onSecretsChanged),
      ...this.followCertificate("client", clientCertificate, ports),
      ...this.followCertificate("paxos", peerCertificate, ports),
    ];
    this.reload(); // the files may have changed while the server read its data
    if (cipherSuites !== null && tlsMinVersion === "TLS1.2") {
      this.options.log.log("info", "cipher-suites", `Beside cipher_suites, holders of the cluster's secret may use ${SECRET_CIPHER}.`);
    }
    if (peerCertificate !== null && this.admitsSecret) {
      const text = "This server also admits servers by the cluster's secret. Turn peer_allow_secret off when all have peer certificates.";
      this.options.log.log("warn", "secret", text);
    }
    this.warnOfExpiry();
    this.expiry = setInterval(() => {
      this.reload(); // a new certificate may have become valid
      this.warnOfExpiry();
    }, EXPIRY_EVERY_MS).unref();
  }

  /** Reads all files again now. */
  reload(): void {
    for (const { reload } of this.following) {
      reload();
    }
  }

  close(): void {
    clearInterval(this.expiry);
    for (const { stop } of this.following) {
      stop();
    }
  }

  private warnOfExpiry(): void {
    for (const text of this.warnings) {
      this.options.log.log("warn", "certificate", text);
    }
  }

  private followSecret(ports: Ports, onSecretsChanged: () => void): readonly Following[] {
    const { secretFile, secret } = this.options.config;
    if (secret !== null) {
      return [];
    }
    const onChange = (secrets: readonly Secret[]): void => {
      const isKnown = (fingerprint: string): boolean => secrets.some((secret) => secret.fingerprint === fingerprint);
      const isAnyGone = !this.known.every(({ fingerprint }) => isKnown(fingerprint));
      this.known = secrets;
      this.made = this.make();
      this.options.log.log("info", "secret", `The secrets of the cluster are now ${hintOf(secrets)}.`);
      for (const port of [ports.client, ports.paxos, ports.metrics]) {
        port?.end(({ proof }) => proof?.kind === "secret" && !isKnown(proof.fingerprint), SECRET_GONE);
      }
      ports.gateway?.onSecretsChanged();
      onSecretsChanged();
      if (isAnyGone && this.admitsSecret) {
        this.peers.renew();
      }
    };
    const isLeftOut = (): boolean =>
      !existsSync(secretFile) || (!needsSecret(this.options.config) && (isAnothers(secretFile) || exposureOfSecret(secretFile) !== null));
    const read = (): readonly Secret[] => (this.known === this.standIn && isLeftOut() ? this.standIn : readSecretFile(secretFile));
    return [this.follow("secret", { paths: [secretFile], read, first: this.known, onChange })];
  }

  private followCertificate(port: "client" | "paxos", files: CertificateFiles | null, ports: Ports): readonly Following[] {
    const first = this.certificates[port];
    if (files === null || first === null) {
      return [];
    }
    const names = port === "client" ? CLIENT_SETTINGS : PEER_SETTINGS;
    const onChange = (certificates: Certificates): void => {
      const before = this.certificates[port] ?? first;
      this.certificates[port] = certificates;
      this.made = this.make();
      const { dates, authorities, revoked } = certificates;
      const listed = revoked === undefined ? "" : ` ${names.crl} has ${revoked.size} entries.`;
      this.options.log.log(
        "info",
        "certificate",
        `New connections get the certificate that ${names.cert} has now, valid until ${dates[0].validTo}.${listed}`,
      );
      for (const one of port === "client" ? [ports.client, ports.metrics] : [ports.paxos]) {
        one?.end((caller) => isDistrusted(caller, certificates), TRUST_GONE);
      }
      this.callers.forget((entry) => port === "client" && isDistrusted(entry, certificates));
      const isAnyRevoked = (): boolean => revoked?.addsTo(before.revoked) === true;
      if (port === "paxos" && (isAnyRevoked() || !before.authorities.every((authority) => authorities.includes(authority)))) {
        this.peers.renew();
      }
    };
    const paths = [files.cert, files.key, files.ca, files.crl, files.dialling?.cert, files.dialling?.key].flatMap((path) => path ?? []);
    const read = (): Certificates => readCertificates(files, names, this.certificates[port] ?? first);
    return [this.follow("certificate", { paths, read, first, onChange })];
  }

  private follow<T>(what: "secret" | "certificate", options: Omit<FollowOptions<T>, "onUnusable">): Following {
    const onUnusable = ({ path, finding, remedy }: StorageFailure): void =>
      this.options.log.log("error", what, `${path}: ${finding}. ${remedy} The previous ${what} stays in use.`);
    return follow({ ...options, onUnusable });
  }

  private make(): { readonly client: TlsServer; readonly paxos: TlsServer } {
    const { client, paxos } = this.certificates;
    const { config } = this.options;
    const common = { handshakeMsMax: HANDSHAKE_MS_MAX, policy: this.policy };
    return {
      client: new TlsServer({
        ...common,
        secrets: this.known,
        certificate: client?.own,
        callerCa: client?.ca,
        callerNames: config.clientCertificate?.names,
        callerHosts: config.clientCertificate?.hosts,
        revoked: client?.revoked,
        onRefused: (caller, reason, shown) => this.clients.onRefused(caller, reason, shown?.certificate),
        onAdmitted: (admitted) => this.callers.note(admitted),
      }),
      paxos: new TlsServer({
        ...common,
        secrets: this.admitsSecret ? this.known : [],
        certificate: paxos?.own,
        callerCa: paxos?.ca,
        callerNames: config.peerNames ?? undefined,
        callerHosts: config.peerCertificate?.hosts,
        usersCa: config.peerNames === null && config.peerCertificate?.hosts === undefined ? client?.ca : undefined,
        revoked: paxos?.revoked,
        onRefused: (caller, reason, { fingerprint = NO_SECRET } = {}) => this.peers.turnedAway(caller, reason, fingerprint !== NO_SECRET),
      }),
    };
  }
}

/** Shows that the holder of a certificate knows `secret`. It is useless with another certificate, so whoever is called cannot reuse it. */
function secretProofOf({ key }: Secret, fingerprint: string): Buffer {
  return createHmac("sha256", key).update(`synod-peer-certificate\0${fingerprint}`).digest();
}

/** Whether the certificate that `caller` once showed would not pass any more. */
function isDistrusted({ proof }: Pick<Caller, "proof">, { authorities, revoked }: Certificates): boolean {
  return (
    proof?.kind === "certificate" &&
    (!authorities.includes(proof.authority) || proof.revocationIds?.some((id) => revoked?.has(id)) === true)
  );
}

/** Whether the settings name other servers, and only the secret can prove this one to them. */
function needsSecret({ peerCertificate, replicas = [], join = [] }: CredentialsOptions["config"]): boolean {
  return peerCertificate === null && (replicas.length > 1 || join.length > 0);
}

/** Null if the default file cannot be made, as under a read-only root, or if this server needs no secret and the file is not safe. */
function secretsInFile({ config, random, log }: CredentialsOptions): readonly Secret[] | null {
  const { secretFile } = config;
  const made = `Made a secret for all servers that this user starts, in ${secretFile}. Servers on other machines need a copy of it.`;
  try {
    const secrets = openSecretFile(
      secretFile,
      (count) => random.bytes(count),
      () => log.log("warn", "secret-made", made),
    );
    if (isOpenToOthers(secretFile)) {
      log.log("warn", "secret", `The secret is not safe: ${opennessText(secretFile)}.`);
    }
    return secrets;
  } catch (error) {
    if (error instanceof StorageFailure && (error instanceof ExposedSecret || isAnothers(secretFile)) && !needsSecret(config)) {
      log.log("warn", "no-secret", `This server runs without a secret. ${secretFile}: ${error.finding}. If it needs one: ${error.remedy}`);
      return null;
    }
    if (error instanceof ExposedSecret || secretFile !== usualSecretFile() || existsSync(secretFile)) {
      throw error;
    }
    const isCertified = config.peerCertificate !== null;
    const use = isCertified
      ? "Only `synod member`, `handover` and `backup` need one. For them"
      : "It cannot talk to other servers. If there are any";
    const text = `This server has no secret, and cannot make ${secretFile}. ${use}, give all servers the same SYNOD_SECRET=TEXT, with a text from \`openssl rand -hex 32\`.`;
    log.log(isCertified ? "info" : "warn", "no-secret", text);
    return null;
  }
}

/** Whether this server needs the secret of the cluster that it joins, and lacks it. No member would know a new one. */
function awaitsSecret({ secret, secretFile, peerCertificate, join = [] }: CredentialsOptions["config"]): boolean {
  return join.length > 0 && secret === null && peerCertificate === null && !existsSync(secretFile) && existsSync(dirname(secretFile));
}

function firstSecrets(options: CredentialsOptions): readonly Secret[] | null {
  const { config, log } = options;
  if (awaitsSecret(config)) {
    const remedy = `Copy a member's secret file to ${config.secretFile}; no restart is needed.`;
    log.log("warn", "no-secret", `This server joins a cluster, and does not have its secret. ${remedy}`);
    return null;
  }
  if (config.secret === null) {
    return secretsInFile(options);
  }
  const secrets = parseSecrets(config.secret);
  if (typeof secrets === "string") {
    const remedy = "Give it the text of the secret file of another server, or leave it out.";
    throw new StorageFailure("foreign", `SYNOD_SECRET cannot be used: ${secrets}`, { path: "the environment", remedy });
  }
  return secrets;
}
