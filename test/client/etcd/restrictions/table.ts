/** Every flag of etcd, classed by whether it limits which clients may call, or what an address serves. */
import { writeFileSync } from "node:fs";
import { file } from "./callers.ts";

export type Row = {
  /** A, B and C in a URL stand for addresses. A row with a nested key goes into a file. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** One who gets in, and some who do not, as `ADDRESS CALLER WAY`. All others are compared between the stores. */
  readonly admits: string;
  readonly refuses: readonly string[];
};

const pair = (name: string, prefix = "") => ({ [`${prefix}cert-file`]: file(`${name}.crt`), [`${prefix}key-file`]: file(`${name}.key`) });
const CA = { "trusted-ca-file": file("ca.crt") };
const PLAIN = { "listen-client-urls": "http://A" };
const HTTPS = { "listen-client-urls": "https://A" };
const TLS = { ...HTTPS, ...pair("server") };
const MUTUAL = { ...TLS, ...CA, "client-cert-auth": true };
const PROBES = { "listen-client-http-urls": "http://B" };
const NO_GATEWAY = { "enable-grpc-gateway": false };
const section = (more: object) => ({ ...HTTPS, "client-transport-security": { ...pair("server"), ...CA, ...more } });
const row = (settings: Row["settings"], admits: string, ...refuses: string[]): Row => ({ settings, admits, refuses });

export const ROWS: Readonly<Record<string, Row>> = {
  TLS: row(TLS, "A anonymous json", "A plain grpc"),
  "--auto-tls": row({ ...HTTPS, "auto-tls": true }, "A anonymous grpc", "A plain json"),
  "a CA alone": row({ ...TLS, ...CA }, "A good websocket", "A foreign grpc", "A anonymous json", "A anonymous websocket"),
  "addresses for metrics": row(
    { ...MUTUAL, "listen-metrics-urls": "http://B,https://C" },
    "B plain metrics",
    "C anonymous metrics",
    "B plain grpc",
    "B plain json",
  ),
  "a CRL": row({ ...MUTUAL, "client-crl-file": file("doe.crl") }, "A good grpc", "A doe grpc"),
  "a CRL in the file": row({ ...section({}), ClientTLSInfo: { CRLFile: file("doe.crl") } }, "A good grpc", "A doe grpc"),
  "allowed hosts": row({ ...MUTUAL, ...PROBES, "client-cert-allowed-hostname": "good.test,db.etcd" }, "A good grpc", "B plain json"),
  "allowed-hostname": row({ ...section({ "allowed-hostname": ["good.test"] }), ...NO_GATEWAY }, "A good grpc", "A doe grpc"),
  "allowed-cn": row({ ...section({ "allowed-cn": ["good", "server"] }), ...PROBES }, "A good grpc", "A doe grpc"),
  "allowed-cn with a comma": row({ ...section({ "allowed-cn": ["Doe, good", ""] }), ...NO_GATEWAY }, "A doe grpc", "A good grpc"),
  "--tls-min-version": row({ ...MUTUAL, "tls-min-version": "TLS1.3" }, "A tls13 grpc", "A tls12 grpc"),
  "--tls-max-version": row({ ...MUTUAL, "tls-max-version": "TLS1.2" }, "A tls12 grpc", "A tls13 grpc"),
  "--cipher-suites": row(
    { ...MUTUAL, "cipher-suites": "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256" },
    "A tls13 grpc",
    "A tls12 grpc",
  ),
  "no gateway": row({ ...PLAIN, ...NO_GATEWAY }, "A plain health", "A plain websocket", "A plain json"),
  "an address for HTTP": row({ ...PLAIN, ...PROBES }, "B plain json", "A plain health"),
  "an address for HTTPS": row({ ...MUTUAL, "listen-client-http-urls": "https://B" }, "B good json", "B good grpc"),
  "a plain address for health checks": row({ ...MUTUAL, ...PROBES, ...NO_GATEWAY }, "B plain health", "B plain grpc"),
  "a gateway whose certificate is admitted": row({ ...MUTUAL, ...PROBES }, "B plain json", "B plain grpc"),
  "a gateway without clientAuth": row({ ...MUTUAL, ...PROBES, ...pair("server-only") }, "B plain health", "B plain json"),
  "a gateway of another CA": row({ ...MUTUAL, ...PROBES, ...pair("foreign", "client-") }, "B plain health", "B plain json"),
  "a gateway with its own certificate": row(
    { ...MUTUAL, ...PROBES, ...pair("server-only"), ...pair("good", "client-") },
    "B plain json",
    "B plain grpc",
  ),
  "--host-whitelist": row(
    { ...PLAIN, "host-whitelist": "listed.test", "listen-metrics-urls": "http://B" },
    "A named websocket",
    "A plain json",
  ),
  "an empty --host-whitelist": row({ ...PLAIN, "host-whitelist": "" }, "A plain grpc", "A plain json"),
  "--host-whitelist with *": row({ ...PLAIN, "host-whitelist": "listed.test,*" }, "A plain json", "A anonymous json"),
  "--host-whitelist with TLS": row({ ...TLS, "host-whitelist": "listed.test" }, "A anonymous json", "A named json"),
};

/** The flags that are in no row, without `experimental-`. */
export const OTHER_FLAGS: Readonly<Record<string, string>> = {
  "Synod is stricter": "cors enable-pprof enable-v2 enable-v2v3",
  "logins, which users.slow.test.ts compares": "auth-token auth-token-ttl bcrypt-cost",
  "limits that are the same for every caller": `max-concurrent-streams max-request-bytes max-txn-ops quota-backend-bytes
    grpc-keepalive-interval grpc-keepalive-min-time grpc-keepalive-timeout max-learners strict-reconfig-check`,
  peers: `listen-peer-urls peer-auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth
    peer-client-cert-file peer-client-key-file peer-crl-file peer-key-file peer-skip-client-san-verification peer-trusted-ca-file`,
  "no bearing on access": `advertise-client-urls auto-compaction-mode auto-compaction-retention backend-batch-interval backend-batch-limit
    backend-bbolt-freelist-type bootstrap-defrag-threshold-megabytes compact-hash-check-enabled compact-hash-check-time
    compaction-batch-limit compaction-sleep-interval config-file corrupt-check-time data-dir discovery discovery-cacert discovery-cert
    discovery-dial-timeout discovery-endpoints discovery-fallback discovery-insecure-skip-tls-verify discovery-insecure-transport
    discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password discovery-proxy discovery-request-timeout
    discovery-srv discovery-srv-name discovery-token discovery-user distributed-tracing-address distributed-tracing-instance-id
    distributed-tracing-sampling-rate distributed-tracing-service-name downgrade-check-time election-timeout enable-distributed-tracing
    enable-lease-checkpoint enable-lease-checkpoint-persist enable-log-rotation feature-gates force-new-cluster heartbeat-interval
    initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token initial-corrupt-check
    initial-election-tick-advance log-format log-level log-outputs log-rotation-config-json logger max-snapshots max-wals memory-mlock
    metrics name next-cluster-version-compatible pre-vote proxy proxy-dial-timeout proxy-failure-wait proxy-read-timeout
    proxy-refresh-interval proxy-write-timeout raft-read-timeout raft-write-timeout self-signed-cert-validity snapshot-catchup-entries
    snapshot-count socket-reuse-address socket-reuse-port stop-grpc-service-on-defrag txn-mode-write-with-shared-buffer unsafe-no-fsync
    v2-deprecation version wal-dir warning-apply-duration warning-unary-request-duration watch-progress-notify-interval`,
};

/** The arguments of a lone server with the row's settings. It writes `configFile`, which they may name. P is the address for peers. */
export function argumentsOf({ settings }: Row, portOf: (name: string) => number, configFile: string): readonly string[] {
  const usual = { "listen-peer-urls": "http://P", "initial-advertise-peer-urls": "http://P", "initial-cluster": "default=http://P" };
  const all = { ...usual, "advertise-client-urls": settings["listen-client-urls"], ...settings };
  const text = JSON.stringify(all).replace(/(?<=\/\/)[ABCP]\b/g, (name) => `127.0.0.1:${portOf(name)}`);
  writeFileSync(configFile, text);
  const flags = "client-transport-security" in settings ? { "config-file": configFile } : JSON.parse(text);
  return Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
}
