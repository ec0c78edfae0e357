/**
 * The table of a server's settings, and its configuration as a plain value. Checks, flags, variables, the help, the command for a
 * new member and docs/reference/settings.md all follow from the table. The server only reads the configuration: src/main/settings fills
 * it in and has checked it.
 */

import type { ClusterId } from "../../../paxos/terms/ids.ts";
import { PRIORITY_MAX } from "../../../paxos/terms/message.ts";
import { TXN_OPERATIONS_HIGHEST } from "../../kv/limits.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const GIB = 1024 * MIB;
const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** The address that a server listens on, as it is handed to the socket. `0.0.0.0` and `::` are every interface of the machine. */
export type ListenAddress = {
  /** A host name, an IP address (IPv6 without brackets), or `unix://` and the path of a socket. */
  readonly host: string;
  /** 1 to 65535; 0 for a Unix socket. */
  readonly port: number;
  /** With http_listen: the one protocol that a client address serves. */
  readonly only?: "grpc" | "http";
};

/** The values of `quorum` (PROTOCOL §1.2). */
export const QUORUM_POLICIES = ["majority", "shrinking"] as const;

/** The values of `jwt_method`, by their names in RFC 7518 and 8037. */
const JWT_METHODS = [
  "none",
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "HS256",
  "HS384",
  "HS512",
  "EdDSA",
] as const;

/** The most replicas that a list may name. A larger cluster is neither faster nor more reliable. */
export const REPLICAS_MAX = 64;

/** The longest name of a server: room for any host name. */
export const NAME_BYTES_MAX = 255;

/** Inclusive bounds and the default of a number that an operator may set. */
export type NumberLimit = { readonly min: number; readonly max: number; readonly default: number };

type NumberKind = "ratio" | "duration" | "bytes" | "count";
type TextKind = "address" | "addresses" | "path" | "name";

/**
 * How a value is written: a plain number, a duration (`100`, `"100ms"`), a size (`1048576`, `"1MiB"`); an address, several addresses,
 * a path, a name; one of some words.
 */
export type SettingKind = NumberKind | TextKind | "choice";

/**
 * Whose setting it is.
 * - `own`: each server chooses it for itself.
 * - `cluster`: it must be the same on every server; of a path, only whether it is set. The command for a new member has it, and
 *   `synod status` warns if it differs.
 * - `inherited`: the command for a new member has it, but servers may differ in it for good reasons.
 */
export type SettingScope = "own" | "cluster" | "inherited";

function number<Scope extends SettingScope, Kind extends NumberKind>(
  scope: Scope,
  kind: Kind,
  [min, usual, max]: readonly [number, number, number],
  summary: string,
) {
  const limit: NumberLimit = { min, max, default: usual };
  return { scope, kind, summary, limit, default: usual, example: String(kind === "ratio" ? 0.3 : usual) };
}

/** The example is the first word that is not the default. */
function choice<Scope extends SettingScope, const Word extends string>(
  scope: Scope,
  choices: readonly Word[],
  usual: NoInfer<Word>,
  summary: string,
) {
  const other = choices.find((word) => word !== usual);
  const example = other === "true" || other === "false" ? String(other) : `'${other}'`;
  return { scope, kind: "choice" as const, summary, choices, default: usual, example };
}

function text<Scope extends SettingScope, Kind extends TextKind>(scope: Scope, kind: Kind, example: string, summary: string) {
  return { scope, kind, summary, example: `'${example}'` };
}

/** Every setting, in the order in which people read them. `pingMs` is `ping_ms` for them. A number has [minimum, default, maximum]. */
export const SETTING_TABLE = {
  myAddr: { ...text("own", "address", "127.0.0.1:8000", "address for clients; 0.0.0.0 listens on every interface"), isRequired: true },
  myPaxos: { ...text("own", "address", "127.0.0.1:9000", "address at which the other servers reach this one"), isRequired: true },
  replica: text(
    "own",
    "addresses",
    "127.0.0.1:9000",
    "servers of a new cluster, this one too, each by its my_paxos (required unless join is set)",
  ),
  join: text("own", "addresses", "127.0.0.1:9000", "to join a running cluster: my_paxos of some of its servers (needs an empty data_dir)"),
  clusterToken: text("own", "name", "staging", "name of the cluster: an empty initial member stays out of a cluster with another token"),
  electable: choice("own", ["true", "false"], "true", "if false, a new server is a learner until you run: synod member promote"),
  foundingWaitMs: number(
    "own",
    "duration",
    [0, 1000, HOUR],
    "how long an empty initial member waits for a call from its former cluster; synod up: 0",
  ),
  foundedFile: text(
    "own",
    "path",
    "/etc/synod/founded",
    "marker file outside data_dir; once it exists, an empty server never bootstraps a cluster",
  ),
  forceNewCluster: choice(
    "own",
    ["true", "false"],
    "false",
    "after the quorum is lost for good: make this server the only member; acts once",
  ),
  bumpRevision: number(
    "own",
    "count",
    [0, 0, 10 ** 12],
    "step of the revision after force_new_cluster or etcd's own etcdutl; 0: by the clock",
  ),
  keepRevisions: choice(
    "own",
    ["true", "false"],
    "false",
    "after etcd's own etcdutl, without bump_revision: make no step, as a mirror needs",
  ),
  name: text("own", "name", "node1", "name of this server in lists of members; default: my_paxos"),
  clientListen: text(
    "own",
    "addresses",
    "127.0.0.1:8000",
    "addresses or unix://PATH to listen on for clients; my_addr is then only advertised",
  ),
  paxosListen: text("own", "addresses", "127.0.0.1:9000", "addresses to listen on for servers; my_paxos is then only advertised"),
  plainListen: text("own", "addresses", "127.0.0.1:8200", "addresses that stay open without TLS or a certificate when cert is set"),
  httpListen: text(
    "own",
    "addresses",
    "127.0.0.1:8080",
    "addresses that serve HTTP and no gRPC; the other client addresses then serve only gRPC",
  ),
  gateway: choice(
    "inherited",
    ["true", "false"],
    "true",
    "whether the JSON API and the console are served; health checks and /metrics always are",
  ),
  metricsListen: text("own", "addresses", "127.0.0.1:8100", "addresses that serve only /metrics and health checks, without TLS"),
  metricsTlsListen: text(
    "own",
    "addresses",
    "127.0.0.1:8101",
    "like metrics_listen, but with the TLS and the client certificates of my_addr",
  ),
  clientUrls: text(
    "own",
    "addresses",
    "http://localhost:8000",
    "URLs that this server lists for itself in etcd's MemberList; default: my_addr",
  ),
  peerUrls: text(
    "own",
    "addresses",
    "https://db1:9000",
    "peer URLs for etcd's MemberList; if the first has http://, peers may use the secret instead of a certificate",
  ),
  allowedHosts: text(
    "inherited",
    "addresses",
    "synod.example.org",
    "further host names by which browsers may ask, such as that of a Service or Ingress",
  ),
  strictHosts: choice("cluster", ["true", "false"], "false", "whether every HTTP request without TLS must use a name in allowed_hosts"),
  allowedOrigins: text(
    "cluster",
    "addresses",
    "https://app.example.org",
    "origins of other websites whose pages may call the JSON API (CORS)",
  ),
  dataDir: text("own", "path", "./synod-data/one", "directory for the log and the snapshots"),
  dataLayout: choice("own", ["flat", "member"], "flat", "where a new data_dir keeps its files; member: in that folder, as etcd does"),
  secretFile: text(
    "inherited",
    "path",
    "/etc/synod/secret",
    "file with the secret that all servers of the cluster share; made if it is missing",
  ),
  cert: text("cluster", "path", "/etc/synod/cert.pem", "certificate of this server for clients, PEM: turns on TLS on my_addr (with key)"),
  key: text("cluster", "path", "/etc/synod/key.pem", "private key of cert, PEM"),
  clientCa: text(
    "cluster",
    "path",
    "/etc/synod/client-ca.pem",
    "CA certificates, PEM; if set, clients need a certificate signed by one of them",
  ),
  clientCrl: text("cluster", "path", "/etc/synod/client-crl.pem", "revocation lists for the certificates of clients, PEM or DER"),
  clientNames: text("cluster", "name", "api1,api2", "common names that the certificates of clients may have, with commas; default: any"),
  clientCertHosts: text(
    "cluster",
    "name",
    "api1,10.0.0.7",
    "hosts, with commas: a client's certificate must be valid for one; default: any",
  ),
  gatewayCert: text(
    "own",
    "path",
    "/etc/synod/gateway.pem",
    "certificate that client_ca must admit for the JSON API to be served at a plain http_listen; default: cert",
  ),
  selfSigned: choice(
    "inherited",
    ["true", "false"],
    "false",
    "if cert is not set, make a certificate in the data directory, and turn on TLS",
  ),
  selfSignedYears: number("own", "count", [1, 1, 1000], "how long a certificate of self_signed is valid"),
  plainText: choice(
    "cluster",
    ["auto", "true", "false"],
    "auto",
    "whether clients may connect without TLS; auto: only while cert is not set",
  ),
  peerCert: text("cluster", "path", "/etc/synod/peer-cert.pem", "certificate shown to other servers, PEM; replaces the secret"),
  peerKey: text("cluster", "path", "/etc/synod/peer-key.pem", "private key of peer_cert, PEM"),
  peerCa: text(
    "cluster",
    "path",
    "/etc/synod/peer-ca.pem",
    "CA certificates that verify peer_cert, PEM; use these CAs for this cluster's servers only",
  ),
  peerAllowSecret: choice(
    "own",
    ["true", "false"],
    "false",
    "whether peers may still use the secret while a cluster changes over to peer_ca",
  ),
  peerNames: text(
    "cluster",
    "name",
    "node1,node2,node3",
    "common names that the certificates of other servers may have, with commas; default: any",
  ),
  peerCertHosts: text(
    "cluster",
    "name",
    "db1,db2,db3",
    "hosts, with commas: another server's certificate must be valid for one; default: any",
  ),
  peerCrl: text("cluster", "path", "/etc/synod/peer-crl.pem", "revocation lists for the certificates of other servers, PEM or DER"),
  peerClientCert: text(
    "inherited",
    "path",
    "/etc/synod/peer-client.pem",
    "certificate shown when calling other servers, PEM; default: peer_cert",
  ),
  peerClientKey: text("inherited", "path", "/etc/synod/peer-client-key.pem", "private key of peer_client_cert, PEM"),
  tlsMinVersion: choice("cluster", ["TLS1.2", "TLS1.3"], "TLS1.2", "oldest version of TLS, on every port"),
  tlsMaxVersion: choice("cluster", ["TLS1.2", "TLS1.3"], "TLS1.3", "newest version of TLS, on every port"),
  cipherSuites: text(
    "cluster",
    "name",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
    "suites of TLS 1.2, with commas; default: ECDHE with GCM or ChaCha20",
  ),
  rootPasswordFile: text(
    "own",
    "path",
    "/etc/synod/root-password",
    "file with the password of user root: a new cluster starts with authentication",
  ),
  openToAll: choice(
    "cluster",
    ["auto", "true", "false"],
    "auto",
    "whether other machines are served while authentication is off; auto: with client_ca or etcd's flags; a root password overrides it",
  ),
  openDespitePassword: choice("own", ["true", "false"], "false", "whether open_to_all: true holds beside a root password"),
  bcryptCost: number("cluster", "count", [4, 10, 31], "cost of new password hashes; each step doubles the time of a login"),
  tokenTtlMs: number(
    "cluster",
    "duration",
    [1000, 5 * MINUTE, 36_500 * DAY],
    "a token ends after this time without use; a JWT, after its login",
  ),
  jwtMethod: choice("cluster", JWT_METHODS, "none", "signature method that turns tokens into JWTs"),
  jwtKey: text("inherited", "path", "/etc/synod/jwt-key.pem", "private key that signs JWTs, PEM; for the HS methods, the shared secret"),
  jwtPublicKey: text("inherited", "path", "/etc/synod/jwt.pem", "public key that verifies JWTs, PEM; default: derived from jwt_key"),
  certUsers: choice(
    "cluster",
    ["true", "false"],
    "true",
    "whether a client without a token is the user that its certificate names; with etcd's flags, --client-cert-auth",
  ),
  openMemberList: choice("cluster", ["true", "false"], "false", "whether etcd's MemberList works without a login, for older Patroni"),
  openStatus: choice("cluster", ["true", "false"], "false", "whether etcd's Status works without a login, as in older etcd, for RabbitMQ"),
  adminFrom: choice(
    "cluster",
    ["loopback", "certificate", "anywhere"],
    "loopback",
    "without authentication: who may change members, move the leader and save snapshots by etcd's API",
  ),
  auditLog: text("cluster", "path", "/var/log/synod/audit.log", "file for the audit log: logins, refusals, changes of users and members"),
  auditWrites: choice("cluster", ["true", "false"], "false", "whether audit_log also gets a line for each write of keys"),
  auditPrefixes: text("cluster", "name", "config/,flags/", "prefixes, with commas: audit_log gets the writes of these keys, and no others"),
  logLevel: { ...choice("own", ["fatal", "error", "warn", "info", "debug", "trace"], "info", "log level"), example: "'info'" },
  logFormat: choice("own", ["auto", "json", "pretty"], "auto", "log format; auto: pretty on a terminal, json elsewhere"),
  logFields: choice("own", ["pino", "zap"], "pino", "fields of a log line in JSON; zap: the level as a word, and ts, as in etcd"),
  logStream: choice(
    "own",
    ["stderr", "stdout", "both", "journal"],
    "stderr",
    "where the log goes; journal: stderr, with priorities for systemd",
  ),
  logEtcdReady: choice("own", ["true", "false"], "false", "whether the log has the lines that launchers of etcd wait for"),
  logFile: text("own", "path", "/var/log/synod/synod.log", "file that gets the log as well; it may be moved at any time"),
  logRotateBytes: number("own", "bytes", [0, 0, 2 ** 40], "size at which log_file is rotated; 0: never"),
  logRotateKeep: number("own", "count", [0, 0, 1_000_000], "rotated log files to keep; 0: all"),
  logRotateKeepMs: number("own", "duration", [0, 0, 36_500 * DAY], "age at which rotated log files are deleted; 0: never"),
  logRotateGzip: choice("own", ["true", "false"], "false", "whether rotated log files are compressed"),
  slowCallMs: number("own", "duration", [0, 300, DAY], "a read or write that takes longer is logged, with its caller and keys; 0: none is"),
  metricsDetail: choice("own", ["basic", "extensive"], "basic", "extensive: also time each call, for the histograms of calls and requests"),
  metricsPrefixes: choice("own", ["true", "false"], "false", "whether metrics_listen and metrics_tls_listen name the prefixes of quotas"),
  pingMs: number("cluster", "duration", [10, 100, MINUTE], "heartbeat interval"),
  grantMs: number(
    "cluster",
    "duration",
    [50, 600, 10 * MINUTE],
    "leader lease: no other server takes over within this time after a heartbeat",
  ),
  suspectMs: number(
    "cluster",
    "duration",
    [50, 600, 10 * MINUTE],
    "heartbeat timeout: a server counts as down if it does not answer in this time; grows for a slow one",
  ),
  requestTimeoutMs: number(
    "inherited",
    "duration",
    [10, 5000, 10 * MINUTE],
    "time without a coordinator after which calls of etcd's API fail; default timeout of Synod's own API",
  ),
  maxKeyBytes: number("cluster", "bytes", [1, 4 * KIB, 64 * KIB], "maximum size of a key in the KeyValueStore service"),
  maxRequestBytes: number("cluster", "bytes", [KIB, 1.5 * MIB, 64 * MIB], "maximum size of a request"),
  maxTxnOps: number("cluster", "count", [0, 128, TXN_OPERATIONS_HIGHEST], "maximum number of operations in a transaction"),
  batchMaxBytes: number("own", "bytes", [KIB, MIB, 16 * MIB], "maximum size of a batch"),
  batchMaxCommands: number("own", "count", [1, 1000, 100_000], "maximum number of commands in a batch"),
  windowSlots: number("own", "count", [1, 64, 4096], "maximum number of slots in flight"),
  windowBytes: number("own", "bytes", [KIB, 8 * MIB, GIB], "maximum number of bytes in flight"),
  maxMemoryBytes: number("own", "bytes", [0, 0, 1024 * 1024 * GIB], "memory that this server may use; 0: that of the container or machine"),
  quotaBytes: number(
    "cluster",
    "bytes",
    [64 * KIB, 2 * GIB, 1024 * GIB],
    "maximum size of keys and values, without history; if unset, it is less where memory is short",
  ),
  historyMaxAgeMs: number("cluster", "duration", [0, 365 * DAY, 36_500 * DAY], "maximum age of old versions"),
  historyMaxRevisions: number(
    "cluster",
    "count",
    [0, 0, Number.MAX_SAFE_INTEGER],
    "number of revisions to keep in the history; 0: no limit",
  ),
  historyMaxBytes: number(
    "cluster",
    "bytes",
    [0, 256 * MIB, 1024 * GIB],
    "maximum size of old versions; if unset, a retention may take more",
  ),
  segmentBytes: number("own", "bytes", [256 * KIB, 16 * MIB, GIB], "size of one log file"),
  snapshotEverySlots: number("own", "count", [1, 20_000, 1_000_000_000], "least slots between two snapshots; more with a large state"),
  snapshotEveryBytes: number(
    "own",
    "bytes",
    [64 * KIB, 128 * MIB, 1024 * GIB],
    "least log bytes between two snapshots; more with a large state",
  ),
  keepSlots: number("own", "count", [0, 10_000, 1_000_000_000], "slots kept in the log for slow servers"),
  keepBytes: number("own", "bytes", [0, 64 * MIB, 1024 * GIB], "bytes kept in the log for slow servers"),
  quorum: choice(
    "cluster",
    QUORUM_POLICIES,
    "shrinking",
    "majority: any majority serves, as in etcd (default with etcd's flags); shrinking: dead servers lose their vote, down to min_voters",
  ),
  removeAfterMs: number(
    "cluster",
    "duration",
    [0, 5000, HOUR],
    "quorum shrinking: a server that is down loses its vote after this time; 0: never",
  ),
  stableMs: number(
    "cluster",
    "duration",
    [0, 3000, HOUR],
    "time until a server that is back may vote (quorum shrinking), or take over by priority",
  ),
  minVoters: number(
    "cluster",
    "count",
    [1, 3, REPLICAS_MAX],
    "quorum shrinking: the fewest voters; with 1 the last server goes on alone, on one disk",
  ),
  coordinatorPriority: number(
    "own",
    "count",
    [0, 0, PRIORITY_MAX],
    "the coordinator hands over to a voter with a higher number that keeps up",
  ),
  failRate: number("own", "ratio", [0, 0, 1], "for tests: share of messages that this server refuses or ignores"),
  maxConnections: number(
    "own",
    "count",
    [1, 1_000_000, 1_000_000],
    "maximum number of client connections; if unset, as many as memory and open files allow",
  ),
  maxConcurrentStreams: number(
    "own",
    "count",
    [1, 65_536, 2 ** 32 - 1],
    "calls that one client connection may have open; further ones wait",
  ),
  idleTimeoutMs: number("own", "duration", [0, 0, 7 * DAY], "idle timeout of client connections; 0: none until max_connections is reached"),
  keepaliveIntervalMs: number(
    "own",
    "duration",
    [0, 2 * HOUR, 7 * DAY],
    "an HTTP/2 client that is silent for this time gets a ping; 0: no pings",
  ),
  keepaliveTimeoutMs: number(
    "own",
    "duration",
    [0, 20_000, 7 * DAY],
    "time to answer that ping before the connection is closed; 0: no pings",
  ),
  watchProgressMs: number("inherited", "duration", [100, 10 * MINUTE, DAY], "interval of progress notifications for idle watchers"),
  drainMs: number("own", "duration", [0, 5000, 10 * MINUTE], "time for running requests to finish when the server stops"),
};

type Table = typeof SETTING_TABLE;

/** The settings that are one number or one word, with their values. */
export type ScalarSettings = {
  readonly [Key in keyof Table as Table[Key] extends { default: unknown } ? Key : never]: Table[Key] extends { default: infer Value }
    ? Value
    : never;
};

/** The settings that a new member takes from the others. */
export type SharedKey = { [Key in keyof Table]: Table[Key]["scope"] extends "own" ? never : Key }[keyof Table];

/** The bounds and the default of each number. */
export const LIMITS = Object.fromEntries(
  Object.entries(SETTING_TABLE).flatMap(([key, setting]) => ("limit" in setting ? [[key, setting.limit]] : [])),
) as { readonly [Key in keyof Table as Table[Key] extends { limit: NumberLimit } ? Key : never]: NumberLimit };

/** How much the log says; each level includes those before it in the table. */
export type LogLevel = ScalarSettings["logLevel"];

/** Files for TLS, in PEM form; absolute paths. */
export type CertificateFiles = {
  readonly cert: string;
  readonly key: string;
  /** The authorities that sign the certificates of callers; null: callers need none. */
  readonly ca: string | null;
  /** Lists of the certificates that are revoked. */
  readonly crl?: string;
  /** The common names that a client's certificate may have. */
  readonly names?: readonly string[];
  /** gateway_cert. */
  readonly gatewayCert?: string;
  /** A caller's certificate must be valid for one of these host names or addresses. */
  readonly hosts?: readonly string[];
  /** Shown in calls to other servers, in place of `cert` and `key`. */
  readonly dialling?: { readonly cert: string; readonly key: string };
};

/**
 * The configuration of one server. Addresses are normalised: `host:port`, the host in lower case, `localhost`, `0.0.0.0` and
 * no host at all written as `127.0.0.1`, `[::]` as `[::1]`; so two spellings of one server are one string.
 */
export type ServerConfig = Omit<ScalarSettings, "electable" | "plainText"> & {
  /** The version of the program, as `synod --version` prints it. */
  readonly version: string;
  /** The newest cluster level that the server knows. Default: that of this build. Tests play other builds with it. */
  readonly levelMax?: number;
  /** The lowest level at which the server takes writes. Default: that of this build. Tests lower it to make old logs. */
  readonly levelServing?: number;
  /** Which of these the operator has set. The others yield to the cluster's own values, and to the memory. */
  readonly isSet: Readonly<Record<"quotaBytes" | "historyMaxAgeMs" | "historyMaxBytes", boolean>>;
  /** False if `maxMemoryBytes` is only what the machine had at the start. */
  readonly isMemorySet?: boolean;

  /** The name of this server in lists of members. It is only a label, and may change between starts. Default: `paxosAddress`. */
  readonly name: string;
  /** client_listen or else my_addr, and http_listen: where clients connect; bound as given, every interface included. */
  readonly clientListen: readonly ListenAddress[];
  /**
   * The client address that is announced to other servers and to tools. Where my_addr names every interface, it is the host
   * of `paxosAddress`, which others are known to reach.
   */
  readonly clientAddress: string;
  /** paxos_listen, or else my_paxos: where the other servers connect; bound as given. */
  readonly paxosListen: readonly ListenAddress[];
  /** More addresses for clients, all on loopback, that ask for neither TLS nor a certificate. Default: none. */
  readonly plainListen: readonly ListenAddress[];
  /** Addresses that serve only metrics and health checks, in plain text and to everybody. Default: none. */
  readonly metricsListen: readonly ListenAddress[];
  /** The same under the rules of TLS that hold for clients. Default: none. */
  readonly metricsTlsListen: readonly ListenAddress[];
  /** The URLs of this server in its own answers to MemberList. Without any, it lists `clientAddress`, as the other servers do. */
  readonly clientUrls: readonly string[];
  /** Peer URLs as the operator wrote them, that of this server first. */
  readonly peerUrls: readonly string[];
  /** Further names by which browsers may ask: `host` or `host:port`, in lower case. */
  readonly allowedHosts: readonly string[];
  /** Origins whose pages may call, spelled as a browser's Origin header. */
  readonly allowedOrigins: readonly string[];
  /** This server's name in the list of replicas: an element of `replicas`. */
  readonly paxosAddress: string;
  /** The Paxos addresses of all servers of the cluster, this one included: normalised, without repetition, in ascending order of code units. */
  readonly replicas: readonly string[];
  /** Paxos addresses of members of the cluster to join if the data directory is empty. Without any, this server is a founder. */
  readonly join: readonly string[];
  /** A digest of cluster_token, so that any text fits into a header. */
  readonly clusterToken?: string | undefined;
  /** From the data directory: the clusters that have called with another token. */
  readonly otherClusters?: readonly ClusterId[];
  /** Whether an empty server takes no part in a founding: it has etcd's state `existing`, or its `founded_file` exists. */
  readonly onlyJoins?: boolean;
  /** Whether a joining server asks to vote once it has caught up. Default true. */
  readonly electable: boolean;
  /** Doubts about the addresses, in sentences for people: logged as warnings at the start and shown in `status`. */
  readonly warnings: readonly string[];

  /** The folder that holds everything durable; absolute. Default `./synod-data/<Paxos address, file-name safe>`. */
  readonly dataDir: string;
  /** The file with the secrets that the servers of the cluster share; absolute. Default `~/.synod_secret`, made where it is missing. */
  readonly secretFile: string;
  /** The content of such a file, used instead of it; null if not given. */
  readonly secret: string | null;
  /** cert, key and client_ca, for clients; null without them. */
  readonly clientCertificate: CertificateFiles | null;
  /** peer_cert, peer_key and peer_ca: they replace the secret between servers; null without them. */
  readonly peerCertificate: CertificateFiles | null;
  /** The common names that peer_ca may vouch for; null: any. */
  readonly peerNames: readonly string[] | null;
  /** The suites of TLS 1.2 to offer with certificates, by their IANA names; null: the default ones. */
  readonly cipherSuites: readonly string[] | null;
  /** The files of the settings with these names; absolute. Null if not given. */
  readonly foundedFile: string | null;
  readonly rootPasswordFile: string | null;
  readonly jwtKey: string | null;
  readonly jwtPublicKey: string | null;
  readonly auditLog: string | null;
  readonly logFile: string | null;
  /** The audit log gets the writes below these, whatever `auditWrites` says. Null if not given. */
  readonly auditPrefixes: readonly string[] | null;
  /** The password itself, used instead of `rootPasswordFile`; null if not given. */
  readonly rootPassword: string | null;
  /** The variable that should hold the root password and is empty, if that must stop a server without data. */
  readonly emptyRootPassword?: string | undefined;
  /** Whether clients may connect without TLS. Default: unless there is a certificate for them. */
  readonly plainText: boolean;
  /** Whether the operator has set plain_text to true. */
  readonly isPlainTextChosen?: boolean;
  /**
   * Who is served while users are off. `operators`: holders of the secret or of a console's token; `machine`: also this machine's
   * processes, and callers with a certificate.
   */
  readonly audience: "everybody" | "machine" | "operators";
};
