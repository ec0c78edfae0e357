/**
 * A setting that closes a store is obeyed, or the start is refused. One table takes each such setting through every source: empty,
 * contradicted and late. The refusals of the table come from the function that a start calls; the other cases run real servers.
 */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { type TestContext, test } from "node:test";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { KV } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { sized } from "../../../src/base/testing/run-settings.ts";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { secretOf } from "../../../src/grpc/tls/secret.ts";
import { CLOSING_SETTINGS } from "../../../src/main/settings/closing.ts";
import { type Input, refusal, resolve, temporaryFile } from "../../../src/main/settings/sources/testing/resolve.ts";
import { camelCase } from "../../../src/terminal/flags.ts";
import { file } from "../../client/etcd/restrictions/callers.ts";
import { Host } from "../../support/host.ts";
import { askHttp } from "../../support/http-ask.ts";
import { pemPath } from "../../support/measured.ts";
import { freePorts, SECRET, SYNOD } from "../../support/processes.ts";
import { bytes } from "./people.ts";
import { Visitor } from "./visitor.ts";

type Values = Readonly<Record<string, string>>;
type Row = {
  readonly value: string;
  /** The settings that it needs. */
  readonly beside?: Values;
  /** The value by which a stronger source would take it back. */
  readonly opposite?: string;
  /** etcd's flag, a value that closes, and one that does not. */
  readonly etcd?: readonly [flag: string, closing: string, opening: string];
  /** How a put without any proof is then refused by JSON. Without this, the server's status must name the setting. */
  readonly refuses?: RegExp;
};

const TLS = { cert: pemPath("server"), key: pemPath("server-key") };
const MUTUAL = { ...TLS, client_ca: pemPath("ca") };
const PEERS = { peer_cert: pemPath("server"), peer_key: pemPath("server-key"), peer_ca: pemPath("ca") };
const SUITE = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
const BY_SECRET = { kind: "secret", secrets: [secretOf(Buffer.from(SECRET, "hex"))] } as const;
const BY_TLS = /by TLS only/;
const CRL = file("doe.crl");

const TABLE: Readonly<Record<string, Row>> = {
  root_password_file: { value: temporaryFile("password", "sesame"), refuses: /has a root password, serves only holders/ },
  open_to_all: { value: "false" },
  admin_from: { value: "certificate" },
  client_listen: { value: `unix://${temporaryFolder()}/socket`, refuses: /ECONNREFUSED/ },
  paxos_listen: { value: `127.0.0.1:${(await freePorts(1))[0]}` },
  gateway: { value: "false", opposite: "true", etcd: ["enable-grpc-gateway", "false", "true"], refuses: /turned off/ },
  strict_hosts: { value: "true", opposite: "false", etcd: ["host-whitelist", "db.test", "*"], refuses: /allowed_hosts/ },
  plain_text: { value: "false", refuses: BY_TLS },
  self_signed: { value: "true", opposite: "false", refuses: BY_TLS },
  cert: { value: TLS.cert, beside: TLS, refuses: BY_TLS },
  key: { value: TLS.key, beside: TLS, refuses: BY_TLS },
  client_ca: { value: MUTUAL.client_ca, beside: TLS, etcd: ["trusted-ca-file", "ca", ""] },
  cert_users: { value: "false", beside: MUTUAL, etcd: ["client-cert-auth", "true", "false"] },
  client_crl: { value: CRL, beside: MUTUAL, etcd: ["client-crl-file", "crl", ""] },
  client_names: { value: "api", beside: MUTUAL, etcd: ["client-cert-allowed-cn", "api", ""] },
  client_cert_hosts: { value: "api", beside: MUTUAL, etcd: ["client-cert-allowed-hostname", "api", ""] },
  gateway_cert: { value: pemPath("client"), beside: MUTUAL },
  tls_min_version: { value: "TLS1.3", opposite: "TLS1.2", etcd: ["tls-min-version", "TLS1.3", "TLS1.2"] },
  cipher_suites: { value: SUITE, beside: TLS, etcd: ["cipher-suites", SUITE, ""] },
  peer_cert: { value: PEERS.peer_cert, beside: PEERS, etcd: ["peer-cert-file", "cert", ""] },
  peer_key: { value: PEERS.peer_key, beside: PEERS, etcd: ["peer-key-file", "key", ""] },
  peer_ca: { value: PEERS.peer_ca, beside: PEERS, etcd: ["peer-trusted-ca-file", "ca", ""] },
  peer_crl: { value: CRL, beside: PEERS, etcd: ["peer-crl-file", "crl", ""] },
  peer_names: { value: "db", beside: PEERS, etcd: ["peer-cert-allowed-cn", "db", ""] },
  peer_cert_hosts: { value: "localhost", beside: PEERS, etcd: ["peer-cert-allowed-hostname", "db", ""] },
};

const dashed = (name: string): string => name.replaceAll("_", "-");
const upper = (name: string): string => name.replaceAll("-", "_").toUpperCase();
type Source = (name: string, value: string) => Input;

/** The strongest first. */
const SOURCES: Readonly<Record<string, Source>> = {
  flag: (name, value) => ({ flags: { [camelCase(dashed(name))]: value } }),
  argument: (name, value) => ({ text: `${name}:'${value}'` }),
  variable: (name, value) => ({ env: { [`SYNOD_${upper(name)}`]: value } }),
  file: (name, value) => ({ env: { SYNOD_CONFIG: temporaryFile("synod.conf", `${name}:'${value}'`) } }),
};
const ETCD_SOURCES: Readonly<Record<string, Source>> = {
  flag: (name, value) => ({ flags: { [camelCase(name)]: value } }),
  variable: (name, value) => ({ env: { [`ETCD_${upper(name)}`]: value } }),
  file: (name, value) => ({ env: { ETCD_CONFIG_FILE: temporaryFile("etcd.yaml", `${name}: '${value}'`) } }),
};
const OWN = { flags: { myAddr: "127.0.0.1:8000", myPaxos: "127.0.0.1:9000", replica: "127.0.0.1:9000" } };
const OF_ETCD = { env: { ETCD_NAME: "one" } };

function together(...inputs: readonly Input[]): Input {
  const [flags, env] = [Object.assign({}, ...inputs.map((one) => one.flags)), Object.assign({}, ...inputs.map((one) => one.env))];
  return { text: inputs.map(({ text }) => text ?? "").join(" "), flags, env };
}

/** Each source with each weaker one. */
function pairsOf(sources: Readonly<Record<string, Source>>): ReadonlyArray<readonly [Source, Source]> {
  return Object.values(sources).flatMap((stronger, at, all) => all.slice(at + 1).map((weaker) => [stronger, weaker] as const));
}

function besideOf(name: string, { beside = {} }: Row): Input {
  return together(
    ...Object.entries(beside).map(([other, value]) => (other === name ? {} : { flags: { [camelCase(dashed(other))]: value } })),
  );
}

/** A machine with one server's addresses, in Synod's flags and in etcd's. */
async function machine(t: TestContext) {
  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const env = { PATH: `${dirname(SYNOD)}:${process.env["PATH"]}`, SYNOD_BCRYPT_COST: "4", ETCDCTL_ENDPOINTS: client };
  const host = new Host({ folder: temporaryFolder(), env });
  t.after(() => host.stop("SIGKILL"));
  writeFileSync(host.path("secret"), SECRET, { mode: 0o600 });
  const addressed = `synod server --data-dir data --my-addr ${client} --my-paxos ${peer}`;
  const asEtcd = `synod server --data-dir data --listen-client-urls http://${client} --listen-peer-urls http://${peer}`;
  const refused = async (line: string): Promise<string> => {
    const { status, output } = await host.attempt(`exec ${line}`);
    equal(status, 128, output);
    return output;
  };
  return { host, client, peer, addressed, own: `${addressed} --replica ${peer}`, asEtcd, refused };
}

test("the table has every closing setting", () => {
  deepEqual(Object.keys(TABLE).sort(), [...CLOSING_SETTINGS, "root_password_file"].sort());
});

test("empty, each is refused in every source, while etcd's own empty values are unset", () => {
  for (const [name, row] of Object.entries(TABLE)) {
    for (const [kind, source] of Object.entries(SOURCES)) {
      for (const addresses of [OWN, OF_ETCD]) {
        const input = together(addresses, besideOf(name, row), source(name, ""));
        if (name === "root_password_file" && kind === "variable") {
          equal(resolve(input).config.emptyRootPassword, "SYNOD_ROOT_PASSWORD_FILE"); // the data directory decides
        } else if (kind !== "flag" || row.etcd?.[0] !== dashed(name)) {
          match(refusal(input), new RegExp(name.replaceAll("_", "."), "i"), `${name} as ${kind}`);
        }
      }
    }
    for (const source of row.etcd === undefined || row.etcd[2] !== "" ? [] : Object.values(ETCD_SOURCES)) {
      deepEqual(resolve(together(OF_ETCD, source(row.etcd?.[0] ?? "", ""))).shown, resolve(OF_ETCD).shown, name);
    }
  }
});

test("an empty name for the file of settings is refused, because that file may close the store", () => {
  match(refusal(together(OF_ETCD, { env: { SYNOD_CONFIG: "" } })), /SYNOD_CONFIG is empty/);
  match(refusal(together(OF_ETCD, { flags: { config: "" } })), /--config is empty/);
});

test("etcd's file with only local URLs is not opened to other machines by a flag or variable", () => {
  const fileWith = (urls: string, more = ""): Input => ({
    env: { ETCD_CONFIG_FILE: temporaryFile("etcd.yaml", `listen-client-urls: '${urls}'\n${more}`) },
  });
  const local = fileWith("http://localhost:2379,unix://socket");
  const variable = (urls: string): Input => ({ env: { ETCD_LISTEN_CLIENT_URLS: urls } });
  const wide = variable("http://0.0.0.0:2379");
  for (const wider of [wide, { flags: { listenClientUrls: "http://db1:2379" } }, { flags: { listenClientHttpUrls: "http://[::]:2381" } }]) {
    match(refusal(together(local, wider)), /would override .*etcd.yaml 1: listen-client-urls/);
  }
  const mutual = `client-transport-security: { cert-file: c, key-file: k, trusted-ca-file: ca }`;
  for (const innocent of [
    together(local, variable("http://127.0.0.1:22379")),
    together(local, wide, { env: { SYNOD_OPEN_TO_ALL: "true" } }),
    together(fileWith("http://10.0.0.1:2379"), wide),
    together(fileWith(""), wide),
    together(fileWith("https://localhost:2379", mutual), variable("https://0.0.0.0:2379")),
    together(variable("http://localhost:2379"), { flags: { listenClientUrls: "http://0.0.0.0:2379" } }),
  ]) {
    resolve(innocent);
  }
});

test("contradicted by a stronger source, each is obeyed or refused", () => {
  for (const [name, row] of Object.entries(TABLE)) {
    const { value, opposite = "", etcd } = row;
    for (const [stronger, weaker] of pairsOf(SOURCES)) {
      const input = together(OWN, besideOf(name, row), weaker(name, value), stronger(name, opposite));
      if (name === "root_password_file" && stronger === SOURCES["variable"]) {
        equal(resolve(input).config.rootPasswordFile, value);
      } else if (name === "cipher_suites" && stronger === SOURCES["flag"]) {
        deepEqual(resolve(input).config.cipherSuites, [value]);
      } else {
        match(refusal(input), opposite === "" ? /empty|''/ : /would override/, name);
      }
    }
    if (etcd === undefined) {
      continue;
    }
    const [flag, closing, opening] = etcd;
    // An empty variable of etcd's is unset, so it overrides nothing.
    for (const [stronger, weaker] of pairsOf(ETCD_SOURCES).filter(([one]) => opening !== "" || one === ETCD_SOURCES["flag"])) {
      match(refusal(together(weaker(flag, closing), stronger(flag, opening))), /would override/, flag);
    }
    if (opposite !== "") {
      match(refusal(together({ env: { [`ETCD_${upper(flag)}`]: closing } }, { text: `${name}:'${opposite}'` })), /would override/, flag);
    }
  }
});

test("a check of certificates without client_ca is refused, unless it is etcd's flag beside http URLs", () => {
  for (const name of ["client_crl", "client_names", "client_cert_hosts"]) {
    for (const source of Object.values(SOURCES)) {
      match(refusal(together(OWN, source(name, "api"))), /no effect without client_ca/);
    }
    const flags = { [camelCase(TABLE[name]?.etcd?.[0] ?? "")]: "api", certFile: "cert", keyFile: "key" };
    match(refusal({ flags: { ...flags, listenClientUrls: "https://127.0.0.1:2379" } }), /no effect without --trusted-ca-file/);
    equal(resolve({ flags: { ...flags, listenClientUrls: "http://127.0.0.1:2379" } }).config.clientCertificate, null);
  }
});

test("late, each is obeyed by a server that has data", async (t) => {
  const { host, client, peer, own } = await machine(t);
  await host.serve(own);
  await host.run("synod put city Paris");
  await host.stop();
  const sources = Object.values(SOURCES);
  const { gateway_cert: _, ...told } = TABLE; // the status does not name it, and it acts only at a plain http_listen
  const cases = Object.entries(told).flatMap((entry, at) =>
    sized({ short: sources.slice(at % sources.length).slice(0, 1), full: sources }).map((source) => [...entry, source] as const),
  );
  for (const [name, row, source] of cases) {
    const { text, flags = {}, env = {} } = together(besideOf(name, row), source(name, row.value));
    const words = Object.entries(flags).map(([flag, value]) => `--${flag.replace(/[A-Z]/g, "-$&").toLowerCase()}=${value}`);
    const variables = Object.entries(env).map((pair) => pair.join("="));
    await host.serve(`env ${variables.join(" ")} ${own} ${words.join(" ")} "${text}"`);
    if (row.refuses !== undefined || name === "paxos_listen") {
      const answer = await askHttp(name === "paxos_listen" ? peer : client, "/v3/kv/put", '{"key":"YQ=="}').then(
        ({ text }) => text,
        String,
      );
      match(answer, row.refuses ?? /ECONNREFUSED/, name);
    } else {
      const operator = new Visitor(client, row.beside === undefined ? {} : { security: BY_SECRET });
      ok(name in (await operator.call(Admin.method.status, {})).access, name);
      operator.close();
    }
    await host.stop("SIGKILL");
  }
});

test("an empty root password stops only a server without data, unless ALLOW_NONE_AUTHENTICATION is yes", async (t) => {
  const { host, own, asEtcd, refused } = await machine(t);
  for (const [name, line] of [
    ["ETCD_ROOT_PASSWORD", asEtcd],
    ["ETCD_ROOT_PASSWORD_FILE", asEtcd],
    ["SYNOD_ROOT_PASSWORD", own],
    ["SYNOD_ROOT_PASSWORD", `SYNOD_OPEN_TO_ALL=true ${own}`], // as in the compose file
  ]) {
    match(await refused(`env ALLOW_NONE_AUTHENTICATION=no ${name}= ${line}`), new RegExp(`${name} is empty.*remove it`, "s"));
  }
  rmSync(host.path("data"), { recursive: true });
  match(await refused(`env SYNOD_ROOT_PASSWORD= ${own.replace("server", "config show")}`), /SYNOD_ROOT_PASSWORD is empty/);
  // The second start has the data of the first.
  for (const beside of ["ALLOW_NONE_AUTHENTICATION=yes", ""]) {
    await host.serve(`env ETCD_ROOT_PASSWORD= ETCD_DATA_DIR=data ${beside} ${asEtcd.replace("--data-dir data", "")}`);
    await host.run("synod put city Paris");
    await host.stop();
  }
});

test("a late root password admits only the secret, also beside open_to_all, until users are on", async (t) => {
  const { host, client, asEtcd } = await machine(t);
  for (const variables of ["", "ETCD_ROOT_PASSWORD=late SYNOD_OPEN_TO_ALL=true SYNOD_OPEN_DESPITE_PASSWORD=true"]) {
    await host.serve(`env ${variables} ${asEtcd}`);
    await host.run("synod put city Paris");
    await host.stop();
  }
  await host.serve(`env ETCD_ROOT_PASSWORD=late ${asEtcd}`);
  match((await host.attempt("synod put city Rome")).stderr, /has a root password/);
  await host.stop();
  await host.serve(`env ETCD_ROOT_PASSWORD=late SYNOD_OPEN_TO_ALL=true ${asEtcd}`);
  const stranger = new Visitor(client);
  t.after(() => stranger.close());
  const read = async (): Promise<string> => (await stranger.grpc(KV.method.range, { key: bytes("city") })).text;
  match(await read(), /has a root password.*--secret-file.*--open-to-all true.*--open-despite-password true/);
  match((await host.attempt("synod user add root:mine")).stderr, /has a root password/);
  await host.run("synod user add root:late --secret-file secret; synod auth enable --secret-file secret");
  equal(await host.run("synod get city --print-value-only --user root:late"), "Paris\n");
  await host.run("synod auth disable --user root:late");
  match(await read(), /has a root password/);
});

test("variables with http URLs do not override a file that demands certificates, unless plain_text is true", async (t) => {
  const { host, client, peer, refused } = await machine(t);
  const security = `{ cert-file: ${TLS.cert}, key-file: ${TLS.key}, trusted-ca-file: ${MUTUAL.client_ca}, client-cert-auth: true }`;
  const urls = `ETCD_LISTEN_CLIENT_URLS=http://${client} ETCD_ADVERTISE_CLIENT_URLS=http://${client}`;
  const line = `env ${urls} synod server --config-file etcd.yaml --listen-peer-urls http://${peer}`;
  for (const listed of ["", `listen-client-urls: https://${client}`]) {
    writeFileSync(host.path("etcd.yaml"), `client-transport-security: ${security}\n${listed}`);
    match(await refused(line), /ETCD_LISTEN_CLIENT_URLS would override etcd.yaml.*--plain-text true/s);
  }
  await host.serve(`${line} --plain-text true`);
  await host.run("synod put city Paris");
  await host.stop();
  writeFileSync(host.path("etcd.yaml"), readFileSync(host.path("etcd.yaml"), "utf8").replace("https:", "http:"));
  await host.serve(line);
});

test("a new server that checks its clients less than the members does not join, unless plain_text is true", async (t) => {
  const [member, newcomer] = [await machine(t), await machine(t)];
  const mutual = `--cert ${TLS.cert} --key ${TLS.key} --client-ca ${MUTUAL.client_ca}`;
  await member.host.serve(`${member.own} ${mutual} --client-names api`);
  await member.host.run("synod put city Paris --secret-file secret");
  const joining = `${newcomer.addressed} --join ${member.peer}`;
  const initial = `--name b --initial-cluster a=http://${member.peer},b=http://${newcomer.peer} --initial-cluster-state existing`;
  match(await newcomer.refused(joining), /does not join.* by client_ca, client_names,.*plain_text/);
  match(await newcomer.refused(`${newcomer.asEtcd} ${initial}`), /does not join.* by client_ca/);
  match(await newcomer.refused(`${joining} ${mutual}`), /does not join.* by client_names,/);
  ok(!(await member.host.run("synod member list --secret-file secret")).includes(newcomer.peer));

  await newcomer.host.serve(`${joining} --plain-text true`);
  await newcomer.host.repeat("synod get city", /Paris/);
  await newcomer.host.stop();
  await newcomer.host.serve(joining); // a member may differ, as while a cluster changes its settings
  await newcomer.host.repeat("synod get city", /Paris/);
});
