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
  /** Receives the log. It must not throw. */
  readonly onLog?: (entry: LogEntry) => void;
  /** Default `info`. Without `onLog`, this or `logFormat` turns on the log on stderr. */
  readonly logLevel?: LogLevel;
  readonly logFormat?: "auto" | "json" | "pretty";
  /** Further host names by which browsers may ask. */
  readonly allowedHosts?: readonly string[];
  /** A file that gets the log as well. */
  readonly logFile?: string;
  /** The file with the cluster's secret; made if it is missing. Default: a random secret that only this process knows. */
  readonly secretFile?: string;
  /** The path of a PEM file, like the five options after it. */
  readonly cert?: string;
  readonly key?: string;
  readonly clientCa?: string;
  readonly peerCert?: string;
  readonly peerKey?: string;
  readonly peerCa?: string;
  /** The common names that the certificates of other servers may have, separated by commas. */
  readonly peerNames?: string;
  readonly peerCertHosts?: string;
  readonly peerCrl?: string;
  readonly peerClientCert?: string;
  readonly peerClientKey?: string;
  readonly clientCrl?: string;
  readonly clientCertHosts?: string;
  /** Needs `dataDir`. */
  readonly selfSigned?: boolean;
  readonly selfSignedYears?: number;
  readonly tlsMinVersion?: "TLS1.2" | "TLS1.3";
  readonly tlsMaxVersion?: "TLS1.2" | "TLS1.3";
  readonly cipherSuites?: string;
  readonly plainText?: boolean | "auto";
  /** The password of user root: a new cluster then starts with users on. */
  readonly rootPassword?: string;
  /** A file with that password. */
  readonly rootPasswordFile?: string;
  readonly bcryptCost?: number;
  readonly tokenTtlMs?: Duration;
  readonly jwtMethod?: "none" | `${"RS" | "PS" | "ES" | "HS"}${256 | 384 | 512}` | "EdDSA";
  readonly jwtKey?: string;
  readonly jwtPublicKey?: string;
  readonly forceNewCluster?: boolean;
  readonly certUsers?: boolean;
  readonly openMemberList?: boolean;
  readonly adminFrom?: "loopback" | "certificate" | "anywhere";
  readonly auditLog?: string;
  readonly auditWrites?: boolean;
  readonly failRate?: number;
  readonly pingMs?: Duration;
  readonly grantMs?: Duration;
  readonly suspectMs?: Duration;
  readonly requestTimeoutMs?: Duration;
  readonly maxKeyBytes?: Size;
  readonly maxRequestBytes?: Size;
  readonly maxTxnOps?: number;
  readonly batchMaxBytes?: Size;
  readonly batchMaxCommands?: number;
  readonly windowSlots?: number;
  readonly windowBytes?: Size;
  readonly maxMemoryBytes?: Size;
  readonly quotaBytes?: Size;
  readonly historyMaxAgeMs?: Duration;
  readonly historyMaxRevisions?: number;
  readonly historyMaxBytes?: Size;
  readonly segmentBytes?: Size;
  readonly snapshotEverySlots?: number;
  readonly snapshotEveryBytes?: Size;
  readonly keepSlots?: number;
  readonly keepBytes?: Size;
  readonly quorum?: "majority" | "shrinking";
  readonly removeAfterMs?: Duration;
  readonly stableMs?: Duration;
  readonly minVoters?: number;
  readonly maxConnections?: number;
  readonly maxConcurrentStreams?: number;
  readonly idleTimeoutMs?: Duration;
  readonly watchProgressMs?: Duration;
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
  /** With `cert`: loopback addresses at which clients need neither TLS nor a certificate. */
  readonly plainListen?: readonly string[];
  /** Addresses that serve only metrics and health checks, without TLS. */
  readonly metricsListen?: readonly string[];
  /** The same with the TLS and the client certificates of `myAddr`. */
  readonly metricsTlsListen?: readonly string[];
  /** The URLs that this server lists for itself in etcd's MemberList. Default: `myAddr`. */
  readonly clientUrls?: readonly string[];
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
