// Only in a full run.
/**
 * Every reader of a user's text gets its file as Windows saves it, and must give what it gives for the clean one. A file that it cannot
 * read must be refused with the cause and the remedy. Readers of stdin run as real commands against a server.
 */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { generateIdentity, identityToRecipient } from "age-encryption";
import { readAwsSettings } from "../../../src/archive/bucket/aws-settings.ts";
import { decryptWith, encryptTo } from "../../../src/archive/format/encryption.ts";
import { connect } from "../../../src/client/index.ts";
import { readContexts } from "../../../src/connect/contexts.ts";
import { parseSecrets, type Secret } from "../../../src/grpc/tls/secret.ts";
import { type ServerOptions, startServer } from "../../../src/main/embedded/index.ts";
import { operatorSecret } from "../../../src/main/settings/operator-secret.ts";
import { readSecretFile } from "../../../src/main/settings/secret-file.ts";
import { readSources } from "../../../src/main/settings/sources/read-sources.ts";
import { YAML_READERS } from "../../../src/main/settings/sources/yaml.ts";
import { CLIENT_SETTINGS, readCertificates } from "../../../src/main/tls/certificate-files.ts";
import { loadInventory } from "../../../src/mirror/inventory.ts";
import { Folder } from "../../../src/tools/certs/folder.ts";
import { loadHistory } from "../../../src/tools/prompt/history.ts";
import { pemPath } from "../../support/measured.ts";
import { type RunResult, synod } from "../../support/processes.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { User } from "./user.ts";

const user = await User.create();
const { folder, endpoints } = user.cluster;

const crlf = (text: string): string => text.replaceAll("\n", "\r\n");
const utf16 = (text: string): Buffer => Buffer.from(crlf(text), "utf16le");
const FORMS = Object.entries({
  "UTF-8 with a mark and CRLF": (text: string) => Buffer.from(`\ufeff${crlf(text)}`),
  "UTF-16 with a mark": (text: string) => utf16(`\ufeff${text}`),
  "clean UTF-8": (text: string) => Buffer.from(text),
  CRLF: (text: string) => Buffer.from(crlf(text)),
  "UTF-16 with the high byte first": (text: string) => utf16(`\ufeff${text}`).swap16(),
});

type Reader = {
  /** It has an é. */
  readonly text: string;
  /** Throws, or rejects, with the words that the user gets. */
  readonly read: (path: string) => unknown;
  readonly expected: unknown;
  /** `latin1`: the é is in a comment of a secret or a PEM file. `all`: the reader has no words of its own for any encoding. */
  readonly tolerates?: "latin1" | "all";
  /** Where the file must be, in a folder of its own. */
  readonly name?: string;
};

function stdoutOf({ status, stdout, stderr }: RunResult): string {
  equal(status, 0, stderr);
  return stdout;
}

/** What a command stores under `e/`. One that fails must store nothing. */
async function storedBy(run: Promise<RunResult>): Promise<Record<string, string>> {
  const [result, stored] = [await run, await user.stored("e/")];
  await user.db.deleteRange({ prefix: "e/" });
  if (result.status !== 0) {
    deepEqual(stored, {});
  }
  stdoutOf(result);
  return stored;
}

/** Whether a server starts with these settings, and lets root log in. */
async function logsIn(options: Partial<ServerOptions>, password: string): Promise<boolean> {
  await using server = await startServer({ inMemory: true, bcryptCost: 4, ...options } as ServerOptions);
  await using db = connect(server.endpoint, { login: { user: "root", password }, timeoutMs: PATIENCE_MS });
  return (await db.count({ prefix: "e/" })) === 0;
}

const input = (path: string) => ({ input: readFileSync(path) });
const nameIn = (flags: Record<string, string>) => readSources(undefined, flags, {}, YAML_READERS).layers[0]?.get("name")?.[0]?.value;
const keysOf = (secrets: readonly Secret[] | string) => (secrets as readonly Secret[]).map(({ key }) => Buffer.from(key).toString("hex"));
const pem = (name: string): string => `# é\n${readFileSync(pemPath(name), "utf8")}`;
const fingerprintOf = (text = ""): string => new X509Certificate(text).fingerprint256;
const ofServer = (files: object) =>
  readCertificates({ cert: pemPath("server"), key: pemPath("server-key"), ca: null, ...files }, CLIENT_SETTINGS);

const [CA, SERVER] = ["ca", "server"].map((name) => fingerprintOf(pem(name)));
const SECRETS = `# é\na-secret-of-more-than-32-characters\n${"ab".repeat(32)}\n`;
/** Those that 0.8.0 derives from SECRETS. */
const SECRET_KEYS = ["e22d3e187edebd68a4801d5433625a30823c7fe4b72013e07a3a1f203d2c663e", "ab".repeat(32)];
/** A list that revokes one certificate. */
const CRL = "-----BEGIN X509 CRL-----\nMCswKTAAMAAXDTI2MDEwMTAwMDAwMFowFDASAgEHFw0yNjAxMDEwMDAwMDBa\n-----END X509 CRL-----\n";
const identity = await generateIdentity();
const encrypted = await (await encryptTo([await identityToRecipient(identity)]))(Buffer.from("plain"));
const AWS = { HOME: folder, AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "key" };
const OPERATION = { client: 0, start_ns: 1, end_ns: 2, op: "put", key: "é", input: "v", outcome: "ok" };
const STORED = { a: "é", b: "2" };

const READERS: Readonly<Record<string, Reader>> = {
  "settings in text format": { text: "# c\nname:'é'\n", read: (config) => nameIn({ config }), expected: "é" },
  "settings in YAML": { text: "# c\nname: é\n", read: (config) => nameIn({ config }), expected: "é" },
  "settings in JSON": { text: '{\n"name": "é"\n}\n', read: (config) => nameIn({ config }), expected: "é" },
  "etcd's settings": { text: "name: é\ndata-dir: d\n", read: (configFile) => nameIn({ configFile }), expected: "é" },
  "a server's secret": { text: SECRETS, read: (path) => keysOf(readSecretFile(path)), expected: SECRET_KEYS, tolerates: "latin1" },
  "a command's secret": {
    text: SECRETS,
    read: (secretFile) => keysOf(parseSecrets(operatorSecret({ secretFile }, {}) ?? "")),
    expected: SECRET_KEYS,
    tolerates: "latin1",
  },
  "root's password": { text: "café\n", read: (rootPasswordFile) => logsIn({ rootPasswordFile }, "café"), expected: true },
  "a key for JWTs": {
    text: pem("server-key"),
    read: (jwtKey) => logsIn({ rootPassword: "p", jwtMethod: "ES256", jwtKey }, "p"),
    expected: true,
    tolerates: "latin1",
  },
  "a server's certificate": {
    text: pem("server"),
    read: (cert) => fingerprintOf(ofServer({ cert }).own.cert),
    expected: SERVER,
    tolerates: "latin1",
  },
  "a server's key": {
    text: pem("server-key"),
    read: (key) => fingerprintOf(ofServer({ key }).own.cert),
    expected: SERVER,
    tolerates: "latin1",
  },
  "a server's authorities": { text: pem("ca"), read: (ca) => ofServer({ ca }).authorities, expected: [CA], tolerates: "latin1" },
  "a revocation list": { text: `# é\n${CRL}`, read: (crl) => ofServer({ crl }).revoked?.size, expected: 1, tolerates: "latin1" },
  "the library's authorities": {
    text: pem("ca"),
    async read(path) {
      await using server = await startServer({ inMemory: true, cert: pemPath("server"), key: pemPath("server-key") });
      await using db = connect(server.endpoint, { tls: { ca: readFileSync(path) }, timeoutMs: PATIENCE_MS, dialTimeoutMs: PATIENCE_MS });
      return await db.count({ prefix: "e/" });
    },
    expected: 0,
    tolerates: "latin1",
  },
  "a command's authorities": {
    text: pem("ca"),
    async read(path) {
      await using server = await startServer({ inMemory: true, cert: pemPath("server"), key: pemPath("server-key") });
      return await user.output(["put", "k", "v", "--cacert", path], { env: { ETCDCTL_ENDPOINTS: server.endpoint } });
    },
    expected: "OK\n",
    tolerates: "latin1",
  },
  "a key in the folder of synod certs": {
    text: pem("server-key"),
    name: "ca.key",
    read: async (path) => (await new Folder(dirname(path), new Date()).authority("ca", "name")).key.asymmetricKeyType,
    expected: "ec",
    tolerates: "latin1",
  },
  "AWS's authorities": {
    text: pem("ca"),
    read: (path) => fingerprintOf(readAwsSettings({ ...AWS, AWS_CA_BUNDLE: path }).authorities),
    expected: CA,
    tolerates: "latin1",
  },
  "AWS's settings": {
    text: "[default]\n# é\nregion = eu-west-1\n",
    read: (path) => readAwsSettings({ ...AWS, AWS_CONFIG_FILE: path }).region,
    expected: "eu-west-1",
  },
  "an identity of age": {
    text: `# é\n${identity}\n`,
    read: async (path) => Buffer.from(await (await decryptWith([path]))(encrypted)).toString(),
    expected: "plain",
    tolerates: "latin1",
  },
  contexts: {
    text: '{\n"current": "é",\n"contexts": {}\n}\n',
    name: "synod/contexts.json",
    read: (path) => readContexts({ XDG_CONFIG_HOME: join(path, "../..") }).current,
    expected: "é",
  },
  "the prompt's history": { text: "GET a\nGET é\n", read: loadHistory, expected: ["GET é", "GET a"], tolerates: "all" },
  "the file of compare --save": {
    text: '{"format":"synod compare 1","prefix":"é","revision":1}\n"end"\n',
    async read(path) {
      const { prefix, items } = await loadInventory(path);
      return [prefix, (await items.next()).done];
    },
    expected: ["é", true],
    tolerates: "all",
  },
  "a history to check": {
    text: `${JSON.stringify(OPERATION)}\n${JSON.stringify({ ...OPERATION, start_ns: 3, end_ns: 4, op: "get", output: "v" })}\n`,
    read: async (path) => /\d+ operations on \d+ key/.exec(stdoutOf(await synod(["check-history", path])))?.[0],
    expected: "2 operations on 1 key",
  },
  "a script of the prompt": {
    text: "PUT e/b 2\nPUT e/a é\n",
    read: (path) => storedBy(synod(["client", "--endpoints", endpoints.join()], input(path))),
    expected: STORED,
  },
  "a transaction": { text: "\nput e/b 2\nput e/a é\n\n\n", read: (path) => storedBy(user.run("txn", input(path))), expected: STORED },
  "an import of JSON": {
    text: '{\n"b": "2",\n"a": "é"\n}\n',
    read: (path) => storedBy(user.run(["import", "e/", path])),
    expected: STORED,
  },
  "an import of YAML from stdin": { text: "b: 2\na: é\n", read: (path) => storedBy(user.run("import e/", input(path))), expected: STORED },
  "an edited folder": {
    text: '"b": "2"\n"a": "é"\n',
    read: (path) => storedBy(user.run("edit e/", { env: { VISUAL: `cp ${path}` } })),
    expected: STORED,
  },
  "a password on stdin": {
    text: "café\n",
    async read(path) {
      await using server = await startServer({ inMemory: true, bcryptCost: 4, rootPassword: "café" });
      return await user.output("put k v --user root", { ...input(path), env: { ETCDCTL_ENDPOINTS: server.endpoint } });
    },
    expected: "OK\n",
  },
};

function outcomeOf({ read, name = "file" }: Reader, bytes: Uint8Array): unknown {
  const path = join(mkdtempSync(join(folder, "form-")), name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes, { mode: 0o600 });
  return read(path);
}

async function refusalOf(reader: Reader, bytes: Uint8Array): Promise<string> {
  try {
    return `no refusal, but ${JSON.stringify(await outcomeOf(reader, bytes))}`;
  } catch (error) {
    ok(error instanceof Error);
    return `${error.message}\n${"hint" in error ? error.hint : ""}`;
  }
}

for (const [what, reader] of Object.entries(READERS)) {
  test(what, async () => {
    const { text, expected, tolerates } = reader;
    for (const [form, save] of FORMS) {
      deepEqual(await outcomeOf(reader, save(text)), expected, form);
    }
    if (tolerates !== "all") {
      // With ASCII alone it is valid UTF-8.
      for (const unmarked of [text.replace("é", "e"), text]) {
        match(await refusalOf(reader, utf16(unmarked)), /UTF-16 without a byte-order mark.*sav(e|ing) \w+ as UTF-8/s);
      }
    }
    if (tolerates === "latin1") {
      deepEqual(await outcomeOf(reader, Buffer.from(text, "latin1")), expected);
    } else if (tolerates === undefined) {
      match(await refusalOf(reader, Buffer.from(text, "latin1")), /the text is not valid UTF-8.*saving it as UTF-8/s);
    }
  });
}

test("a request in JSON", async () => {
  const post = (body: Uint8Array) => fetch(`http://${endpoints[0]}/v3/auth/role/add`, { method: "POST", body });
  for (const [form, save] of FORMS) {
    equal((await post(save('{\n"name": "é"\n}\n'))).status, 200, form);
    await user.output("role delete é");
  }
  match(await (await post(Buffer.from('{"name":"é"}', "latin1"))).text(), /the text is not valid UTF-8/);
  match(await (await post(utf16('{"name":"a"}'))).text(), /UTF-16 without a byte-order mark/);
});
