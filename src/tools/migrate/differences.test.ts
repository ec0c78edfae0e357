/** Reads one start as each store would, and compares the results. No server runs. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../base/testing/temporary-folder.ts";
import { camelCase } from "../../terminal/flags.ts";
import { acceptedIn, compareServices, DIFFERENCE_NAMES, refuseUnaccepted } from "./differences.ts";
import { readAs, type Start, type StoreName } from "./service.ts";

const folder = temporaryFolder();
const urls = (scheme: string, host = "10.0.0.1") =>
  `listen-client-urls=${scheme}://${host}:2379 advertise-client-urls=${scheme}://10.0.0.1:2379`;
const PLAIN = `data-dir=d ${urls("http")}`;
const TLS = `data-dir=d ${urls("https")} cert-file=c key-file=k trusted-ca-file=ca client-cert-auth=true`;
const peersAt = (scheme: string) => `listen-peer-urls=${scheme}://10.0.0.1:2380 peer-cert-file=c peer-key-file=k peer-trusted-ca-file=ca`;
const PEERS = `${TLS} ${peersAt("https")}`;
const OPEN_PEERS = "listen-peer-urls=http://0.0.0.0:2380";
const IN_FILE = `data-dir: d
listen-client-urls: https://10.0.0.1:2379
advertise-client-urls: https://10.0.0.1:2379
client-transport-security: { cert-file: c, key-file: k, trusted-ca-file: ca, client-cert-auth: true }
`;
const FILES = {
  ca: "one",
  "same-ca": "one",
  "other-ca": "two",
  "tls.yaml": IN_FILE,
  "plain.yaml": "data-dir: d\n",
  "crl.yaml": `${IN_FILE}client-crl-file: crl\n`,
  "outside.yaml": `${IN_FILE.replace(/, trusted.* }/, " }")}trusted-ca-file: ca\n`,
  "synod.yaml": "max_txn_ops: 1000\n",
};
for (const [name, text] of Object.entries(FILES)) {
  writeFileSync(join(folder, name), text);
}

/** Words in capitals are variables, and the others flags. */
function startOf(words: string): Start {
  const pairs = words.split(" ").map((word) => word.split(/=(.*)/, 2) as [string, string]);
  const isVariable = ([name]: [string, string]): boolean => /^[A-Z]/.test(name);
  const flags = Object.fromEntries(pairs.filter((pair) => !isVariable(pair)).map(([name, text]) => [camelCase(name), text]));
  return { flags, variables: Object.fromEntries(pairs.filter(isVariable)), workingDir: folder };
}

function differences(to: StoreName, before: string, after = before, hasUsers = false) {
  const [old, next] = [readAs(to === "etcd" ? "Synod" : "etcd", startOf(before)).service, readAs(to, startOf(after)).service];
  return compareServices({ old: JSON.parse(JSON.stringify(old)), next, hasUsers });
}

/** A start, and the names of its differences on the way to Synod and on the way back. The last is left out if it is the same. */
const ROWS: ReadonlyArray<readonly [start: string, toSynod: string, toEtcd?: string]> = [
  [PLAIN, ""],
  [
    `${PEERS} client-crl-file=crl peer-cert-allowed-cn=a,b cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA cors=https://a.test host-whitelist=a`,
    "",
  ],
  [`${PLAIN} quota-backend-bytes=8589934592 max-txn-ops=500 auto-compaction-retention=1 auth-token-ttl=60 wal-dir=log`, ""],
  ["ETCD_DATA_DIR=d ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 SYNOD_LOG_LEVEL=warn SYNOD_MAX_MEMORY_BYTES=1GiB", ""],
  ["config-file=tls.yaml", ""],
  ["ETCD_CONFIG_FILE=tls.yaml ETCD_DATA_DIR=d ETCD_NAME=other", ""],
  [
    "config-file=tls.yaml plain-text=true ETCD_LISTEN_CLIENT_URLS=http://10.0.0.1:2379 ETCD_ADVERTISE_CLIENT_URLS=http://10.0.0.1:2379",
    "plain-text tls-addresses advertised-url certificate client-ca cert-users",
  ],
  [
    "config-file=plain.yaml ETCD_LISTEN_CLIENT_URLS=https://127.0.0.1:2379 ETCD_AUTO_TLS=true",
    "plain-text tls-addresses advertised-url certificate",
  ],
  ["config-file=plain.yaml data-dir=e", "data-dir"],
  ["config-file=tls.yaml cert-users=false", "cert-users"],
  [`${PLAIN} ETCD_ROOT_PASSWORD=late`, "open-to-all"],
  [`${PLAIN} SYNOD_OPEN_TO_ALL=false`, "open-to-all"],
  [`${TLS} SYNOD_OPEN_TO_ALL=false`, ""],
  ["data-dir=d", ""],
  [`${PLAIN} ETCD_ROOT_PASSWORD=late SYNOD_OPEN_TO_ALL=true`, "open-to-all"],
  [`${PLAIN} ETCD_ROOT_PASSWORD=late SYNOD_OPEN_TO_ALL=true SYNOD_OPEN_DESPITE_PASSWORD=true`, ""],
  [`${TLS} SYNOD_CLIENT_CRL=`, ""],
  ["config-file=tls.yaml ETCD_TRUSTED_CA_FILE=same-ca", ""],
  ["config-file=tls.yaml ETCD_TRUSTED_CA_FILE=other-ca", "client-ca"],
  ["config-file=tls.yaml ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381", "metrics-addresses"],
  ["config-file=plain.yaml listen-peer-urls=http://127.0.0.1:2390", "peer-addresses"],
  ["config-file=crl.yaml", "client-crl"],
  ["config-file=outside.yaml", "client-ca"],
  [`data-dir=d ${urls("https")} cert-file=c key-file=k ETCD_CA_FILE=ca`, "client-ca"],
  ["ETCD_DATA_DIR=d SYNOD_DATA_DIR=synod", "data-dir"],
  [`${PLAIN} SYNOD_CERT=c SYNOD_KEY=k`, "plain-text tls-addresses advertised-url certificate"],
  [`${TLS} SYNOD_CLIENT_CRL=crl`, "client-crl"],
  [`${TLS} SYNOD_CLIENT_CERT_HOSTS=api`, "client-hosts"],
  [`${TLS} SYNOD_TLS_MIN_VERSION=TLS1.3`, "tls-versions"],
  [`${TLS} SYNOD_CIPHER_SUITES=TLS_RSA_WITH_AES_128_CBC_SHA`, "cipher-suites"],
  [`${TLS} SYNOD_PLAIN_LISTEN=127.0.0.1:8200`, "plain-text"],
  [`${TLS} ETCD_CLIENT_CERT_ALLOWED_CN=api`, "client-names"],
  [`${PLAIN} SYNOD_HTTP_LISTEN=10.0.0.1:2382`, "plain-text grpc-addresses json-addresses"],
  ["config-file=plain.yaml ETCD_ENABLE_GRPC_GATEWAY=false", "json-addresses"],
  [`${PLAIN} host-whitelist=a SYNOD_STRICT_HOSTS=false`, ""],
  [`${PLAIN} SYNOD_STRICT_HOSTS=true`, "strict-hosts"],
  [`${PLAIN} auth-token=`, "passwords"],
  [`${PLAIN} cors=*`, "cors"],
  [`${PLAIN} SYNOD_ALLOWED_ORIGINS=https://a.test SYNOD_ALLOWED_HOSTS=a.test`, "cors host-whitelist"],
  [`${PEERS} SYNOD_PEER_NAMES=a SYNOD_PEER_CERT_HOSTS=a SYNOD_PEER_CRL=crl`, "", "peer-crl peer-names peer-hosts"],
  [`${PEERS} ETCD_PEER_CERT_ALLOWED_CN=a SYNOD_PEER_NAMES=a,b`, "peer-names", ""],
  [`${TLS} ${peersAt("http")}`, "", "open-peer-port peer-ca"],
  [`${TLS} ${OPEN_PEERS}`, "", "open-peer-port"],
  [`data-dir=d ${OPEN_PEERS}`, "", "open-peer-port"],
  [`${PLAIN} ${OPEN_PEERS}`, ""],
  [`${PLAIN} SYNOD_JWT_METHOD=RS256 SYNOD_JWT_KEY=k SYNOD_JWT_PUBLIC_KEY=p`, "jwt-method jwt-key jwt-public-key"],
  [`${PLAIN} auth-token=jwt,sign-method=RS256,priv-key=k,ttl=1h`, ""],
  [`${PLAIN} SYNOD_TOKEN_TTL_MS=1h`, "token-ttl"],
  [`${PLAIN} SYNOD_ADMIN_FROM=loopback SYNOD_OPEN_MEMBER_LIST=true SYNOD_OPEN_STATUS=true`, "admin-from open-member-list open-status"],
  [`${PLAIN} SYNOD_AUDIT_LOG=audit`, "", "audit-log"],
  [`${PLAIN} enable-v2=true`, "v2-api"],
  [`${PLAIN} SYNOD_QUOTA_BYTES=8GiB SYNOD_MAX_REQUEST_BYTES=4MiB`, "", "quota request-size"],
  [`${PLAIN} SYNOD_QUOTA_BYTES=1GiB`, "quota", ""],
  [`${PLAIN} SYNOD_CONFIG=synod.yaml`, "", "txn-ops"],
  [`${PLAIN} max-request-bytes=100000000 max-txn-ops=100000`, "request-size txn-ops", ""],
  [`${PLAIN} SYNOD_HISTORY_MAX_BYTES=256MiB`, "retention"],
  [`${PLAIN} SYNOD_HISTORY_MAX_REVISIONS=1000`, "retention"],
  ["config-file=plain.yaml ETCD_AUTO_COMPACTION_RETENTION=1", "retention"],
];

for (const [start, toSynod, toEtcd = toSynod] of ROWS) {
  test(`the services differ by [${toSynod}] there and by [${toEtcd}] back with ${start}`, () => {
    const found = (["Synod", "etcd"] as const).map((to) => differences(to, start).map(({ name }) => name));
    assert.deepEqual([found[0]?.join(" "), found[1]?.join(" ")], [toSynod, toEtcd]);
  });
}

test("an open port for peers matters beside open client addresses once the store has users", () => {
  assert.equal(differences("etcd", `${PLAIN} ${OPEN_PEERS}`, undefined, true)[0]?.name, "open-peer-port");
});

test("a root password is no difference once the store has users", () => {
  assert.deepEqual(differences("etcd", `${PLAIN} ETCD_ROOT_PASSWORD=late`, undefined, true), []);
});

test("a wider address of the new service is a difference, with both values", () => {
  assert.deepEqual(differences("Synod", PLAIN, `data-dir=d ${urls("http", "[::]")}`), [
    { name: "plain-text", text: "addresses without TLS: 10.0.0.1:2379 before, 0.0.0.0:2379 after" },
  ]);
});

test("settings that would stop etcd are refused in its name", () => {
  assert.throws(
    () => readAs("etcd", startOf(`${urls("https")} SYNOD_CERT=c SYNOD_KEY=k`)),
    /as etcd reads its settings, .* needs a certificate/,
  );
});

test("one refusal lists the differences that are not accepted, and their flags", () => {
  const found = differences("etcd", `${TLS} SYNOD_CLIENT_CRL=crl SYNOD_QUOTA_BYTES=8GiB SYNOD_MAX_TXN_OPS=200`);
  assert.throws(() => refuseUnaccepted(found, acceptedIn({ accept: ["quota"] }), "no", "mend"), {
    message: /^no:\n- client-crl: .*crl before, none after\n- txn-ops: .*200 before, 128 after$/,
    hint: "mend\nto go on regardless: --accept client-crl --accept txn-ops",
  });
  assert.throws(() => acceptedIn({ accept: ["quota,all"] }), { exitCode: 128, message: /--accept is 'all'/ });
});

test("a refusal prints the flag that accepts each difference", () => {
  for (const name of DIFFERENCE_NAMES) {
    const refuse = () => refuseUnaccepted([{ name, text: "why" }], [], "no", "mend");
    assert.throws(refuse, { message: `no:\n- ${name}: why`, hint: `mend\nto go on regardless: --accept ${name}` });
    assert.deepEqual(acceptedIn({ accept: [name] }), [name]);
  }
});

test("a row above finds each difference of the settings", () => {
  const found = ROWS.flatMap(([, there, back = ""]) => `${there} ${back}`.split(" "));
  assert.deepEqual(
    DIFFERENCE_NAMES.filter((name) => !found.includes(name)),
    [
      "running-server",
      "unknown-settings",
      "history",
      "prefix-quotas",
      "etcd-release",
      "etcd-start",
      "etcd-access",
      "lost-quorum",
      "later-writes",
    ],
  );
});
