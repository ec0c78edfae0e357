/**
 * The settings that installers, charts and products give to etcd, for one member. Hosts, ports and paths are ours: a network address is
 * 127.0.0.1, a loopback address beside it is another port, and a host name is localhost. The data is in the folder `data`.
 */
import { join } from "node:path";
import { ROOT } from "../../../support/processes.ts";

type Settings = Readonly<Record<string, unknown>>;

export type Configuration = {
  /** How the settings reach the server. */
  readonly by: "flags" | "variables" | "yaml" | "json";
  readonly settings: Settings;
  /** Variables that are not etcd's own. */
  readonly env?: Readonly<Record<string, string>>;
  /** Files that the installer keeps in the data directory. */
  readonly files?: readonly string[];
  /** What the log must say. */
  readonly warns?: RegExp;
};

export type Ports = Readonly<Record<"client" | "peer" | "local" | "metrics" | "http", number>>;

export const pem = (name: string): string => join(ROOT, "src/grpc/testdata", `${name}.pem`);

const FILES = { "cert-file": pem("server"), "key-file": pem("server-key"), "trusted-ca-file": pem("ca") };
const MUTUAL = { ...FILES, "client-cert-auth": true };
const SUITES = ["ECDSA", "RSA"].flatMap((key) => [128, 256].map((bits) => `TLS_ECDHE_${key}_WITH_AES_${bits}_GCM_SHA${bits + 128}`));
const GIB = 2 ** 30;

const forBothPorts = (tls: Settings): Settings => ({
  ...tls,
  ...Object.fromEntries(Object.entries(tls).map(([k, v]) => [`peer-${k}`, v])),
});
const inSections = (tls: Settings): Settings => ({ "client-transport-security": tls, "peer-transport-security": tls });

export function configurations({ client, peer, local, metrics, http }: Ports): Readonly<Record<string, Configuration>> {
  const member = (scheme: string, listen = "127.0.0.1", advertise = "127.0.0.1"): Settings => ({
    name: "one",
    "data-dir": "data",
    "listen-client-urls": `${scheme}://${listen}:${client}`,
    "listen-peer-urls": `${scheme}://${listen}:${peer}`,
    "advertise-client-urls": `${scheme}://${advertise}:${client}`,
    "initial-advertise-peer-urls": `${scheme}://${advertise}:${peer}`,
    "initial-cluster": `one=${scheme}://${advertise}:${peer}`,
  });
  const founding = { "initial-cluster-state": "new", "initial-cluster-token": "t" };
  const onHost = { ...member("https"), "listen-client-urls": `https://127.0.0.1:${local},https://127.0.0.1:${client}` };
  const inPod = member("http", "0.0.0.0", "localhost");
  const probes = { "listen-metrics-urls": `http://127.0.0.1:${metrics}` };
  const checked = { "experimental-initial-corrupt-check": true, "snapshot-count": 10_000 };
  const rancher = {
    ...{ ...onHost, ...probes, ...checked, ...inSections(MUTUAL), "initial-cluster-state": "new" },
    ...{ "heartbeat-interval": 500, "election-timeout": 5000, logger: "zap", "log-outputs": ["stderr"] },
  };
  const rancherToday = {
    ...{ ...rancher, "listen-client-http-urls": `https://127.0.0.1:${http}` },
    ...{ "socket-options": { "reuse-address": true, "reuse-port": true }, "experimental-watch-progress-notify-interval": 5e9 },
  };
  const sample = {
    ...{ ...member("http", "localhost", "localhost"), ...founding, "initial-cluster": null, "wal-dir": null, cors: null },
    ...{ "snapshot-count": 10_000, "heartbeat-interval": 100, "election-timeout": 1000, "quota-backend-bytes": 0, "max-wals": 5 },
    ...{ discovery: null, "discovery-fallback": "proxy", "discovery-srv": null, proxy: "off", "proxy-read-timeout": 0 },
    ...{ "strict-reconfig-check": false, "enable-pprof": true, "force-new-cluster": false, logger: "zap", "log-outputs": ["stderr"] },
    ...{ "auto-compaction-mode": "periodic", "auto-compaction-retention": "1" },
    ...inSections({ "cert-file": null, "key-file": null, "client-cert-auth": false, "trusted-ca-file": null, "auto-tls": false }),
  };
  const byRevision = { "auto-compaction-mode": "revision", "auto-compaction-retention": 1000 };
  return {
    kubeadm: {
      by: "flags",
      settings: { ...onHost, ...probes, ...forBothPorts(MUTUAL), "snapshot-count": 10_000, "feature-gates": "InitialCorruptCheck=true" },
    },
    kubespray: {
      by: "variables",
      settings: {
        ...{ ...onHost, ...founding, ...forBothPorts(MUTUAL), "peer-client-cert-auth": "True", metrics: "basic", proxy: "off" },
        ...{ "heartbeat-interval": 250, "election-timeout": 5000, "auto-compaction-retention": 8, "snapshot-count": 10_000 },
      },
    },
    kubeasz: {
      by: "flags",
      settings: {
        ...{ ...member("https"), "listen-client-urls": `https://127.0.0.1:${client},http://127.0.0.1:${local}` },
        ...{ ...founding, ...forBothPorts(FILES), "snapshot-count": 50_000, "auto-compaction-retention": 1 },
        ...{ "max-request-bytes": 10 * 2 ** 20, "quota-backend-bytes": 8 * GIB },
      },
    },
    "an older RKE2": { by: "yaml", settings: rancher, files: ["name", "config"] },
    "RKE2 and k3s today": { by: "yaml", settings: rancherToday, files: ["name", "config"], warns: /socket-options.reuse-address/ },
    Talos: {
      by: "flags",
      settings: {
        ...{ ...member("https", "[::]"), ...forBothPorts({ ...MUTUAL, "auto-tls": false }), "initial-cluster-state": "new" },
        ...{ "tls-min-version": "TLS1.3", "experimental-initial-corrupt-check": true, "experimental-compact-hash-check-enabled": true },
      },
    },
    OpenShift: {
      by: "variables",
      settings: {
        ...{ ...member("https", "0.0.0.0"), "listen-client-urls": `https://0.0.0.0:${client},unixs://127.0.0.1:0` },
        ...{ ...forBothPorts(MUTUAL), ...checked, "listen-metrics-urls": `https://0.0.0.0:${metrics}`, metrics: "extensive" },
        ...{ "cipher-suites": [...SUITES, "TLS_AES_128_GCM_SHA256"], "tls-min-version": "TLS1.2", "quota-backend-bytes": 8 * GIB },
        ...{ "socket-reuse-address": true, "enable-pprof": true, "experimental-max-learners": 3 },
        ...{ "experimental-warning-apply-duration": "200ms", "experimental-watch-progress-notify-interval": "5s" },
      },
      env: { ETCD_IMAGE: "etcd", ETCD_STATIC_POD_VERSION: "7" },
    },
    "Bitnami's chart": {
      by: "variables",
      settings: { ...inPod, ...founding, "advertise-client-urls": `http://localhost:${client},http://etcd.example.org:2379` },
      env: { ETCD_ON_K8S: "yes", ETCD_DISASTER_RECOVERY: "no", ETCD_ROOT_PASSWORD: "sesame", ETCD_PORT: "tcp://10.96.0.5:2379" },
      warns: /such a name: ETCD_ON_K8S, ETCD_DISASTER_RECOVERY\./,
    },
    autobase: {
      by: "variables",
      settings: {
        ...{ ...onHost, ...founding, ...forBothPorts(MUTUAL), "tls-min-version": "TLS1.2", "auto-compaction-retention": 1 },
        ...{ "heartbeat-interval": 1000, "election-timeout": 5000, "initial-election-tick-advance": false },
      },
    },
    Pigsty: {
      by: "yaml",
      settings: {
        ...{ ...onHost, ...founding, ...inSections(FILES), "quota-backend-bytes": 16 * GIB, "auto-compaction-retention": "24h" },
        ...{ "log-format": "json", "log-outputs": ["etcd.log"], "enable-log-rotation": true, "log-rotation-config-json": '{"maxage":14}' },
      },
    },
    APISIX: { by: "variables", settings: { ...inPod, "enable-v2": true }, warns: /only the v3 API/ },
    Milvus: { by: "variables", settings: { ...inPod, ...byRevision, "quota-backend-bytes": 4 * GIB, "snapshot-count": 50_000 } },
    lnd: { by: "variables", settings: { ...member("http"), ...byRevision, "max-txn-ops": 16_384, "max-request-bytes": 100 * 2 ** 20 } },
    "Gardener, in JSON": {
      by: "json",
      settings: {
        ...{ ...member("http"), ...founding, "client-transport-security": { ...MUTUAL, "auto-tls": false }, metrics: "basic" },
        ...{ "listen-client-urls": `https://0.0.0.0:${client}`, "advertise-client-urls": `https://0.0.0.0:${client}` },
        ...{ "snapshot-count": 75_000, "quota-backend-bytes": 8 * GIB },
      },
    },
    "the StatefulSet of etcd's manual": {
      by: "flags",
      settings: { ...inPod, ...founding, "wal-dir": "data/wal", "listen-metrics-urls": `http://0.0.0.0:${metrics}` },
      warns: /keeps its log in the data directory/,
    },
    "etcd's sample file": {
      by: "yaml",
      settings: {
        ...{ ...sample, "log-level": "debug", "self-signed-cert-validity": 1 },
        ...{ "cipher-suites": SUITES.slice(2), "tls-min-version": "TLS1.2", "tls-max-version": "TLS1.3" },
      },
    },
    "the sample file of etcd 3.4": { by: "yaml", settings: { ...sample, "enable-v2": true, debug: false }, warns: /only the v3 API/ },
    "automatic certificates, as in etcd's manual": { by: "flags", settings: { ...member("https"), ...forBothPorts({ "auto-tls": true }) } },
  };
}
