// Only in a full run.
/**
 * One member moves both ways, in each layout of its settings: flags, variables, a file, and their mixes. A move is either refused by the
 * names of its differences, or the same callers are admitted and refused after it as before. SYNOD_ETCD chooses the release of etcd.
 */
import "@abraham/reflection";
import assert from "node:assert/strict";
import { createPrivateKey, webcrypto } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as x509 from "@peculiar/x509";
import { temporaryFolder } from "../../../src/base/testing/temporary-folder.ts";
import { Caller } from "../../../src/client/calls/caller.ts";
import { KV } from "../../../src/client/wire/etcd.ts";
import { etcdWithAllChecks, isRecent } from "../../support/etcd.ts";
import { freePorts, runProgram, SYNOD } from "../../support/processes.ts";
import type { Kind } from "../../support/stores.ts";
import { until } from "../../support/wait.ts";
import { commandOf, type Machine, Site, skip, untyped } from "./site.ts";

const certs = temporaryFolder();
const file = (name: string): string => join(certs, name);
const text = (name: string): string => readFileSync(file(name), "utf8");
await runProgram(SYNOD, ["certs", "--dir", certs, "--server", "127.0.0.1", "--user", "good", "--user", "revoked"]);
await revoke("user-revoked.crt");

async function revoke(name: string): Promise<void> {
  const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
  const key = createPrivateKey(text("client-ca.key")).export({ type: "pkcs8", format: "der" });
  const list = await x509.X509CrlGenerator.create({
    issuer: new x509.X509Certificate(text("client-ca.crt")).subjectName,
    signingKey: await webcrypto.subtle.importKey("pkcs8", key, algorithm, false, ["sign"]),
    signingAlgorithm: algorithm,
    nextUpdate: new Date(Date.now() + 86_400_000),
    entries: [{ serialNumber: new x509.X509Certificate(text(name)).serialNumber }],
  });
  writeFileSync(file("crl"), Buffer.from(list.rawData));
  writeFileSync(file("crl.pem"), x509.PemConverter.encode(list.rawData, "X509 CRL"));
}

const pairOf = (user: string) => ({ ca: text("ca.crt"), cert: text(`user-${user}.crt`), key: text(`user-${user}.key`) });
const CALLERS = { plain: undefined, anonymous: { ca: text("ca.crt") }, good: pairOf("good"), revoked: pairOf("revoked") };

/** The callers that can read the key `a`. */
async function admittedBy({ endpoint }: Machine): Promise<string> {
  const answers = Object.entries(CALLERS).map(async ([name, tls]) => {
    await using caller = new Caller([endpoint], { tls, failsFast: true, waitForStartMs: 0, timeoutMs: 30_000 });
    return await caller.read(KV.range, { key: Buffer.from("a") }).then(
      ({ count }) => (count === 1 ? [name] : [`${name} (no data)`]),
      () => [],
    );
  });
  return (await Promise.all(answers)).flat().join(" ");
}

type Settings = Readonly<Record<string, string>>;
/** The settings of one member, by the names of etcd's flags. */
type Parts = Readonly<Record<"plain" | "tls" | "http", Settings>>;
type Layout = { readonly flags?: Settings; readonly variables?: Settings; readonly file?: Settings; readonly own?: Settings };

const KEYS = { "cert-file": file("server-127.0.0.1.crt"), "key-file": file("server-127.0.0.1.key") };
const CA = { "trusted-ca-file": file("client-ca.crt"), "client-cert-auth": "true" };
const CRL = { "client-crl-file": file("crl") };
const NAMES = { "allowed-cn": "[good]" };
const IN_SECTION = { ...KEYS, ...CA, ...NAMES };

function partsOf({ env, endpoint }: Machine): Parts {
  const plain = Object.fromEntries([...(env["FLAGS"] ?? "").matchAll(/--([\w-]+)[ =](\S+)/g)].map(([, name, value]) => [name, value]));
  const urls = (scheme: string) => ({
    "listen-client-urls": `${scheme}://${endpoint}`,
    "advertise-client-urls": `${scheme}://${endpoint}`,
  });
  return { plain, http: urls("http"), tls: { ...plain, ...urls("https"), ...KEYS } };
}

/** Gives the words that start a store. The variables are the service's alone: the operator's shell does not have them. */
function install(machine: Machine, { flags = {}, variables = {}, file: inFile, own = {} }: Layout): (kind: Kind) => string {
  const section = Object.entries(inFile ?? {}).filter(([name]) => name in IN_SECTION);
  const outside = Object.entries(inFile ?? {}).filter(([name]) => !(name in IN_SECTION));
  const lines = [...outside, ["client-transport-security", `{ ${section.map((pair) => pair.join(": ")).join(", ")} }`]];
  writeFileSync(join(machine.folder, "etcd.yaml"), lines.map((pair) => `${pair.join(": ")}\n`).join(""));
  const words = Object.entries({ ...flags, ...(inFile && { "config-file": "etcd.yaml" }) }).map(([name, value]) => `--${name}=${value}`);
  machine.env["FLAGS"] = words.join(" ");
  const assigned = Object.entries(variables).map(([name, value]) => [`ETCD_${name.toUpperCase().replaceAll("-", "_")}`, value]);
  const prefix = [...assigned, ...Object.entries(own)].map((pair) => pair.join("=")).join(" ");
  return (kind) => `env ${prefix} ${kind === "etcd" ? "etcd" : "synod server"} $FLAGS`;
}

async function serve(machine: Machine, command: string, admitted: string): Promise<void> {
  const hasTls = !admitted.includes("plain");
  const tls = { ETCDCTL_CACERT: file("ca.crt"), ETCDCTL_CERT: file("user-good.crt"), ETCDCTL_KEY: file("user-good.key") };
  for (const name of Object.keys(tls)) {
    delete machine.env[name];
  }
  Object.assign(machine.env, hasTls ? tls : {});
  machine.server = machine.start(command);
  await until("the server", () => machine.run("etcdctl get a"));
}

const ANY_TLS = "anonymous good revoked";
const TO_PLAIN = "plain-text tls-addresses advertised-url certificate client-ca cert-users";

/** For each way: the callers that the old store admits, and the differences that stop the move. */
type Way = readonly [admitted: string, differences?: string];
const LAYOUTS: Readonly<Record<string, readonly [(parts: Parts) => Layout, toSynod: Way, toEtcd?: Way]>> = {
  "flags with plain text": [({ plain }) => ({ flags: plain }), ["plain"]],
  "flags with mutual TLS and a CRL": [({ tls }) => ({ flags: { ...tls, ...CA, ...CRL } }), ["good"]],
  "variables with mutual TLS and a CRL": [({ tls }) => ({ variables: { ...tls, ...CA, ...CRL } }), ["good"]],
  "a file with mutual TLS": [({ tls }) => ({ file: { ...tls, ...CA } }), ["good revoked"]],
  "a file with allowed-cn": [({ tls }) => ({ file: { ...tls, ...CA, ...NAMES } }), ["good"]],
  "a list of hosts": [({ plain }) => ({ flags: { ...plain, "host-whitelist": "db.test" } }), ["plain"]],
  "flags with TLS, and the CA and the CRL in variables": [({ tls }) => ({ flags: tls, variables: { ...CA, ...CRL } }), ["good"]],
  "a file with TLS, and a unit's own data directory": [({ tls }) => ({ file: tls, variables: { "data-dir": "unused" } }), [ANY_TLS]],
  "a file with mutual TLS, and a unit's http URLs beside plain_text": [
    ({ tls, http }) => ({ file: { ...tls, ...CA }, variables: { "data-dir": "data", ...http }, own: { SYNOD_PLAIN_TEXT: "true" } }),
    ["good revoked", TO_PLAIN],
    ["plain", TO_PLAIN],
  ],
  "a file with TLS, and the CA in flags": [
    ({ tls }) => ({ file: tls, flags: CA }),
    [ANY_TLS, "client-ca cert-users"],
    ["good revoked", "client-ca cert-users"],
  ],
  "a file with a CRL, for which etcd has no key": [
    ({ tls }) => ({ file: { ...tls, ...CA, ...CRL } }),
    ["good revoked", "client-crl"],
    ["good", "client-crl"],
  ],
  "flags with mutual TLS, and Synod's variable for the CRL": [
    ({ tls }) => ({ flags: { ...tls, ...CA }, own: { SYNOD_CLIENT_CRL: file("crl") } }),
    ["good revoked", "client-crl"],
    ["good", "client-crl"],
  ],
};

/** Runs the steps after `check`, and starts the new store by `command`. */
async function finish(machine: Machine, to: Kind, command: string, admitted: string): Promise<void> {
  await machine.run(untyped("copy", to));
  await machine.server?.status("SIGKILL");
  await machine.run(untyped("switch", to));
  await serve(machine, command, admitted);
  await machine.run(untyped("verify", to));
  assert.equal(await admittedBy(machine), admitted);
}

for (const [title, [layoutOf, toSynod, toEtcd = toSynod]] of Object.entries(LAYOUTS)) {
  test(`a move keeps its callers, or names what differs, with ${title}`, { skip }, async () => {
    await using site = await Site.create({ size: 1 });
    const one = site.at(0);
    const commandFor = install(one, layoutOf(partsOf(one)));
    await serve(one, commandFor("etcd"), toSynod[0]);
    await one.run("etcdctl put a 1");
    for (const [to, [before, differences], [after]] of [
      ["Synod", toSynod, toEtcd],
      ["etcd", toEtcd, toSynod],
    ] as const) {
      assert.equal(await admittedBy(one), before);
      assert.equal(differences === undefined, before === after, "only a refused move may change the callers");
      const flags = differences?.replace(/\S+/g, "--accept $&") ?? "";
      if (differences !== undefined) {
        for (const command of [untyped("check", to), commandOf("check", to)]) {
          await one.refuses(command, new RegExp(`to go on regardless: ${flags}\n`), {}, 1);
        }
      }
      await one.run(untyped("check", to, flags));
      await finish(one, to, commandFor(to), after);
    }
  });
}

test("a variable that is removed for check lets the move pass, and verify finds it if the service has kept it", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const { tls, http } = partsOf(one);
  const withUnit = install(one, {
    file: { ...tls, ...CA },
    variables: http,
    own: { ETCD_BACKUP_KEY: "hidden", ETCD_ROOT_PASSWORD: "hidden", SYNOD_OPEN_TO_ALL: "true", SYNOD_OPEN_DESPITE_PASSWORD: "true" },
  });
  await serve(one, withUnit("etcd"), "good revoked");
  await one.run("etcdctl put a 1");
  const said = await one.run(untyped("check"), {
    ETCD_LISTEN_CLIENT_URLS: "",
    ETCD_ADVERTISE_CLIENT_URLS: "",
    SYNOD_SECRET: "hidden".repeat(9),
  });
  assert.match(said, /give its service what this command was given: .*ETCD_LISTEN_CLIENT_URLS, ETCD_ADVERTISE_CLIENT_URLS/);
  await one.run(`${untyped("copy")}; ! grep -r hidden data/member.migrate`);
  await one.server?.status("SIGKILL");
  await one.run("cp etcd.yaml checked.yaml; echo 'max-txn-ops: 5' >> etcd.yaml");
  await one.refuses(untyped("switch"), /- txn-ops: .* 128 before, 5 after/, {}, 1);
  await one.run(`mv checked.yaml etcd.yaml; ${untyped("switch")}`);
  await one.refuses(withUnit("Synod"), /ETCD_LISTEN_CLIENT_URLS would override/, {}, 128);
  await serve(one, `${withUnit("Synod")} --plain-text true`, "plain");
  await one.refuses(untyped("verify"), /- plain-text: addresses without TLS: none before/, {}, 1);
  await one.server?.status("SIGKILL");
  await serve(one, "synod server $FLAGS", "good revoked");
  const id = BigInt(/"ClusterID" : (\d+)/.exec(await one.run("etcdctl endpoint status -w fields"))?.[1] ?? 0);
  assert.match(await one.run(untyped("verify")), new RegExp(`--new-cluster ${id.toString(16).padStart(16, "0")} `));
});

test("the way back refuses a data directory that only Synod reads, until etcd's variable names it", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const variables = { ...partsOf(one).plain, "data-dir": "default" };
  await serve(one, install(one, { variables, own: { SYNOD_DATA_DIR: "data" } })("Synod"), "plain");
  await one.run("etcdctl put a 1");
  await one.refuses(untyped("check", "etcd"), /- data-dir: the data directory: \S+\/data before, \S+\/default after/, {}, 1);
  await one.run(untyped("check", "etcd"), { ETCD_DATA_DIR: "data" });
  await finish(one, "etcd", install(one, { variables: { ...variables, "data-dir": "data" } })("etcd"), "plain");
});

test("a script may give as flags what the service has in variables", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const FLAGS = one.env["FLAGS"] ?? "";
  const commandFor = install(one, { variables: partsOf(one).plain });
  await serve(one, commandFor("Synod"), "plain");
  await one.run(`etcdctl put a 1; ${commandOf("check", "etcd")}; ${commandOf("copy", "etcd")}`, { FLAGS });
  await finish(one, "etcd", commandFor("etcd"), "plain");
});

test("verify compares a service that starts only after it", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  await site.start("etcd");
  await site.prepare("Synod");
  await site.stop();
  await one.run(untyped("switch"));
  const waits = "until ls data/member.migrate | grep -q lock; do sleep 0.1; done";
  one.server = one.start(`sh -c '${waits}; exec synod server $FLAGS --max-txn-ops 5'`);
  await one.refuses(untyped("verify"), /- txn-ops: .* 128 before, 5 after/, {}, 1);
});

/** The command sees no other process, as in a container of its own. */
const HIDDEN = "unshare --pid --fork --mount-proc";
const lacksNamespaces = (await runProgram("sh", ["-c", `${HIDDEN} true`])).status !== 0 && "needs the right to make namespaces";

test("typed flags are checked against a server whose process is hidden", { skip: skip || lacksNamespaces }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const { tls } = partsOf(one);
  await serve(one, install(one, { flags: { ...tls, ...CA } })("etcd"), "good revoked");
  await one.run("etcdctl put a 1");
  for (const to of ["Synod", "etcd"] as const) {
    await one.refuses(`${HIDDEN} ${untyped("check", to)}`, /the member's flags are missing/, {}, 128);
    install(one, { flags: tls });
    await one.refuses(
      `${HIDDEN} ${commandOf("check", to)}`,
      /- running-server: .* takes TLS, but the server takes a client certificate/,
      {},
      1,
    );
    const commandFor = install(one, { flags: { ...tls, ...CA } });
    await one.run(`${HIDDEN} ${commandOf("check", to)}; ${HIDDEN} ${commandOf("copy", to)}`);
    await one.server?.status("SIGKILL");
    await one.run(`${HIDDEN} ${commandOf("switch", to)}`);
    await serve(one, `${commandFor(to)} --trusted-ca-file= --client-cert-auth=false`, ANY_TLS);
    await one.refuses(`${HIDDEN} ${commandOf("verify", to)}`, /takes a client certificate, but the server takes TLS/, {}, 1);
    await one.server?.status("SIGKILL");
    await serve(one, commandFor(to), "good revoked");
    await one.run(`${HIDDEN} ${commandOf("verify", to)}`);
  }
});

test("a server with other paths in its container moves by the typed flags", { skip: skip || lacksNamespaces }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  await one.run("mkdir data inside");
  const contained = (program: string) => `unshare --mount sh -c 'mount --bind data inside; exec ${program} $FLAGS --data-dir inside'`;
  await serve(one, contained("etcd"), "plain");
  await one.run("etcdctl put a 1");
  await one.refuses(untyped("check"), /inside is another path there than here.*flags are missing/s, {}, 128);
  await one.run(commandOf("check"));
  await finish(one, "Synod", contained("synod server"), "plain");
});

test("a Synod with its own settings goes back to an etcd with the flags that are given", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const peer = partsOf(one).plain["listen-peer-urls"]?.replace("http://", "");
  const own = `my_addr:'${one.endpoint}' my_paxos:'${peer}' replica:'${peer}' data_dir:'data'`;
  await serve(one, `synod server "${own}"`, "plain");
  await one.run("etcdctl put a 1");
  await one.refuses(commandOf("check", "etcd"), /go on regardless: --accept admin-from --accept retention\n/, {}, 1);
  await one.run(`${untyped("check", "etcd", "--accept admin-from,retention")} -- $FLAGS`);
  await finish(one, "etcd", "etcd $FLAGS", "plain");
  await one.run(`${untyped("check")}; ${untyped("copy")}`);
  await one.server?.status("SIGKILL");
  await one.run(untyped("switch"));
  await serve(one, "synod server \"log_level:'warn'\" $FLAGS", "plain");
  await one.refuses(untyped("check", "etcd"), /would not start with Synod's settings as an argument/, {}, 1);
});

test("etcd's separate addresses for gRPC and HTTP, and its socket, are found as its flags name them", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const more = { "listen-client-urls": `http://${one.endpoint},unix://grpc:0`, "listen-client-http-urls": "unix://http:0" };
  const commandFor = install(one, { flags: { ...partsOf(one).plain, ...more } });
  await serve(one, commandFor("etcd"), "plain");
  await one.run(`etcdctl put a 1; ${untyped("check")}`);
  await finish(one, "Synod", commandFor("Synod"), "plain");
});

test("check and verify ask a plain address for health checks for a key", { skip: skip || lacksNamespaces }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const [port] = await freePorts(1);
  const gateway = { "client-cert-file": file("user-good.crt"), "client-key-file": file("user-good.key") };
  const open = install(one, { flags: { ...partsOf(one).tls, ...CA, ...gateway, "listen-client-http-urls": `http://127.0.0.1:${port}` } });
  const closed = (command: string): string => `${command} --enable-grpc-gateway=false`;
  await serve(one, closed(open("etcd")), "good revoked");
  for (const to of ["Synod", "etcd"] as const) {
    const step = (name: string): string => `${HIDDEN} ${closed(commandOf(name, to))}`;
    await one.refuses(commandOf("check", to), /- json-addresses: /);
    await one.refuses(`${HIDDEN} ${commandOf("check", to)}`, /serves keys to strangers by JSON, but the server does not/);
    await one.run(`${step("check")}; ${step("copy")}`);
    await one.server?.status("SIGKILL");
    await one.run(step("switch"));
    await serve(one, open(to), "good revoked");
    await one.refuses(step("verify"), /serves no keys by JSON, but the server takes a stranger's call/);
    await one.server?.status("SIGKILL");
    await serve(one, closed(open(to)), "good revoked");
    await one.run(step("verify"));
  }
});

test("the way back starts etcd, and names each setting with which it does not serve", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const flags: Settings = { ...partsOf(one).tls, ...CA };
  await serve(one, install(one, { flags })("Synod"), "good revoked");
  const secure = Object.fromEntries(Object.entries(flags).map(([name, value]) => [name, value.replace("http:", "https:")]));
  const peers = {
    ...secure,
    "peer-cert-file": file("user-good.crt"),
    "peer-key-file": file("user-good.key"),
    "peer-trusted-ca-file": file("client-ca.crt"),
  };
  const ofRecent: ReadonlyArray<readonly [Layout, string, Settings?]> = [
    [{ flags: { ...flags, "client-crl-file": file("crl.pem") } }, "--client-crl-file: .* DER"],
    [{ flags: { ...peers, "peer-crl-file": file("crl.pem") } }, "--peer-crl-file: .* DER"],
    [{ flags: { ...flags, "feature-gates": "LeaseCheckpointPersist=true" } }, "--feature-gates"],
    [{ file: { ...flags, "watch-progress-notify-interval": "5s" } }, "watch-progress-notify-interval"],
  ];
  const cases: typeof ofRecent = [
    ...(isRecent(etcdWithAllChecks()?.version ?? "") ? ofRecent : []),
    [{ flags: { ...flags, "heartbeat-interval": "250" } }, "--heartbeat-interval"],
    [{ flags: { ...flags, "log-level": "trace" } }, "--log-level"],
    [{ flags }, "ETCD_QUOTA_BACKEND_BYTES", { ETCD_QUOTA_BACKEND_BYTES: "4GiB" }],
    [{ flags }, "--logger|ETCD_LOGGER", { ETCD_LOGGER: "capnslog" }],
    [{ file: { ...flags, "log-outputs": "stderr" } }, "log-outputs"],
    [{ flags: { ...flags, "listen-metrics-urls": "http://db.test:1" } }, "db.test:1"],
    [{ flags: { ...flags, "listen-metrics-urls": "http://:1" } }, "http://:1"],
    [{ flags: { ...flags, "advertise-client-urls": "https://db.test:1" } }, "no call to db.test"],
    ...["localhost", "0.0.0.0"].map((host) => {
      const urls = `https://${one.endpoint},https://${one.endpoint.replace("127.0.0.1", host)}`;
      return [{ flags: { ...flags, "listen-client-urls": urls } }, "address already in use"] as const;
    }),
    [{ flags: { ...flags, "log-outputs": "/missing/etcd.log" } }, "open /missing/etcd.log"],
    [{ flags: { ...flags, "discovery-srv": "db.test" } }, "--discovery-srv"],
  ];
  for (const [layout, named, variables] of cases) {
    install(one, layout);
    await one.refuses(commandOf("check", "etcd"), new RegExp(`- etcd-start: .*(${named})`), variables);
  }
  const written = { "wal-dir": "log", "log-outputs": "etcd.log" };
  for (const layout of [
    { flags: { ...peers, ...written, "peer-crl-file": file("crl") } },
    { file: { ...flags, ...written, "log-outputs": "[etcd.log]" } },
  ]) {
    install(one, layout);
    await one.run(`${commandOf("check", "etcd")}; test ! -e log; test ! -e etcd.log; test ! -e data/member.migrate/trial`);
  }
});

test("the way back refuses an etcd that ignores a restriction, and warns of one that serves no JSON", { skip }, async () => {
  await using site = await Site.create({ size: 1 });
  const one = site.at(0);
  const flags: Settings = { ...partsOf(one).tls, ...CA };
  await serve(one, install(one, { flags })("Synod"), "good revoked");
  assert.match(await one.run(`${commandOf("check", "etcd")} 2>&1`), /served no call by JSON.*--client-cert-file/);
  const check = `${HIDDEN} ${commandOf("check", "etcd")}`;
  const gateway = { "client-cert-file": file("user-good.crt"), "client-key-file": file("user-good.key") };
  install(one, { flags: { ...flags, ...gateway } });
  assert.doesNotMatch(await one.run(`${check} 2>&1`), /by JSON/);
  // This etcd plays an older release: it loses the flag in IGNORED, and does not know that key of a file.
  const older = [
    "#!/bin/sh",
    "for word do shift; case $word in",
    "  --$IGNORED=*) continue;;",
    '  --config-file=*) sed -i "s/$IGNORED/unknown/" "$(echo "$word" | cut -d= -f2-)";;',
    'esac; set -- "$@" "$word"; done',
    'exec "$REAL" "$@"',
  ];
  await one.run('mkdir older; ln -s "$(command -v etcdutl)" older');
  writeFileSync(join(one.folder, "older/etcd"), older.join("\n"), { mode: 0o755 });
  const withOlder = `REAL=$(command -v etcd) PATH=$PWD/older:$PATH ${check}`;
  const peers = {
    ...Object.fromEntries(Object.entries(flags).map(([name, value]) => [name, value.replace("http:", "https:")])),
    "peer-cert-file": file("user-good.crt"),
    "peer-key-file": file("user-good.key"),
    "peer-trusted-ca-file": file("client-ca.crt"),
  };
  for (const [IGNORED, value, finding] of [
    ["client-crl-file", file("crl"), "admits a client whose certificate is revoked"],
    ["peer-crl-file", file("crl"), "admits a peer whose certificate is revoked"],
    ["peer-cert-allowed-cn", "good", "admits a peer whose common name is not allowed"],
    ["peer-cert-allowed-hostname", "db.test", "admits a peer whose host is not allowed"],
    ["tls-min-version", "TLS1.3", "admits TLS 1.2"],
    ["enable-grpc-gateway", "false", "serves keys by JSON"],
  ] as const) {
    install(one, { flags: { ...peers, ...gateway, [IGNORED]: value } });
    await one.run(check);
    await one.refuses(withOlder, new RegExp(`- etcd-access: .* ${finding} at`), { IGNORED });
  }
  install(one, { file: { ...flags, ...NAMES } });
  await one.run(check);
  await one.refuses(withOlder, /- etcd-access: .* admits a client whose common name is not allowed at/, { IGNORED: "allowed-cn" });
});
