/** The public types of the embedded server. This file must never import another: the package ships its declarations alone. */
/// <reference lib="esnext.disposable" preserve="true" />

/** Milliseconds, or a text such as `"2s"`. */
type Duration = number | string;
/** Bytes, or a text such as `"64MiB"`. */
type Size = number | string;
type LogLevel = "fatal" | "error" | "warn" | "info" | "debug" | "trace";

/** One entry of a server's log. */
export type LogEntry = {
  readonly level: LogLevel;
  /** The `peerAddress` of the server. */
  readonly server: string;
  /** A stable name for the event, such as `listening`. */
  readonly code: string;
  readonly message: string;
  readonly fields: Readonly<Record<string, string | number | boolean | null>>;
};

/** Options for all servers of a cluster. All but `inMemory`, `onLog` and `rootPassword` are settings of `synod server`, in camel case. */
export type ClusterOptions = {
  /** Keeps the data in memory only, until the server stops. Give either this or `dataDir`. */
  readonly inMemory?: boolean;
  /** The directory for the log and the snapshots; made if it is missing. */
  readonly dataDir?: string;
  /** Where a new `dataDir` keeps its files; member: in that folder, as etcd does. */
  readonly dataLayout?: "flat" | "member";
  /** Receives the log. It must not throw. */
  readonly onLog?: (entry: LogEntry) => void;
  /** Default `info`. Without `onLog`, this or `logFormat` turns on the log on stderr. */
  readonly logLevel?: LogLevel;
  /** Default `auto`: pretty on a terminal, json elsewhere. */
  readonly logFormat?: "auto" | "json" | "pretty";
  /** Further host names by which browsers may ask. */
  readonly allowedHosts?: readonly string[];
  /** Whether every HTTP request without TLS must use a name in `allowedHosts`. */
  readonly strictHosts?: boolean;
  /** False turns the JSON API and the console off. */
  readonly gateway?: boolean;
  /** A file that gets the log as well. */
  readonly logFile?: string;
  /** Default `pino`. With `zap`, a line of JSON has the level as a word, and `ts`, as in etcd. */
  readonly logFields?: "pino" | "zap";
  /** Where the log goes once it is turned on. Default `stderr`. */
  readonly logStream?: "stderr" | "stdout" | "both" | "journal";
  /** Whether the log has the lines that launchers of etcd wait for. */
  readonly logEtcdReady?: boolean;
  /** The size at which `logFile` is rotated. Default 0: never. */
  readonly logRotateBytes?: Size;
  /** Rotated log files to keep. Default 0: all. */
  readonly logRotateKeep?: number;
  /** The age at which rotated log files are deleted. Default 0: never. */
  readonly logRotateKeepMs?: Duration;
  /** Whether rotated log files are compressed. */
  readonly logRotateGzip?: boolean;
  /** Default `basic`. `extensive` also times each call, for `grpc_server_handling_seconds`. */
  readonly metricsDetail?: "basic" | "extensive";
  /** Whether `metricsListen` and `metricsTlsListen` name the prefixes of quotas, to all who reach them. */
  readonly metricsPrefixes?: boolean;
  /** The file with the cluster's secret; made if it is missing. Default: a random secret that only this process knows. */
  readonly secretFile?: string;
  /** Path of the certificate of this server for clients, PEM: turns on TLS on `myAddr` (with key). */
  readonly cert?: string;
  /** Path of the private key of cert, PEM. */
  readonly key?: string;
  /** Path of the CA certificates, PEM; if set, clients need a certificate signed by one of them. */
  readonly clientCa?: string;
  /** Path of the certificate shown to other servers, PEM; replaces the secret (set on all servers or none). */
  readonly peerCert?: string;
  /** Path of the private key of `peerCert`, PEM. */
  readonly peerKey?: string;
  /** Path of the CA certificates that verify `peerCert`, PEM; use these CAs for this cluster's servers only. */
  readonly peerCa?: string;
  /** The common names that the certificates of other servers may have, separated by commas. */
  readonly peerNames?: string;
  /** Whether the secret proves a server beside peerCa, while a cluster changes over. */
  readonly peerAllowSecret?: boolean;
  /** Hosts, with commas: another server's certificate must be valid for one; default: any. */
  readonly peerCertHosts?: string;
  /** Path of the revocation lists for the certificates of other servers, PEM or DER. */
  readonly peerCrl?: string;
  /** Path of the certificate shown when calling other servers, PEM; default: `peerCert`. */
  readonly peerClientCert?: string;
  /** Path of the private key of `peerClientCert`, PEM. */
  readonly peerClientKey?: string;
  /** Path of the revocation lists for the certificates of clients, PEM or DER. */
  readonly clientCrl?: string;
  /** Hosts, with commas: a client's certificate must be valid for one; default: any. */
  readonly clientCertHosts?: string;
  /** The common names that the certificates of clients may have, with commas. */
  readonly clientNames?: string;
  /** The certificate that `clientCa` must admit for the JSON API to be served at a plain `httpListen`. Default: `cert`. */
  readonly gatewayCert?: string;
  /** Needs `dataDir`. */
  readonly selfSigned?: boolean;
  /** How long a certificate of `selfSigned` is valid. */
  readonly selfSignedYears?: number;
  /** Oldest version of TLS, on every port. */
  readonly tlsMinVersion?: "TLS1.2" | "TLS1.3";
  /** Newest version of TLS, on every port. */
  readonly tlsMaxVersion?: "TLS1.2" | "TLS1.3";
  /** Suites of TLS 1.2, with commas; default: ECDHE with GCM or ChaCha20. */
  readonly cipherSuites?: string;
  /** Whether clients may connect without TLS; auto: only while cert is not set. */
  readonly plainText?: boolean | "auto";
  /** The password of user root: a new cluster then starts with authentication enabled. */
  readonly rootPassword?: string;
  /** A file with that password. */
  readonly rootPasswordFile?: string;
  /** Cost of new password hashes; each step doubles the time of a login. */
  readonly bcryptCost?: number;
  /** A token ends after this time without use; a JWT, after its login. */
  readonly tokenTtlMs?: Duration;
  /** Signature method that turns tokens into JWTs (same value on every server). */
  readonly jwtMethod?: "none" | `${"RS" | "PS" | "ES" | "HS"}${256 | 384 | 512}` | "EdDSA";
  /** Path of the private key that signs JWTs, PEM; for the HS methods, the shared secret. */
  readonly jwtKey?: string;
  /** Path of the public key that verifies JWTs, PEM; default: derived from `jwtKey`. */
  readonly jwtPublicKey?: string;
  /** After the quorum is lost for good: make this server the only member; acts once. */
  readonly forceNewCluster?: boolean;
  /** Step of the revision after force_new_cluster or etcd's own etcdutl; 0: by the clock. */
  readonly bumpRevision?: number;
  /** After etcd's own etcdutl, without bump_revision: make no step, as a mirror needs. */
  readonly keepRevisions?: boolean;
  /** Whether other machines are served while authentication is disabled; auto: only with `clientCa`. A root password overrides it. */
  readonly openToAll?: boolean | "auto";
  /** Whether `openToAll: true` holds beside a root password. */
  readonly openDespitePassword?: boolean;
  /** Whether a client without a token is the user that its certificate names. */
  readonly certUsers?: boolean;
  /** Whether etcd's MemberList needs no login while authentication is enabled, for older Patroni. */
  readonly openMemberList?: boolean;
  /** Whether etcd's Status needs no login while authentication is enabled, for RabbitMQ. */
  readonly openStatus?: boolean;
  /** Without authentication: who may change members, move the leader and save snapshots by etcd's API; certificate: also verified clients. */
  readonly adminFrom?: "loopback" | "certificate" | "anywhere";
  /** File for the audit log: logins, refusals, changes of users and members. */
  readonly auditLog?: string;
  /** Whether `auditLog` also gets a line for each write of keys. */
  readonly auditWrites?: boolean;
  /** Prefixes, with commas: `auditLog` gets the writes of these keys, and no others. */
  readonly auditPrefixes?: string;
  /** For tests: share of messages that this server refuses or ignores. */
  readonly failRate?: number;
  /** Heartbeat interval. */
  readonly pingMs?: Duration;
  /** Leader lease: no other server takes over within this time after a heartbeat. */
  readonly grantMs?: Duration;
  /** Heartbeat timeout: a silent server counts as down after this time; grows for a slow one. */
  readonly suspectMs?: Duration;
  /** Time without a coordinator after which calls of etcd's API fail; default timeout of Synod's own API. */
  readonly requestTimeoutMs?: Duration;
  /** Maximum size of a key in the KeyValueStore service. */
  readonly maxKeyBytes?: Size;
  /** Maximum size of a request. */
  readonly maxRequestBytes?: Size;
  /** Maximum number of operations in a transaction. */
  readonly maxTxnOps?: number;
  /** Maximum size of a batch. */
  readonly batchMaxBytes?: Size;
  /** Maximum number of commands in a batch. */
  readonly batchMaxCommands?: number;
  /** Maximum number of slots in flight. */
  readonly windowSlots?: number;
  /** Maximum number of bytes in flight. */
  readonly windowBytes?: Size;
  /** Memory that this server may use; 0: that of the container or machine. */
  readonly maxMemoryBytes?: Size;
  /** Maximum size of keys and values, without history; if unset, it is less where memory is short. */
  readonly quotaBytes?: Size;
  /** Maximum age of old versions. */
  readonly historyMaxAgeMs?: Duration;
  /** Number of revisions to keep in the history; 0: no limit. */
  readonly historyMaxRevisions?: number;
  /** Maximum size of old versions; if unset, a retention may take more. */
  readonly historyMaxBytes?: Size;
  /** Size of one log file. */
  readonly segmentBytes?: Size;
  /** Least slots between two snapshots; more with a large state. */
  readonly snapshotEverySlots?: number;
  /** Least log bytes between two snapshots; more with a large state. */
  readonly snapshotEveryBytes?: Size;
  /** Slots kept in the log for slow servers. */
  readonly keepSlots?: number;
  /** Bytes kept in the log for slow servers. */
  readonly keepBytes?: Size;
  /** `majority`: any majority serves, as in etcd. `shrinking`, the default: dead servers lose their vote. */
  readonly quorum?: "majority" | "shrinking";
  /** With `quorum: "shrinking"`: a server that is down loses its vote after this time; 0: never. */
  readonly removeAfterMs?: Duration;
  /** A server that is back gets its vote after this time. */
  readonly stableMs?: Duration;
  /** A name for the cluster. An empty initial member stays out of a cluster with another token. */
  readonly clusterToken?: string;
  /** Default for an embedded server: 0. */
  readonly foundingWaitMs?: Duration;
  /** A file outside `dataDir` that a member makes. Once it exists, a server with an empty `dataDir` only joins its cluster. */
  readonly foundedFile?: string;
  /** With `quorum: "shrinking"`: the fewest voters, by default 3. With 1 the last server goes on alone, on one disk. */
  readonly minVoters?: number;
  /** The coordinator hands over to a voter with a higher number that keeps up. Default 0. */
  readonly coordinatorPriority?: number;
  /** Maximum number of client connections; if unset, as many as memory and open files allow. */
  readonly maxConnections?: number;
  /** Calls that one client connection may have open; further ones wait. */
  readonly maxConcurrentStreams?: number;
  /** Idle timeout of client connections; 0: none until `maxConnections` is reached. */
  readonly idleTimeoutMs?: Duration;
  /** Origins of other websites whose pages may call the JSON API (CORS). */
  readonly allowedOrigins?: readonly string[];
  /** An HTTP/2 client that is silent for this time gets a ping; 0: no pings. */
  readonly keepaliveIntervalMs?: Duration;
  /** Time to answer that ping before the connection is closed; 0: no pings. */
  readonly keepaliveTimeoutMs?: Duration;
  /** Interval of progress notifications for idle watchers. */
  readonly watchProgressMs?: Duration;
  /** A read or write that takes longer is logged, with its caller and keys; 0: none is. */
  readonly slowCallMs?: Duration;
  /** Time for running requests to finish when the server stops. */
  readonly drainMs?: Duration;
};

/** Options for one server. Without `replica` and `join` it is a cluster of one. */
export type ServerOptions = ClusterOptions & {
  /** `host:port` for clients. Default: a free port on 127.0.0.1. */
  readonly myAddr?: string;
  /** `host:port` for other servers. Default: the address that `dataDir` was made with, or a free port on 127.0.0.1. */
  readonly myPaxos?: string;
  /** Addresses to listen on in place of `myAddr`, which is then only advertised. */
  readonly clientListen?: readonly string[];
  /** The same for `myPaxos`. */
  readonly paxosListen?: readonly string[];
  /** With `cert`: addresses at which clients need neither TLS nor a certificate. */
  readonly plainListen?: readonly string[];
  /** Addresses that serve HTTP and no gRPC. The other addresses for clients then serve only gRPC. */
  readonly httpListen?: readonly string[];
  /** Addresses that serve only metrics and health checks, without TLS. */
  readonly metricsListen?: readonly string[];
  /** The same with the TLS and the client certificates of `myAddr`. */
  readonly metricsTlsListen?: readonly string[];
  /** The URLs that this server lists for itself in etcd's MemberList. Default: `myAddr`. */
  readonly clientUrls?: readonly string[];
  /** How etcd's MemberList spells members. All get the first one's scheme. With http, servers with peer certificates admit the secret too. */
  readonly peerUrls?: readonly string[];
  /** `myPaxos` of every server of a new cluster, this one included. */
  readonly replica?: readonly string[];
  /** `peerAddress` of one or more servers of a running cluster, to join it. */
  readonly join?: readonly string[];
  /** With `join`: false adds the server as an observer, without a vote. */
  readonly electable?: boolean;
  /** The name of this server in lists of members. Default: `myPaxos`. */
  readonly name?: string;
};

/** A server in this process. It keeps the process alive until it stops. */
export interface EmbeddedServer extends AsyncDisposable {
  /** `host:port` for clients. */
  readonly endpoint: string;
  /** `host:port` for other servers. */
  readonly peerAddress: string;
  /** Resolves after `stop`. Rejects if the server ends by itself: its disk failed, it found a bug, or it was removed from its cluster. */
  readonly closed: Promise<void>;
  /** Hands over, lets running requests finish, and frees the ports and the data directory. Settles like `closed`; safe to call again. */
  stop(): Promise<void>;
}

/** Several servers in this process that hold the same data. */
export interface EmbeddedCluster extends AsyncDisposable {
  readonly servers: readonly EmbeddedServer[];
  /** The `endpoint` of each server. */
  readonly endpoints: readonly string[];
  /** Stops every server, then rejects if one of them had failed. */
  stop(): Promise<void>;
}
