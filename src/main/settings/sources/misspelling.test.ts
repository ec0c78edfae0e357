/** A name that is or resembles a setting is obeyed or refused, in every source. The names of other programs pass. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SETTINGS, variableOf } from "../settings.ts";
import { ETCD_FLAGS } from "./etcd/flags.ts";
import { variableOf as etcdVariableOf } from "./etcd/given.ts";
import { readSources } from "./read-sources.ts";
import { type Input, refusal, resolve, THREE, temporaryFile } from "./testing/resolve.ts";

/** A start with Synod's addresses, and one with etcd's flags. */
const STARTS: readonly Input[] = [{ text: THREE }, { flags: { name: "a" } }];
const IN_EFFECT = ETCD_FLAGS.filter(({ rule }) => rule.kind !== "ignored").map(({ name }) => name);

/** With its last two letters swapped, or else the last one doubled. */
const misspelt = (name: string): string => name.replace(/(.)(.)$/, (_, one, other) => (one === other ? one.repeat(3) : other + one));

const MEANT = {
  ETCD_ROOT_PASSWD: "ETCD_ROOT_PASSWORD",
  ETCD_ROOT_PASS: "ETCD_ROOT_PASSWORD",
  ETCD_ROOT_PWD_FILE: "ETCD_ROOT_PASSWORD_FILE",
  ETCD_ROOT_PASWRD: "ETCD_ROOT_PASSWORD",
  ETCD_ROOT_PASSWORD_PATH: "ETCD_ROOT_PASSWORD_FILE",
  ECTD_ROOT_PASSWORD: "ETCD_ROOT_PASSWORD",
  SYNDO_ROOT_PASSWORD: "SYNOD_ROOT_PASSWORD",
  ETCD_OPEN_TO_ALL: "SYNOD_OPEN_TO_ALL",
  ETCD_TRUSTED_CA: "ETCD_TRUSTED_CA_FILE",
  ETCD_CLIENT_CA_FILE: "ETCD_TRUSTED_CA_FILE",
  ETCD_CLIENT_TRUSTED_CA_FILE: "ETCD_TRUSTED_CA_FILE",
  ETCD_DATADIR: "ETCD_DATA_DIR",
  ETCD_DATA_DIRECTORY: "ETCD_DATA_DIR",
  ETCD_CERT_FLIE: "ETCD_CERT_FILE",
  SYNOD_ROOT_PASSWD: "SYNOD_ROOT_PASSWORD",
  SYNOD_DATADIR: "SYNOD_DATA_DIR",
  SYNOD_DATA_PATH: "SYNOD_DATA_DIR",
  SYNOD_data_dir: "SYNOD_DATA_DIR",
  SYNOD_SECERT: "SYNOD_SECRET",
  SYNOD_SECRET_PATH: "SYNOD_SECRET_FILE",
  SYNOD_CONFIG_FILE: "SYNOD_CONFIG",
  SYNOD_CLIENT_CA_FILE: "SYNOD_CLIENT_CA",
  SYNOD_MAX_MEMORY: "SYNOD_MAX_MEMORY_BYTES",
  SYNOD_TRUSTED_CA_FILE: "ETCD_TRUSTED_CA_FILE",
};

test("a misspelt variable is refused with the right name, and without its value", () => {
  for (const [name, meant] of Object.entries(MEANT)) {
    for (const start of STARTS) {
      const text = refusal({ ...start, env: { [name]: "sesame" } });
      assert.match(text, new RegExp(`^the variable ${name} .* \\| .*${meant} in its place`, "s"));
      assert.doesNotMatch(text, /sesame/);
    }
  }
});

test("the first advice never moves a running store", () => {
  for (const name of ["SYNOD_DATADIR", "ETCD_DATA_DIR"]) {
    assert.match(refusal({ text: `${THREE} data_dir:'a'`, env: { [name]: "b" } }), /\| removing it, .*move the files.* SYNOD_DATA_DIR /s);
  }
});

test("etcd's file refuses a setting of Synod, also with hyphens", () => {
  for (const key of ["open_to_all", "open-to-all", "admin-from"]) {
    assert.match(refusal({ flags: { configFile: temporaryFile("etcd.yml", `${key}: false`) } }), /goes to --config/, key);
  }
});

test("every setting is known by a typo, as a variable and as a key of etcd's file", () => {
  for (const name of [...SETTINGS.map(variableOf), ...IN_EFFECT.map(etcdVariableOf)]) {
    assert.match(refusal({ text: THREE, env: { [misspelt(name)]: "x" } }), /resembles/, name);
  }
  for (const name of IN_EFFECT) {
    assert.match(refusal({ flags: { configFile: temporaryFile("etcd.yml", `${misspelt(name)}: x`) } }), /no such key/, name);
  }
});

test("beside Synod's addresses, every variable of etcd that has an effect is refused", () => {
  for (const name of IN_EFFECT.map(etcdVariableOf)) {
    assert.match(refusal({ text: THREE, env: { [name]: "x" } }), new RegExp(`^${name} .* cannot be combined with my_addr`));
  }
});

test("a variable passes if it is empty, or its value is in effect", () => {
  const starts: readonly Input[] = [
    { flags: { dataDir: "/d" }, env: { ETCD_DATADIR: "/d", SYNOD_DATADIR: "/d", ETCD_ROOT_PASSWD: "" } },
    { text: `${THREE} data_dir:'/d'`, env: { ETCD_DATA_DIR: "/d", ETCD_NAME: "" } },
    { flags: { dataDir: "/d" }, env: { ETCD_ROOT_PASSWD: "p", ETCD_ROOT_PASSWORD: "p" } },
  ];
  for (const start of starts) {
    assert.equal(resolve(start).config.dataDir, "/d");
  }
  assert.match(refusal({ flags: { name: "a" }, env: { ETCD_TRUSTED_CA_FLIE: "ca", ETCD_PEER_TRUSTED_CA_FILE: "ca" } }), /resembles/);
});

const named = (prefix: string, names: string): readonly string[] => names.split(/\s+/).map((name) => prefix + name);

const OF_OTHERS = {
  Bitnami: named(
    "ETCD_",
    `BASE_DIR VOLUME_DIR BIN_DIR CONF_DIR DEFAULT_CONF_DIR TMP_DIR CONF_FILE SNAPSHOTS_DIR SNAPSHOT_HISTORY_LIMIT INIT_SNAPSHOTS_DIR
    NEW_MEMBERS_ENV_FILE DAEMON_USER DAEMON_GROUP CLUSTER_DOMAIN START_FROM_SNAPSHOT DISASTER_RECOVERY ON_K8S INIT_SNAPSHOT_FILENAME
    PREUPGRADE_START_DELAY DISABLE_STORE_MEMBER_ID DISABLE_PRESTOP EXTRA_AUTH_FLAGS ACTIVE_ENDPOINTS`,
  ),
  "images and scripts": named(
    "ETCD_",
    `VERSION VER UNSUPPORTED_ARCH IMAGE IMAGE_TAG IMAGE_URL STATIC_POD_VERSION OPTS ARGS HOME DIR PATH BIN LOG_DIR SSL_DIR CERT_DIR PKI_DIR
    BACKUP_DIR SNAPSHOT_DIR CLUSTER CLUSTER_SIZE CLUSTER_NAME NODES HOSTNAME IP CLIENT_PORT PEER_PORT NAME_1 CREDS CLIENT_DEBUG
    LISTEN_CLIENT_PORT ADVERTISE_CLIENT_HOST INITIAL_CLUSTER_SIZE DISCOVERY_URL DATA_DISK CA_KEY_FILE SERVER_CERT_FILE ROOT_PATH`,
  ),
  "clients of etcd": named(
    "ETCD_",
    `ENDPOINTS ENDPOINT HOST HOSTS PORT URL URLS SERVERS SCHEME PROTOCOL USER USERNAME PASSWORD PASS TOKEN CA CACERT CA_CERT CA_CERT_FILE
    CERT KEY CLIENT_CERT CLIENT_KEY PREFIX NAMESPACE TIMEOUT DIAL_TIMEOUT TTL LOCK_KEY LOCK_REV WATCH_KEY WATCH_VALUE
    CONNECTION_TIMEOUT CLIENT_CERT_PATH CACERT_FILE`,
  ),
  etcdctl: named("ETCDCTL_", "API ENDPOINTS CACERT CERT KEY USER PASSWORD DATA_DIR"),
  "programs beside Synod": named(
    "SYNOD_",
    "VERSION IMAGE HOME DIR HOST PORT URL USER PASSWORD TOKEN CA CACERT TIMEOUT PREFIX ETCD PEER_PORT",
  ),
};

for (const [owner, names] of Object.entries(OF_OTHERS)) {
  test(`the variables of ${owner} change nothing`, () => {
    const env = Object.fromEntries(names.map((name) => [name, "x"]));
    for (const start of STARTS) {
      assert.deepEqual(resolve({ ...start, env }), resolve(start));
    }
  });
}

test("the log names those, but not the variables of Synod's commands, nor those of a Service in Kubernetes", () => {
  const services = ["SYNOD", "ETCD"].flatMap((app) => named(app, "_ _CLIENT_ _PEER_ _PEERS_ _HEADLESS_ _METRICS_ _DISCOVERY_ _PROXY_"));
  const ofServices = services.flatMap((service) => [
    ...named(service, "SERVICE_HOST SERVICE_PORT SERVICE_PORT_CLIENT PORT_2379_TCP_ADDR PORT_2379_TCP_PROTO").map((name) => [name, "x"]),
    ...named(service, "PORT PORT_2379_TCP").map((name) => [name, "tcp://10.96.0.5:2379"]),
  ]);
  const ofCommands = named("SYNOD_", "ENDPOINTS COMMAND_TIMEOUT DIAL_TIMEOUT HISTORY S3_SSE S3_SSE_KMS_KEY_ID").map((name) => [name, "x"]);
  const env = { ...Object.fromEntries([...ofServices, ...ofCommands]), SYNOD_VERSION: "1", ETCD_SNAPSHOT_CUONT: "5" };
  for (const { text, flags = {} } of STARTS) {
    assert.deepEqual(readSources(text, flags, env).notes, [
      "Ignored, because no setting has such a name: SYNOD_VERSION, ETCD_SNAPSHOT_CUONT.",
    ]);
  }
});
