/**
 * Every flag of etcd 3.4 to 3.7, and whether Synod translates, ignores or refuses it. docs/etcd/flags.md shows the same table.
 * A flag that restricts clients must never be ignored: test/client/etcd/restrictions/ compares each with etcd.
 */
import { parseDuration } from "../../../../base/quantities.ts";
import { LIMITS } from "../../../../core/server/terms/config.ts";

/** A flag whose value becomes that of `settings`. A conversion gives undefined to keep Synod's default. */
export type Mapped = {
  readonly kind: "mapped";
  readonly settings: readonly string[];
  readonly convert: (text: string) => string | undefined;
};

/**
 * The treatment of one flag. `combined`: translated together with others. `ignored`: the log names it, with the `reason` if an operator may
 * rely on the flag. `refused`: unless Synod behaves as the value asks anyway; `by` a new server only, if etcd ignores the flag later.
 */
export type Rule =
  | Mapped
  | { readonly kind: "combined" }
  | { readonly kind: "ignored"; readonly reason?: string; readonly isMet?: (text: string) => boolean }
  | {
      readonly kind: "refused";
      readonly by?: "new";
      readonly reason: string;
      readonly remedy: string;
      readonly isMet: (text: string) => boolean;
    };

const MEMBER_LIST = "--initial-cluster NAME=PEER_URL,NAME=PEER_URL,...\nin its place, with the same members on every server";

const unlessZero = (text: string): string | undefined => (/^0s?$/.test(text) ? undefined : text);
const is = (value: string) => (text: string) => text === value;

/** A duration of Go in whole milliseconds. A negative one means 0, and a positive one is at least `msMin`. */
const atLeast = (msMin: number) => (text: string) => {
  const ms = parseDuration(text.replace(/^-\d.*/, "0"), { bareIsMs: true });
  return ms === undefined ? text : String(ms && Math.max(msMin, Math.ceil(ms)));
};

function mapped(settings: string, convert: Mapped["convert"] = (text) => text): Rule {
  return { kind: "mapped", settings: settings.split(" "), convert };
}

function warned(reason: string, isMet = is("false")): Rule {
  return { kind: "ignored", reason, isMet };
}

function refused(reason: string, remedy: string, isMet = is("false")): Rule {
  return { kind: "refused", by: "new", reason, remedy, isMet };
}

/** Names of flags, without `experimental-`. A question mark follows a switch, which needs no value. */
const TABLE: ReadonlyArray<readonly [names: string, rule: Rule]> = [
  ["name", mapped("name")],
  ["data-dir", mapped("data_dir")],
  ["initial-cluster-token", mapped("cluster_token", (text) => text || undefined)],
  ["heartbeat-interval", mapped("ping_ms")],
  ["election-timeout", mapped("suspect_ms grant_ms")],
  ["quota-backend-bytes", mapped("quota_bytes", (text) => (/^-\d+$/.test(text) ? "1TiB" : unlessZero(text)))],
  ["max-request-bytes", mapped("max_request_bytes")],
  ["max-txn-ops", mapped("max_txn_ops")],
  ["max-concurrent-streams", mapped("max_concurrent_streams", (text) => unlessZero(text) ?? String(LIMITS.maxConcurrentStreams.default))],
  ["grpc-keepalive-interval", mapped("keepalive_interval_ms", atLeast(1000))],
  ["grpc-keepalive-timeout", mapped("keepalive_timeout_ms", atLeast(1))],
  ["snapshot-catchup-entries", mapped("keep_slots")],
  ["watch-progress-notify-interval", mapped("watch_progress_ms", unlessZero)],
  ["log-level", mapped("log_level", (text) => text.toLowerCase().replace(/^d?panic$/, "fatal"))],
  ["log-format", mapped("log_format", (text) => text.replace(/^console$/, "pretty"))],
  ["logger", mapped("log_fields", (text) => (text === "capnslog" ? undefined : text))],
  ["debug? enable-log-rotation? log-rotation-config-json", { kind: "combined" }],
  ["warning-apply-duration warning-unary-request-duration", { kind: "combined" }],
  ["metrics", mapped("metrics_detail", (text) => (text === "extensive" ? text : "basic"))],
  ["bcrypt-cost", mapped("bcrypt_cost", (text) => (Number(text) < 4 || Number(text) > 31 ? String(LIMITS.bcryptCost.default) : text))],
  ["peer-cert-file", mapped("peer_cert")],
  ["peer-key-file", mapped("peer_key")],
  ["peer-trusted-ca-file", mapped("peer_ca")],
  ["peer-cert-allowed-cn", mapped("peer_names")],
  ["peer-cert-allowed-hostname", mapped("peer_cert_hosts")],
  ["peer-crl-file", mapped("peer_crl")],
  ["peer-client-cert-file", mapped("peer_client_cert")],
  ["peer-client-key-file", mapped("peer_client_key")],
  ["client-cert-allowed-hostname", mapped("client_cert_hosts")],
  ["client-cert-allowed-cn", mapped("client_names")], // etcd has it only as a key of its file
  ["client-cert-file", mapped("gateway_cert")],
  ["enable-grpc-gateway?", mapped("gateway")],
  ["client-crl-file", mapped("client_crl")],
  ["tls-min-version", mapped("tls_min_version")],
  ["tls-max-version", mapped("tls_max_version")],
  ["cipher-suites", mapped("cipher_suites")],
  [
    `config-file listen-client-urls listen-client-http-urls advertise-client-urls listen-metrics-urls listen-peer-urls
    initial-advertise-peer-urls initial-cluster initial-cluster-state cert-file key-file trusted-ca-file client-cert-auth?
    ca-file peer-ca-file auto-tls? self-signed-cert-validity
    peer-client-cert-auth? auto-compaction-mode auto-compaction-retention auth-token auth-token-ttl host-whitelist log-output
    log-outputs cors discovery-srv discovery-srv-name`,
    { kind: "combined" },
  ],
  [
    `backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bootstrap-defrag-threshold-megabytes compaction-batch-limit
    compaction-sleep-interval max-snapshots max-wals memory-mlock? stop-grpc-service-on-defrag? txn-mode-write-with-shared-buffer?
    snapshot-count unsafe-no-fsync?

    compact-hash-check-enabled? compact-hash-check-time corrupt-check-time initial-corrupt-check?

    downgrade-check-time enable-lease-checkpoint? enable-lease-checkpoint-persist? feature-gates
    initial-election-tick-advance? max-learners pre-vote? strict-reconfig-check? next-cluster-version-compatible?

    grpc-keepalive-min-time raft-read-timeout raft-write-timeout socket-reuse-address? socket-reuse-port? set-member-localaddr?
    skip-client-san-verification?

    cluster-active-size cluster-remove-delay cluster-sync-interval max-result-buffer max-retry-attempts peer-election-timeout
    peer-heartbeat-interval retry-interval

    distributed-tracing-address distributed-tracing-instance-id distributed-tracing-sampling-rate distributed-tracing-service-name
    disable-log-sampling? enable-distributed-tracing? enable-pprof? log-package-levels

    discovery-cacert discovery-cert discovery-dial-timeout discovery-fallback discovery-insecure-skip-tls-verify?
    discovery-insecure-transport? discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password discovery-proxy
    discovery-request-timeout discovery-user proxy-dial-timeout proxy-failure-wait proxy-read-timeout
    proxy-refresh-interval proxy-write-timeout v2-deprecation`,
    { kind: "ignored" },
  ],
  ["wal-dir", warned("Synod keeps its log in the data directory, so that is the one to put on a fast disk")],
  ["enable-v2? enable-v2v3", warned("Synod serves only the v3 API, and answers /v2/ with 404")],
  [
    "peer-skip-client-san-verification?",
    warned("Synod never compares a calling peer's address with its certificate; --peer-cert-allowed-cn limits the peers", is("true")),
  ],
  ["peer-auto-tls?", warned("servers always encrypt, and prove themselves by the secret that they share or by peer certificates")],
  ["client-key-file", warned("the JSON gateway needs no connection to its own server")],
  ["force-new-cluster?", mapped("force_new_cluster")],
  [
    "discovery discovery-token discovery-endpoints",
    refused("Synod has no discovery service", `${MEMBER_LIST}; \`etcdctl member list\` shows them`),
  ],
  ["proxy", refused("Synod is not a proxy", "giving clients the addresses of the servers", is("off"))],
];

/** One flag of etcd. */
export type EtcdFlag = { readonly name: string; readonly isSwitch: boolean; readonly rule: Rule };

/** All flags of etcd. */
export const ETCD_FLAGS: readonly EtcdFlag[] = TABLE.flatMap(([names, rule]) =>
  names.split(/\s+/).map((name) => ({ name: name.replace("?", ""), isSwitch: name.endsWith("?"), rule })),
);

/** Beginnings of the names that have had the prefix `experimental-` in some version of etcd. */
const ONCE_EXPERIMENTAL = `backend-bbolt bootstrap compact corrupt distributed downgrade enable-distributed enable-lease enable-v2v3
  initial-corrupt max-learners memory peer-skip set-member snapshot-catchup stop txn warning watch`.split(/\s+/);

/** The names that a flag goes by. */
export function spellingsOf({ name }: EtcdFlag): readonly string[] {
  return ONCE_EXPERIMENTAL.some((start) => name.startsWith(start)) ? [name, `experimental-${name}`] : [name];
}
