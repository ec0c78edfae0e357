/** Files of settings as people and editors write them. */
import { deepEqual, equal, match, throws } from "node:assert/strict";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, beforeEach, test } from "node:test";
import { operatorSecret } from "../operator-secret.ts";
import { resolveServerConfig } from "../server-config.ts";
import { readSources } from "./read-sources.ts";
import { type Input, refusal, THREE } from "./testing/resolve.ts";
import { YAML_READERS } from "./yaml.ts";

const root = realpathSync(mkdtempSync(join(tmpdir(), "synod-files-")));
const home = join(root, "home");
process.env["HOME"] = home;
beforeEach(() => process.chdir(mkdtempSync(join(root, "cwd-"))));
after(() => rmSync(root, { recursive: true }));

const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");

function saved(path: string, content: string | Uint8Array): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode: 0o600 });
  return path;
}

const etcd = (content: string | Uint8Array): Input => ({ flags: { configFile: saved("f", content) } });
const own = (content: string | Uint8Array): Input => ({ text: THREE, flags: { config: saved("f", content) } });

/** With paths relative to the working directory. */
function configOf({ text, flags = {}, env = {} }: Input) {
  const sources = readSources(text, flags, env, YAML_READERS);
  const { config } = resolveServerConfig({ ...sources, version: "1", workingDir: process.cwd() });
  return { ...config, dataDir: config.dataDir.replace(`${process.cwd()}/`, "") };
}

const READ: ReadonlyArray<readonly [file: string | Uint8Array, expected: object]> = [
  ["data-dir: /srv/ann's # Ann's disk\n", { dataDir: "/srv/ann's" }],
  ["name: a\ndata-dir: Null\n", { dataDir: "a.etcd" }],
  ["data-dir: 'Null'\n", { dataDir: "Null" }],
  ["# c\rdata-dir: d\r", { dataDir: "d" }],
  ["name: a\ninitial-cluster: >-\n  a=http://localhost:1,\n  b=http://localhost:2\n", { replicas: ["127.0.0.1:1", "127.0.0.1:2"] }],
  ["data-dir: >\n  /srv/d\n", { dataDir: "/srv/d" }],
  ["data-dir:\n  /srv/d\n", { dataDir: "/srv/d" }],
  ["name: a\nclient-transport-security: {}\n", { name: "a" }],
  ['{"name":"a","heartbeat-interval":50}\n', { name: "a", pingMs: 50 }],
  ['"name": "a"\n', { name: "a" }],
  ["Name : a\n...\n", { name: "a" }],
  ["---\nname: a\n---\n", { name: "a" }],
  ["  name: a\n  data-dir: d\n", { name: "a", dataDir: "d" }],
  ["quota-backend-bytes: 8.589934592e+09\n", { quotaBytes: 2 ** 33 }],
  ["quota-backend-bytes: 8_589_934_592\nheartbeat-interval: 0x10\n", { quotaBytes: 2 ** 33, pingMs: 16 }],
  ["name: 010\nproxy: off\nclient-transport-security:\n  client-cert-auth: no\n", { name: "010" }],
  ["x-usual: &usual {name: a, data-dir: d}\n<<: *usual\nname: b\n", { name: "b", dataDir: "d" }],
  ["\ufeffname: a\r\n", { name: "a" }],
  [Buffer.from("\ufeffname: é\r\n", "utf16le"), { name: "é" }],
  ["", { name: "default" }],
];
for (const [file, expected] of READ) {
  test(`etcd's file ${JSON.stringify(file.toString())}`, () => {
    const config = configOf(etcd(file));
    deepEqual(config, { ...config, ...expected, warnings: [] });
  });
}

test("Synod's own file, as Windows saves it", () => {
  for (const text of ['# c\rname:"é"', '\ufeff# c\r\nname:"é"', '\ufeff{"name":"é"}']) {
    deepEqual([configOf(own(text)).name, configOf(own(Buffer.from(text.replace(/^\ufeff?/, "\ufeff"), "utf16le"))).name], ["é", "é"]);
  }
});

const OWN_YAML: ReadonlyArray<readonly [file: string, expected: object]> = [
  ["# one\nname: é # the first\ndata_dir: /srv/ann's\n", { name: "é", dataDir: "/srv/ann's" }],
  [
    "---\nping_ms: 50\nsuspect_ms: 1s\ngrant_ms: 1s\nquota_bytes: 64MiB\nelectable: True\n",
    { pingMs: 50, grantMs: 1000, quotaBytes: 2 ** 26 },
  ],
  ["\ufeffname: 010\r\ndata_dir: >\r\n  /srv/d\r\n", { name: "010", dataDir: "/srv/d" }],
  ["x-usual: &usual {name: a, data_dir: d}\n<<: *usual\nname: b\n", { name: "b", dataDir: "d" }],
  ...["\n  - a:1\n  - b:2", " [a:1, 'b:2']", " a:1,b:2", " a:1 b:2", " |\n  a:1\n  b:2", " a:1\nallowed_hosts: b:2"].map(
    (list) => [`allowed_hosts:${list}\n`, { allowedHosts: ["a:1", "b:2"] }] as const,
  ),
];
for (const [file, expected] of OWN_YAML) {
  test(`Synod's own file in YAML, ${JSON.stringify(file)}`, () => {
    const config = configOf(own(file));
    deepEqual(config, { ...config, ...expected, warnings: [] });
  });
}

test("doubtful files start a server, with a warning", () => {
  for (const [input, name, warning] of [
    [() => etcd("name: a\nname: b"), "b", /^f 2: name is given twice/],
    [() => own('{"name":"a",\n"name":"b"}'), "b", /^f 2: name is given twice/],
    [() => etcd("name: a\n---\nname: b"), "a", /^f 3: a second YAML document/],
  ] as const) {
    const config = configOf(input());
    equal(config.name, name);
    match(config.warnings.join(), warning);
  }
});

test("~ is the home directory", () => {
  equal(configOf(own("data_dir:'~/data'")).dataDir, join(home, "data"));
  equal(configOf(etcd("data-dir: ~/data")).dataDir, join(home, "data"));
  equal(configOf({ text: THREE, env: { SYNOD_SECRET_FILE: "~/s" } }).secretFile, join(home, "s"));
  equal(configOf(own("data_dir:'~data'")).dataDir, "~data");
});

const AMBIGUOUS: ReadonlyArray<readonly [input: typeof etcd, file: string | Uint8Array, store: string, message: RegExp]> = [
  [etcd, "data-dir: ann's # Ann's disk\n", "ann's # Ann's disk", /^f 1: .* holds a store.*\| data-dir: "ann's # Ann's disk"$/],
  [etcd, "name: a\ndata-dir: Null\n", "Null", /^f 2: 'Null' holds a store.*\| data-dir: "Null"$/],
  [etcd, "name: NULL\n", "NULL.etcd", /^f 1: 'NULL.etcd' holds a store/],
  [etcd, latin1("data-dir: caf\xe9\n"), "caf\ufffd", /UTF-8/],
  [own, "data_dir:'~/data'", "~/data", /means '.*home\/data', but '.*\/~\/data' exists/],
  [own, "secret_file:'~/secret'", "~/secret", /means '.*home\/secret', but '.*\/~\/secret' exists/],
];
for (const [input, file, store, message] of AMBIGUOUS) {
  test(`${JSON.stringify(file.toString())} is refused beside a store at its literal text`, () => {
    saved(join(store, "synod-format"), "");
    match(refusal(input(file)), message);
  });
}

test("a line that names its store is taken, and an empty directory does not count", () => {
  saved("d/synod-format", "");
  saved("Null/synod-format", "");
  mkdirSync("~/data", { recursive: true });
  for (const [file, dataDir] of Object.entries({ d: "d", "d # mine": "d", '"Null"': "Null", "~/data": join(home, "data") })) {
    equal(configOf(etcd(`data-dir: ${file}\n`)).dataDir, dataDir);
  }
});

const deep = (levels: number): string => `{"name":${"[".repeat(levels)}${"]".repeat(levels)}}`;
const REFUSED: ReadonlyArray<readonly [input: typeof etcd, file: string | Uint8Array, message: RegExp]> = [
  [etcd, "name: a\n---\nclient-cert-auth: true\n", /^f 3: a second YAML document/],
  [etcd, latin1("data-dir: caf\xe9\n"), /^line 1 of f cannot be read: the text is not valid UTF-8 \| saving it as UTF-8$/],
  [own, latin1("\ndata_dir:'caf\xe9'"), /^line 2 of f cannot be read/],
  [etcd, "name: a: b", /^f 1: this is not valid YAML/],
  [etcd, "client-transport-security:\n\tclient-cert-auth: true\n", /^f 2: this is not valid YAML/],
  [etcd, "name: a\n  data-dir: d\n", /^f 1: this is not valid YAML/],
  [etcd, "quota-backend-bytes: much", /\| quota-backend-bytes: 2147483648$/],
  [etcd, "client-transport-security:\n  client-cert-auth: maybe", /\| client-cert-auth: true$/],
  [etcd, "initial-cluster-state: old", /\| initial-cluster-state: new$/],
  [etcd, "listen-client-urls: http://localhost:2380", /such as listen-client-urls: http:\/\/127.0.0.1:1380$/],
  [etcd, "data_dir: 'd'", /\| data-dir\n.* goes to --config$/],
  [own, "name: a\ndata-dir: d\n", /\| --config-file f\n/],
  [own, "my_addr: a:1\ndata-dir: d\n", /^unknown field 'data-dir' \(f 2\) \| data_dir$/],
  [own, "data_dir: d\nping_ms: soon\n", /\(f 2\).*\| ping_ms: 100$/],
  [own, "data_dir: d\ndata_dir: e\n", /^data_dir is given twice \(f 1, then f 2\)/],
  [own, "data_dir:\n", /^data_dir \(f 1\) has no value/],
  [own, "data_dir:\n  - d\n", /^data_dir \(f 1\) is a list/],
  [own, "data_dir: /d ping_ms:50\n", /^data_dir \(f 1\) runs on into another setting/],
  [own, "name: a\ndata_dir: /d\n  qourum:majority\n", /^data_dir \(f 2\) runs on/],
  [own, "name: a\n\ndata_dir: /d,\n", /^data_dir \(f 3\) runs on/],
  [own, "join: a:1 fail-rate:0\n", /^join \(f 1\) runs on/],
  [own, "quorum: {}\n", /^quorum \(f 1\) has no value/],
  [own, "name:'a'\nreplcia:'a:1'\n", /^unknown field 'replcia' \(f 2:1\)/],
  [own, '{"my_addr": http://a:1}', /^f is not valid JSON/],
  [own, "name: a\n---\nname: b\n", /^f 3: a second YAML document/],
  [own, "name: a\njoin: [[::1]:9000]\n", /^f 2: /],
  [own, '// one\n{"name":"a"}', /^f 1: JSON has no comments/],
  [own, '{"name":"http://a",\n/* one */ "ping_ms":50}', /^f 2: JSON has no comments/],
  [etcd, '// one\n{"name":"a"}', /^f 1: JSON has no comments/],
  [own, '{"ping_ms":"soon"}', /\| "ping_ms": 100$/],
  [own, '{\n"name":"a"\n"ping_ms":1}', /^f is not valid JSON: .* in line 3 /],
  [own, deep(30_000), /^name \(f\) is a list or an object/],
  [own, deep(100_000), /^f is longer than 65536 characters/],
  [etcd, deep(100_000), /^f 1: nested deeper than 64 levels/],
  [etcd, "#\n".repeat(600_000), /is larger than 1 MiB/],
];
for (const [input, file, message] of REFUSED) {
  test(`refused with ${message}`, () => match(refusal(input(file)), message));
}

test("two new servers with one name are told so", () => {
  const list = "initial-cluster: default=http://a:1,default=http://b:1\n";
  for (const rest of [
    "initial-cluster-state: existing",
    ..."ab".split("").map((host) => `initial-advertise-peer-urls: http://${host}:1`),
  ]) {
    const sources = readSources(undefined, etcd(list + rest).flags ?? {}, {}, YAML_READERS);
    throws(() => sources.layersFor(null), /repeats the name 'default'/);
    equal(sources.layersFor("a:1").length, 1, "a server with data starts");
  }
});

test("a secret file may be UTF-16; a damaged one is named", () => {
  const text = `# c\n${"ab".repeat(32)}\n`;
  equal(operatorSecret({ secretFile: saved("s", Buffer.from(`\ufeff${text}`, "utf16le")) }, {}), text);
  throws(() => operatorSecret({ secretFile: saved("s", "abc") }, {}), { message: /^the secret file 's' .*line 1/, hint: /a new copy/ });
});
