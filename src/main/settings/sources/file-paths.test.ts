/** Where the paths of Synod's file of settings lead. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { temporaryFolder } from "../../../base/testing/temporary-folder.ts";
import { homeDirectory } from "../../../terminal/input/path.ts";
import { showSettings } from "../server-config.ts";
import { SETTINGS } from "../settings.ts";
import { readSources } from "./read-sources.ts";
import { refusal, resolve, THREE, temporaryFile } from "./testing/resolve.ts";
import { YAML_READERS } from "./yaml.ts";

const PATHS = SETTINGS.filter(({ kind }) => kind === "path").map(({ name }) => name);

/** Makes a new working directory with these files. */
function workIn(context: TestContext, ...files: readonly string[]): void {
  const before = process.cwd();
  context.after(() => process.chdir(before));
  process.chdir(temporaryFolder());
  for (const file of files) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, "");
  }
}

const withFile = (text: string) => ({ text: THREE, flags: { config: temporaryFile("conf", text) } });

test("every path begins at its file, in each format", () => {
  const json = JSON.stringify(Object.fromEntries(PATHS.map((name) => [name, "x/y"])));
  for (const text of [json, PATHS.map((name) => `${name}: x/y\n`).join(""), PATHS.map((name) => `${name}:'x/y'`).join(" ")]) {
    const config = temporaryFile("conf", text);
    const shown = showSettings({ ...readSources(undefined, { config }, {}, YAML_READERS), workingDir: "/w" });
    const values = shown.filter(({ setting }) => setting.kind === "path").map(({ value }) => value);
    assert.deepEqual(new Set(values), new Set([join(dirname(config), "x/y")]));
  }
});

test("so does the path of a socket, but no absolute path, none in the home, and none from another source", () => {
  const { flags } = withFile("client_listen: [unix://s, unix:///run/s]\nlog_file: /log\nsecret_file: ~/s\ndata_dir: d");
  const { config } = resolve({ text: THREE, flags, env: { SYNOD_DATA_DIR: "e" } });
  assert.deepEqual(
    [...config.clientListen.map(({ host }) => host), config.logFile, config.secretFile, config.dataDir],
    [`unix://${dirname(flags.config)}/s`, "unix:///run/s", "/log", join(homeDirectory(), "s"), "/w/e"],
  );
  assert.match(refusal(withFile("data_dir:''")), /expected a path in quotes, not empty/);
});

test("what exists only in the working directory stops the start", (context) => {
  workIn(context, "flat/synod-format", "nested/member/synod-format", "file");
  for (const line of ["data_dir: flat", "data_dir: nested", "secret_file: file", "founded_file: file", "client_ca: file"]) {
    assert.match(refusal(withFile(line)), /paths begin at their file; but only \S+ is in use \| \w+: \//);
  }
});

test("other files there do not, nor does a path that is overridden, or in use at the file too", (context) => {
  workIn(context, "data/other", "store/synod-format", "file");
  assert.doesNotThrow(() => resolve(withFile("data_dir: data\nlog_file: file\naudit_log: file")));
  const overridden = withFile("data_dir: store\nsecret_file: file");
  assert.doesNotThrow(() => resolve({ ...overridden, env: { SYNOD_DATA_DIR: "store", SYNOD_SECRET: "s" } }));
  const both = withFile("secret_file: file");
  writeFileSync(join(dirname(both.flags.config), "file"), "");
  assert.doesNotThrow(() => resolve(both));
});

test("no store begins at a path that a link to the file makes ambiguous", (context) => {
  workIn(context, "real/etc/other", "links/other");
  symlinkSync("../real/etc/conf", "links/conf");
  symlinkSync("conf", "real/etc/beside");
  symlinkSync("../real/etc", "links/folder");
  const start = (config: string, dataDir: string) => {
    writeFileSync("real/etc/conf", `data_dir: ${dataDir}\nsecret_file: secret`);
    return { text: THREE, flags: { config } };
  };
  assert.match(refusal(start("links/conf", "data")), /links\/data or \S+real\/etc\/data.*\| data_dir: \//);
  assert.match(refusal(start("links/folder/conf", "../data")), /links\/data or \S+real\/data/);
  for (const [config, dataDir] of Object.entries({ "links/conf": "/data", "real/etc/beside": "data", "links/folder/conf": "data" })) {
    assert.doesNotThrow(() => resolve(start(config, dataDir)));
  }
  mkdirSync("links/data");
  writeFileSync("links/data/synod-format", "");
  assert.doesNotThrow(() => resolve(start("links/conf", "data")));
});
