/** The file of users, roles and quotas: what is written is read back, and each mistake is refused with its line. */
import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { accessLines, settingsOf } from "./access.ts";
import { EXAMPLE } from "./command.ts";
import { parseAccess } from "./file.ts";

const rewritten = (text: string): string => accessLines(parseAccess(text)).join("\n");

test("an export is sorted, has root last, and quotes what YAML would take for something else", () => {
  const text = String.raw`quotas:
  "007": 1001B
  t/a/: 100MiB
  t/b/: 2GB
  t/c/: 0B
  "\udce9/": 1536MiB
roles:
  "1e3": []
  "no":
    - { allow: write, from: "10", to: "9" }
    - { allow: read, from_key: m }
    - { allow: read, key: "a, b: #c\n" }
    - { allow: read, prefix: "" }
    - { allow: readwrite, prefix: "caf\udce9\udcff" }
users:
  "<<": []
  "null": ["1e3", "no"]
  zoe: [root]
  root: [root]`;
  equal(rewritten(text), text);
  deepEqual(parse(text, { version: "1.1" }).users, { "<<": [], null: ["1e3", "no"], zoe: ["root"], root: ["root"] });
  equal(
    rewritten("users: {root: [root], b: [y, x], a: }\nroles: {y: , x: }"),
    'roles:\n  x: []\n  "y": []\nusers:\n  a: []\n  b: [x, "y"]\n  root: [root]',
  );
});

test("ranges have etcd's bytes", () => {
  const { roles } = parseAccess(
    String.raw`roles: {r: [{allow: read, prefix: ""}, {allow: write, prefix: "a\udcff"}, {allow: readwrite, key: k}]}`,
  );
  const rights = roles.get("r")?.values() ?? [];
  const shown = Array.from(rights, ({ permType, key, rangeEnd }) => [permType, key.toHex(), rangeEnd.toHex()].join());
  deepEqual(shown, ["0,00,00", "1,61ff,62", "2,6b,"]);
});

test("the example of --help, long names and the roles of the store are read", () => {
  equal(settingsOf(parseAccess(EXAMPLE)).size, 6);
  const users = new Map([["n".repeat(2000), ["other"]]]);
  deepEqual(
    parseAccess(accessLines({ users, roles: new Map(), quotas: new Map(), knowsQuotas: false }).join("\n"), ["other"]).users,
    users,
  );
});

const right = (fields: string): string => `roles:\n  r:\n    - { allow: read, key: k }\n    - { ${fields} }`;
const MISTAKES: ReadonlyArray<readonly [text: string, message: RegExp]> = [
  ["roles:\nuser:\n  a: []", /^line 2: 'user' is unknown; expected quotas, roles or users/],
  ["users:\n---\nusers:", /^line 3: 'users' comes twice/],
  ["users: [a]", /^line 1: 'users' must hold names/],
  ["users:\n  a: []\n  a: []", /^line 3: .*'a' comes twice/],
  ["users:\n  a:\n    password: x", /^line 2: 'a' must hold a list/],
  ["users:\n  a:\n    - root\n    - root", /^line 4: 'root' comes twice/],
  ["users:\n  a:\n    - root\n    - app", /^line 4: 'app' is not among the roles/],
  ['users:\n  "": []', /^line 2: '' is empty/],
  ['users:\n  "\\udce9": []', /^line 2: .* must be UTF-8/],
  ["roles:\n  root: []", /^line 2: 'root' is built in/],
  [right("allow: read, prefx: a"), /^line 4: 'prefx' is unknown/],
  [right("allow: rw, prefix: a"), /^line 4: .* expected read, write or readwrite/],
  [right("prefix: a"), /^line 4: .* without a valid 'allow'/],
  [right("allow: read"), /^line 4: .* exactly one of/],
  [right("allow: read, from: a"), /^line 4: .* from with to/],
  [right("allow: read, prefix: a, to: b"), /^line 4: .* exactly one of/],
  [right("allow: read, prefix: "), /^line 4: 'prefix' needs text/],
  [right("allow: read, from: a, to: null"), /^line 4: 'to' needs text/],
  [right('allow: read, from: a, to: ""'), /^line 4: .* not after/],
  [right("allow: read, from: b, to: a"), /^line 4: .* not after/],
  [right('allow: read, key: ""'), /^line 4: .* empty key/],
  [right('allow: read, key: "\\ud83d"'), /^line 4: .* half of a character/],
  [right("allow: write, key: k"), /^line 4: 'r' has key: k twice/],
  ["quotas:\n  a/: 100M", /^line 2: 'a\/' needs a size/],
  ["quotas:\n  a/: 99999TiB", /^line 2: 'a\/' needs a size/],
  [`quotas:\n  ${"é".repeat(257)}: 1MB`, /^line 2: .* longer than 512 bytes/],
];

test("mistakes are refused with their line", () => {
  for (const [text, message] of MISTAKES) {
    throws(() => parseAccess(text), { message, exitCode: 3 }, text);
  }
});
