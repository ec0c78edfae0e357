/** etcd's command lines, variables and files, through the real parser to the configuration of a server. No server starts. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../../../base/testing/temporary-folder.ts";
import { LIMITS, type ServerConfig } from "../../../../core/server/terms/config.ts";
import type { Environment } from "../../../../terminal/flags.ts";
import { findCommand, parseWords } from "../../../../tools/frame/parse.ts";
import { SYNOD } from "../../../../tools/programs/program.ts";
import { readSources } from "../read-sources.ts";
import { refusal, resolve, THREE, temporaryFile } from "../testing/resolve.ts";
import { YAML_READERS } from "../yaml.ts";

const MIB = 1024 ** 2;
const HTTPS = "--listen-client-urls https://10.0.0.1:2379 --cert-file c --key-file k";
const TWO = "--initial-cluster a=http://a:1,b=http://b:1";

function input(line: string, env: Environment = {}) {
  const { target, path, words } = findCommand(SYNOD, `server ${line}`.trim().split(" "));
  return { flags: parseWords({ ...target, path }, words).flags, env };
}

const sourcesOf = (line: string, env: Environment = {}) => readSources(undefined, input(line).flags, env, YAML_READERS);
const fileFlag = (yaml: string): string => `--config-file ${temporaryFile("etcd.yml", yaml)}`;
const at = (port: number, ...hosts: readonly string[]) => hosts.map((host) => ({ host, port }));

function assertGives(line: string, expected: Partial<ServerConfig>, env: Environment = {}): void {
  const { config } = resolve(input(line, env));
  assert.deepEqual(config, { ...config, ...expected });
}

const TRANSLATED: Readonly<Record<string, Partial<ServerConfig>>> = {
  "--name a": { dataDir: "/w/a.etcd", clientListen: at(2379, "127.0.0.1"), replicas: ["127.0.0.1:2380"], warnings: [] },
  "-data-dir=d -debug -heartbeat-interval 50": { name: "default", dataDir: "/w/d", pingMs: 50, warnings: [] },
  "--election-timeout 2500 --snapshot-count 7": { suspectMs: 2500, grantMs: 2500, snapshotEverySlots: LIMITS.snapshotEverySlots.default },
  "--warning-apply-duration 1s --warning-unary-request-duration 50ms": { slowCallMs: 50, warnings: [] },
  "--listen-peer-urls unix://localhost:1": { paxosListen: [], replicas: ["127.0.0.1:1"], warnings: [] },
  "--listen-peer-urls unix:///run/peer": { paxosListen: [], replicas: ["127.0.0.1:2380"], warnings: [] },
  "--warning-apply-duration 0": { slowCallMs: LIMITS.slowCallMs.default, warnings: [] },
  "--quota-backend-bytes 0": { quotaBytes: 2048 * MIB },
  "--quota-backend-bytes -1": { quotaBytes: MIB * MIB },
  "--max-request-bytes 33554432": { maxRequestBytes: 32 * MIB, windowBytes: 32 * MIB, segmentBytes: 64 * MIB },
  "--auto-compaction-retention 2": { historyMaxAgeMs: 7_200_000 },
  "--auto-compaction-retention 1m30s": { historyMaxAgeMs: 90_000 },
  "--auto-compaction-retention 0": { historyMaxAgeMs: 36_500 * 24 * 3_600_000 },
  "--auto-compaction-retention 5 --auto-compaction-mode revision": { historyMaxAgeMs: 36_500 * 24 * 3_600_000, historyMaxRevisions: 5 },
  "--max-request-bytes 1024": { maxRequestBytes: 1024, maxKeyBytes: 1024 },
  "--max-request-bytes 104857600": {
    maxRequestBytes: 64 * MIB,
    warnings: ["max_request_bytes (--max-request-bytes) is 104857600, but at most 67108864 is possible, and is used"],
  },
  "--experimental-watch-progress-notify-interval=5s": { watchProgressMs: 5000 },
  "--log-level panic --log-format console": { logLevel: "fatal", logFormat: "pretty" },
  "--logger zap --log-format json --debug": { logFields: "zap", logFormat: "json", logLevel: "debug", logEtcdReady: "true" },
  "--logger zap --log-fields pino --metrics extensive": { logFields: "pino", metricsDetail: "extensive" },
  "--logger capnslog --debug=false --metrics other": { logFields: "pino", logLevel: "info", metricsDetail: "basic" },
  "--log-outputs /dev/stdout,default --enable-log-rotation": { logStream: "both", logFile: null, logRotateBytes: 100 * MIB },
  '--log-rotation-config-json {"maxsize":1}': { logRotateBytes: 0 },
  '--enable-log-rotation --log-rotation-config-json {"MaxSize":2,"maxage":1,"maxbackups":3,"compress":true}': {
    logRotateBytes: 2 * MIB,
    logRotateKeep: 3,
    logRotateKeepMs: 86_400_000,
    logRotateGzip: "true",
  },
  "--listen-client-urls http://localhost:1,http://127.0.0.1:1,http://10.0.0.1:1": {
    clientListen: at(1, "127.0.0.1", "10.0.0.1"),
    clientAddress: "10.0.0.1:1",
  },
  "--listen-client-urls http://[::]:1 --advertise-client-urls http://a:2": { clientListen: at(1, "::"), clientAddress: "a:2" },
  [`${HTTPS} --trusted-ca-file ca`]: { clientCertificate: { cert: "/w/c", key: "/w/k", ca: "/w/ca" }, plainText: false },
  [`${HTTPS} --listen-client-urls http://localhost:1,https://localhost:2`]: {
    plainListen: at(1, "127.0.0.1"),
    clientListen: at(2, "127.0.0.1"),
    clientAddress: "127.0.0.1:2",
    plainText: false,
  },
  [`${TWO} --name b`]: { paxosAddress: "b:1", replicas: ["a:1", "b:1"], join: [] },
  [`${TWO} --name b --initial-cluster-state existing`]: { paxosAddress: "b:1", join: ["a:1"] },
  [`${TWO},a=http://a:2 --initial-advertise-peer-urls http://a:2,http://a:1`]: { paxosAddress: "a:1", replicas: ["a:1", "b:1"] },
  "--enable-v2=0 --proxy off --wal-dir= --tls-min-version TLS1.2 --max-txn-ops 128": { warnings: [] },
  "--tls-min-version TLS1.3 --tls-max-version= --cipher-suites=": { tlsMinVersion: "TLS1.3", tlsMaxVersion: "TLS1.3", warnings: [] },
  [`${HTTPS} --ca-file ca --client-crl-file crl --client-cert-allowed-hostname a,b`]: {
    clientCertificate: { cert: "/w/c", key: "/w/k", ca: "/w/ca", crl: "/w/crl", hosts: ["a", "b"] },
  },
  [`--peer-cert-file c --peer-key-file k --peer-ca-file ca --peer-crl-file crl --peer-cert-allowed-hostname a --peer-client-cert-file d --peer-client-key-file e`]:
    {
      peerCertificate: { cert: "/w/c", key: "/w/k", ca: "/w/ca", crl: "/w/crl", hosts: ["a"], dialling: { cert: "/w/d", key: "/w/e" } },
    },
  "--listen-client-urls https://a:1 --auto-tls --self-signed-cert-validity 5": { selfSigned: "true", selfSignedYears: 5, plainText: false },
  "--auto-tls --self-signed-cert-validity 0": { selfSigned: "false", plainText: true },
  "--auth-token simple --auth-token-ttl 60 --bcrypt-cost 12": { jwtMethod: "none", tokenTtlMs: 60_000, bcryptCost: 12, certUsers: "false" },
  "--auth-token jwt,pub-key=a=b,priv-key=k,sign-method=ES256,ttl=1h30m --auth-token-ttl 60": {
    ...{ jwtMethod: "ES256", jwtKey: "/w/k", jwtPublicKey: "/w/a=b", tokenTtlMs: 5_400_000 },
  },
  [`${HTTPS} --trusted-ca-file ca --client-cert-auth`]: { certUsers: "true" },
  "--grpc-keepalive-interval 5s --grpc-keepalive-timeout 1m": { keepaliveIntervalMs: 5000, keepaliveTimeoutMs: 60_000 },
  "--grpc-keepalive-interval 5ms --grpc-keepalive-timeout 20ns": { keepaliveIntervalMs: 1000, keepaliveTimeoutMs: 1 },
  "--grpc-keepalive-interval=-1s": { keepaliveIntervalMs: 0 },
  "--grpc-keepalive-interval 5s --grpc-keepalive-timeout 0s": { keepaliveIntervalMs: 0 },
  "--cors *,null,https://App.example.org:443/,http://[::1]:3000": { allowedOrigins: ["https://app.example.org", "http://[::1]:3000"] },
  "--heartbeat-interval 1 --election-timeout 5 --bcrypt-cost 40": { pingMs: 10, suspectMs: 50, bcryptCost: 10 },
  "--quota-backend-bytes 0x10_0000 --watch-progress-notify-interval .5s": { quotaBytes: MIB, watchProgressMs: 500 },
  "--watch-progress-notify-interval 48h --log-level dpanic": { watchProgressMs: 86_400_000, logLevel: "fatal" },
  "--host-whitelist *.a,http://b,c --experimental-set-member-localaddr": { allowedHosts: ["c"] },
  [`${HTTPS} --trusted-ca-file a`]: { certUsers: "false" },
  [`${HTTPS} --client-ca a`]: { certUsers: "false" },
  [`${HTTPS} --listen-client-urls https://a:1,http://a:2 --advertise-client-urls http://a:2`]: {
    ...{ clientListen: at(1, "a"), plainListen: at(2, "a"), clientAddress: "a:2", plainText: false },
    warnings: ["http://a:2 (--listen-client-urls) lets other machines in without TLS or a certificate; remove it when all clients use TLS"],
  },
  [`${HTTPS} --listen-client-urls https://0.0.0.0:1,http://0.0.0.0:1`]: { clientListen: [], plainListen: at(1, "::") },
  "--cert c --key k --advertise-client-urls http://a:2379": { clientUrls: ["https://a:2379"], plainListen: [], plainText: false },
  "--cert c --key k --plain-text true --advertise-client-urls http://a:2379": { clientUrls: ["http://a:2379"] },
  "--cert c --key k --listen-metrics-urls https://a:1": { plainListen: [], plainText: false },
  "--cert-file c --key-file k --listen-metrics-urls https://a:1": { plainListen: at(2379, "127.0.0.1"), metricsTlsListen: at(1, "a") },
  "--advertise-client-urls https://a:1": { clientUrls: ["https://a:1"], plainText: true },
  "--peer-cert-file c --peer-key-file k": { peerCertificate: null },
  "--peer-auto-tls --peer-trusted-ca-file a": { peerCertificate: null },
  "--listen-peer-urls http://a:1 --peer-cert-file c --peer-key-file k --peer-trusted-ca-file a": { peerAllowSecret: "false" },
  "--max-txn-ops 1024": { maxTxnOps: 1024 },
  "--log-outputs stderr,stdout,logs/etcd.log": { logFile: "/w/logs/etcd.log" },
  "--listen-client-urls http://0.0.0.0:1 --listen-peer-urls http://0.0.0.0:2 --listen-metrics-urls http://0.0.0.0:3": {
    ...{ clientListen: at(1, "::"), paxosListen: at(2, "::"), metricsListen: at(3, "::") },
    ...{ clientAddress: "127.0.0.1:1", paxosAddress: "127.0.0.1:2" },
  },
  "--listen-client-urls http://0.0.0.0:1,http://[::1]:1": { clientListen: at(1, "0.0.0.0", "::1") },
  [`${HTTPS} --listen-client-urls unixs://a:0,unix:///run/A,https://localhost:1 --listen-metrics-urls https://a:2,http://a:3`]: {
    ...{ clientListen: [...at(0, "unix://a:0"), ...at(1, "127.0.0.1")], plainListen: at(0, "unix:///run/A") },
    ...{ clientAddress: "127.0.0.1:1", metricsTlsListen: at(2, "a"), metricsListen: at(3, "a") },
  },
  "--advertise-client-urls http://localhost:1,http://0.0.0.0:1,http://b:2": { clientUrls: ["http://localhost:1", "http://b:2"] },
  "--initial-advertise-peer-urls http://[::1]:1 --initial-cluster a=http://[0:0:0:0:0:0:0:1]:1,b=http://[::1]:2": {
    paxosAddress: "[0:0:0:0:0:0:0:1]:1",
    replicas: ["[0:0:0:0:0:0:0:1]:1", "[::1]:2"],
  },
  "--log-outputs default --host-whitelist *": { logFile: null, allowedHosts: [], strictHosts: "false" },
  "--host-whitelist Etcd.example.org,::1": { allowedHosts: ["etcd.example.org", "[::1]"], strictHosts: "true" },
  "--listen-client-urls http://10.0.0.1:1 --listen-client-http-urls http://10.0.0.1:2 --advertise-client-urls http://db:2,http://db:1": {
    clientAddress: "db:1",
    clientListen: [
      { host: "10.0.0.1", port: 1, only: "grpc" },
      { host: "10.0.0.1", port: 2, only: "http" },
    ],
  },
};
for (const [line, expected] of Object.entries(TRANSLATED)) {
  test(`translated: ${line}`, () => assertGives(line, expected));
}

const REFUSED: Readonly<Record<string, RegExp>> = {
  "--listen-client-urls https://a:1": /^https:\/\/a:1 \(--listen-client-urls\) needs a certificate \| --cert-file/,
  "--listen-client-urls http://0.0.0.0:1 --advertise-client-urls https://a:1 --cert-file c --key-file k": /would serve plain text/,
  [`${HTTPS} --listen-client-urls https://a:1,http://a:2 --plain-text false`]: /would let other machines bypass TLS/,
  "--advertise-client-urls https://localhost:2379": /is advertised, but the server would serve plain text/,
  "--name a --plain-listen 127.0.0.1:2": /^plain_listen is set and cert is not/,
  [`${HTTPS} --plain-text true`]: /must not serve plain text.*list both: http:..10.0.0.1:2379,https:/s,
  [`${HTTPS} --client-cert-auth`]: /^--client-cert-auth needs the CA .* \| --trusted-ca-file/,
  "--listen-metrics-urls https://a:1": /\(--listen-metrics-urls\) needs a certificate/,
  "--name a --metrics-tls-listen a:1": /^metrics_tls_listen is set and cert is not/,
  [`--listen-client-urls unix:///${"a".repeat(107)}`]: /needs a path of 1 to 107 bytes/,
  "--name a --peer-cert c --peer-key k": /peer_ca is not/,
  "--peer-cert-file c --peer-trusted-ca-file a": /^--peer-cert-file is set and --peer-key-file is not \| --peer-key-file=\//,
  "--listen-client-urls https://a:1 --cert-file c": /^--cert-file is set and --key-file is not/,
  "--tls-min-version TLS1.1": /expected TLS1.2, TLS1.3/,
  "--auth-token oidc": /expected simple, or jwt/,
  "--auth-token jwt,priv-key=k": /expected simple, or jwt with a sign-method/,
  "--auth-token jwt,sign-method=RS256": /jwt_key is not set/,
  "--auth-token jwt,sign-method=HS256,pub-key=k": /jwt_key is not set/,
  "--auth-token jwt,sign-method=RS1,pub-key=k": /^jwt_method \(--auth-token sign-method\) is 'RS1'/,
  "--name a --audit-writes true": /audit_log is not set/,
  "--name a --audit-prefixes app/": /audit_prefixes is set and audit_log is not/,
  "--name a --audit-log log --audit-prefixes a/,b/*": /audit_prefixes has 'b\/\*', but a prefix is no pattern/,
  [`--listen-peer-urls unix://a:1 --name a ${TWO}`]: /begins with unix:\/\/, which is not part of an address here/,
  "--name a --initial-cluster a=unix://a:1,b=unix://b:1": /begins with unix:\/\/, which is not part of an address here/,
  "--listen-peer-urls ,": /not an http or https URL/,
  "--listen-peer-urls http://a": /^'http:\/\/a' \(--listen-peer-urls\) has no port/,
  "--initial-cluster http://a:1": /expected name=URL/,
  "--name a --allowed-hosts https://a": /^allowed_hosts 'https:\/\/a' .* without a scheme/,
  "--name a --allowed-origins https://*.a": /^allowed_origins .* without a path or a wildcard/,
  "--initial-cluster-state old": /expected new or existing/,
  "--heartbeat-interval soon": /^ping_ms \(--heartbeat-interval\) is 'soon'/,
  "--my-addr a:1 --cert-file c": /^--cert-file is a flag of etcd, and cannot be combined with my_addr/,
};
for (const [line, expected] of Object.entries(REFUSED)) {
  test(`refused: ${line}`, () => assert.match(refusal(input(line)), expected));
}

test("messages about TLS name what the user wrote", () => {
  const env = { ETCD_PEER_CERT_FILE: "c", ETCD_PEER_TRUSTED_CA_FILE: "a" };
  assert.match(refusal(input("", env)), /^ETCD_PEER_CERT_FILE is set and ETCD_PEER_KEY_FILE is not/);
  assert.match(resolve(input("--peer-cert-allowed-cn a")).config.warnings.join(), /no effect without --peer-trusted-ca-file/);
  const notes = (line: string): string => sourcesOf(line).notes.join();
  assert.match(notes("--peer-cert-file c --peer-key-file k"), /without --peer-trusted-ca-file .*: --peer-cert-file, --peer-key-file/);
  assert.match(notes("--cert c --key k --advertise-client-urls http://a:2379"), /\(--advertise-client-urls\) serves only TLS/);
  assert.match(notes("--advertise-client-urls https://a:1"), /needs a proxy/);
});

test("a flag beats a variable, which beats a file; each value names its origin", () => {
  const file = fileFlag("heartbeat-interval: 10");
  const ping = (line: string, env: Environment): string => {
    const shown = resolve(input(`${file} ${line}`, env)).shown.find(({ setting }) => setting.name === "ping_ms");
    return `${shown?.value} ${shown?.origin.where.replace(/.*\//, "")}`;
  };
  const etcd = { ETCD_HEARTBEAT_INTERVAL: "20" };
  const both = { ...etcd, SYNOD_PING_MS: "30" };
  assert.deepEqual(
    [ping("", {}), ping("", etcd), ping("", both), ping("--heartbeat-interval 40", both)],
    ["10 etcd.yml 1: heartbeat-interval", "20 ETCD_HEARTBEAT_INTERVAL", "30 SYNOD_PING_MS", "40 --heartbeat-interval"],
  );
  assert.match(sourcesOf(file, etcd).notes.join(), /override the file, unlike in etcd: .*heartbeat-interval\.$/);
});

test("the file beats the variables only if it alone leads to data", () => {
  const [ofFile, empty, used] = [temporaryFolder(), temporaryFolder(), dirname(temporaryFile("synod-format", ""))];
  const file = fileFlag(`name: file\ndata-dir: ${ofFile}`);
  const env = { ETCD_NAME: "unit", ETCD_DATA_DIR: empty };
  assertGives(file, { name: "unit", dataDir: empty }, env);
  mkdirSync(`${ofFile}/member/wal`, { recursive: true });
  assertGives(file, { name: "file", dataDir: ofFile }, env);
  assertGives(file, { name: "unit", dataDir: used }, { ...env, ETCD_DATA_DIR: used });
  assertGives(file, { name: "unit", dataDir: empty }, { ...env, SYNOD_DATA_DIR: empty });
  assertGives(`${file} --data-dir ${empty}`, { name: "unit", dataDir: empty }, env);
});

test("with etcd's flags a client certificate opens the calls of operators, unless admin_from is set", () => {
  assertGives("--name a", { adminFrom: "certificate" });
  assertGives("--name a", { adminFrom: "anywhere" }, { SYNOD_ADMIN_FROM: "anywhere" });
});

test("etcd's flags and variables mean quorum majority, unless shrinking is chosen or tuned", () => {
  assertGives("--name a", { quorum: "majority" });
  assertGives("", { quorum: "majority" }, { ETCD_NAME: "a" });
  assertGives("--name a --quorum shrinking", { quorum: "shrinking" });
  assertGives("--name a", { quorum: "shrinking" }, { SYNOD_QUORUM: "shrinking" });
  assertGives("--name a --min-voters 2", { quorum: "shrinking", minVoters: 2, warnings: [] });
  assertGives("--name a", { quorum: "shrinking", removeAfterMs: 0 }, { SYNOD_REMOVE_AFTER_MS: "0" });
  assertGives(`--name a --config ${temporaryFile("synod.conf", "min_voters: 3")}`, { quorum: "shrinking", minVoters: 3 });
  assertGives("--name a --min-voters 2 --quorum majority", { quorum: "majority" });
});

test("every ignored value is named for the log", () => {
  assert.deepEqual(
    sourcesOf("--pre-vote --cert-file c --peer-client-cert-auth", { ETCD_LOG_PACKAGE_LEVELS: "a=INFO", ETCD_CLIENT_CERT_AUTH: "1" }).notes,
    [
      "Ignored, because Synod has no such setting (docs/etcd/flags.md): ETCD_LOG_PACKAGE_LEVELS, --pre-vote.",
      "Ignored, as by etcd, because no client URL has https: --cert-file, ETCD_CLIENT_CERT_AUTH.",
      "Ignored, because the cluster's secret authenticates servers: --peer-client-cert-auth.",
    ],
  );
});

test("variables of etcd that ask for nothing do not change a start with Synod's own addresses", () => {
  const stray = { ETCD_VERSION: "3.5", ETCD_PORT: "tcp://10.96.0.5:2379" };
  const env = { ...stray, ETCD_NAME: "default", ETCD_ENABLE_V2: "yes" };
  assert.deepEqual(resolve({ text: THREE, env }), resolve({ text: THREE }));
  assert.equal(readSources(THREE, {}, env).notes[0], "Ignored, because my_addr is set: ETCD_NAME, ETCD_ENABLE_V2.");
  assert.match(refusal({ env: stray }), /^my_addr is missing/);
});

test("a useless list of members stops a new server, but not one with data", () => {
  for (const [line, error] of [
    [TWO, /lacks this server/],
    ["--initial-cluster-state existing", /names no other member/],
  ] as const) {
    assert.throws(() => sourcesOf(line).layersFor(null), error);
    assert.equal(sourcesOf(line).layersFor("c:1")[0]?.get("my_paxos")?.[0]?.value, "c:1");
  }
});

test("a configuration file with comments, quotes, lists and sections", () => {
  const yaml = `---
# The member's name
name: 'a #1' # isn't "b"
wal-dir:
discovery: null
listen-client-urls:
  - https://10.0.0.1:1
  # for operators
  - "https://[::1]:1"
listen-metrics-urls: [
  http://a:2, 'http://[::1]:2'
]

client-transport-security:
  cert-file: c\r
  key-file: k

  auto-tls: false
peer-transport-security:
  cert-file: pc
  key-file: pk
  trusted-ca-file: pca
  allowed-cn:
grpc-keepalive-interval: 5e9
watch-progress-notify-interval: 7000000000`;
  assertGives(fileFlag(yaml), {
    name: "a #1",
    clientListen: at(1, "10.0.0.1", "::1"),
    metricsListen: at(2, "a", "::1"),
    clientCertificate: { cert: "/w/c", key: "/w/k", ca: null },
    peerCertificate: { cert: "/w/pc", key: "/w/pk", ca: "/w/pca" },
    keepaliveIntervalMs: 5000,
    watchProgressMs: 7000,
  });
});

test("no line of a configuration file is skipped", () => {
  const refusalOf = (yaml: string): string => refusal(input(fileFlag(`name: a\n${yaml}`)));
  for (const yaml of ["data-dir: *d", "data-dir: !env D", "data-dir: [[d]]", "data-dir: 'd", '{"name": "a"}']) {
    assert.match(refusalOf(yaml), /etcd.yml 2: /);
  }
  assert.match(refusalOf("client-transport-security:\n  allowed-cns: [a]"), /\| allowed-cn$/);
  assert.match(refusalOf("client-transport-security:\n  trusted-ca-fil: ca"), /3: .* Synod knows no such key.* \| trusted-ca-file$/);
  assertGives(fileFlag("cipher-suites: [TLS_RSA_WITH_AES_128_CBC_SHA]"), { cipherSuites: ["TLS_RSA_WITH_AES_128_CBC_SHA"] });
  assertGives(fileFlag("peer-transport-security:\n  allowed-cn:\n  - a\n  - b c"), { peerNames: ["a", "b c"] });
});

test("a wrong rotation of the log is refused by the name of its flag", () => {
  for (const json of ["{", "[]", "null", '{"maxsize":"1"}', '{"maxage":0.5}', '{"compress":1}']) {
    assert.throws(() => resolve(input(`--enable-log-rotation --log-rotation-config-json ${json}`)), /--log-rotation-config-json (is|has)/);
  }
});

test("a flag that an operator may rely on gets a sentence of its own, unless Synod does as it asks", () => {
  for (const [flag, note] of Object.entries({
    "--wal-dir=w": /log in the data directory/,
    "--enable-v2": /404/,
    "--auth-token=": /etcd takes no login by password/,
    "--cors=*,https://a": /must be named.*: \* \(--cors\)\.$/,
    "--peer-skip-client-san-verification=false": /never compares/,
  })) {
    assert.match(sourcesOf(flag).notes.join(), note);
  }
  assert.deepEqual(sourcesOf("--enable-v2=false --enable-grpc-gateway --peer-skip-client-san-verification").notes, []);
});

test("an unknown key of the file is named, and refused if it may be about security", () => {
  const notesOf = (yaml: string): string => sourcesOf(fileFlag(yaml)).notes.join();
  assert.match(notesOf("socket-options:\n  reuse-address: true"), /Synod has no such setting .* 2: socket-options.reuse-address\.$/);
  assert.match(notesOf("snapshot-cuont: 5"), /no such key \(did you mean snapshot-count\?\): .* 1: snapshot-cuont\.$/);
  assert.match(notesOf("colour: red"), /no such key: /);
  for (const yaml of [
    "client-transport-secruity:\n  kye: k",
    "client-transport-security:\n  frobnicate: true",
    "clinet-cret-atuh: true",
    "tls-minimum-version: TLS1.3",
    "kye-file: k",
  ]) {
    assert.match(refusal(input(fileFlag(yaml))), /could leave the server open/);
  }
});

test("flags that etcd reads only at a first start stop only a new server", () => {
  for (const [line, error] of [
    [fileFlag("discovery-config:\n  token: t"), /no discovery service/],
    ["--discovery https://a/b --proxy on", /2 settings are refused.*no discovery service.*not a proxy/s],
    [`${TWO} --name a --discovery-srv a`, /--discovery-srv and --initial-cluster both name the members/],
  ] as const) {
    assert.throws(() => sourcesOf(line).discovery.forNewServer(), error);
    assert.equal(sourcesOf(line).layersFor("a:1")[0]?.get("my_paxos")?.[0]?.value, "a:1");
  }
  assert.match(sourcesOf("--proxy on").notes.join(), /refused by a server without data/);
});

test("all refused settings are named at once, each with its remedy", () => {
  const line = `--auto-compaction-mode a --max-txn-ops b --heartbeat-interval soon --bcrypt-cost c --listen-peer-urls a ${fileFlag("cert-fiel: c")}`;
  const text = refusal(input(line));
  assert.match(text, /^6 settings are refused:\n/);
  assert.equal(text.match(/\n- .*\n {2}try: /g)?.length, 6, text);
});

test("a server keeps the spelling of its IPv6 address that its data directory has", () => {
  const line = "--initial-advertise-peer-urls http://[fd00::2]:1 --initial-cluster a=http://[fd00:0::2]:1";
  assert.equal(sourcesOf(line).layersFor(null)[0]?.get("my_paxos")?.[0]?.value, "[fd00:0::2]:1");
  const [settings] = sourcesOf(line).layersFor("[fd00::0002]:1");
  assert.deepEqual([settings?.get("my_paxos")?.[0]?.value, settings?.get("replica")?.[0]?.value], ["[fd00::0002]:1", "[fd00::0002]:1"]);
  const own = resolve({ text: "my_addr:'[::1]:1' my_paxos:'[fd00::2]:2' replica:'[fd00:0::0.0.0.2]:2'" }).config;
  assert.deepEqual([own.paxosAddress, own.warnings], ["[fd00:0::0.0.0.2]:2", []]);
});
