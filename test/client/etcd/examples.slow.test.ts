// Only in a full run.
/** The programs of docs/develop/other-languages.md, taken from its text, run on Synod and print what the page says. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, type RunResult, runProgram } from "../../support/processes.ts";
import { type Servers, withServers } from "../../support/stores.ts";
import { GO } from "../languages/toolchains.ts";

/** Debian's own: another one first in the PATH would not have its packages. */
const PYTHON = "/usr/bin/python3";
/** Go may have to fetch and compile gRPC first. */
const GO_RUN_MS = 300_000;

const hasPython = spawnSync(PYTHON, ["-c", "import etcd3"]).status === 0;
const page = readFileSync(join(ROOT, "docs/develop/other-languages.md"), "utf8");

function block(language: string): string {
  return new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, "s").exec(page)?.[1] ?? assert.fail(`the page has no block of ${language}`);
}

/** The page's program, with the address of the test's server. */
function programFor(servers: Servers, language: string): string {
  const [host = "", port = ""] = servers.endpoint(0).split(":");
  assert.match(block(language), /localhost.*2379/);
  return block(language).replace("2379", port).replace("localhost", host);
}

function assertPrinted({ status, stdout, stderr }: RunResult): void {
  assert.deepEqual({ status, stdout }, { status: 0, stdout: block("text") }, stdout + stderr);
}

test("the example in Go", { skip: GO.lack() }, () =>
  withServers("Synod", {}, async (servers) => {
    const path = join(servers.cluster.folder, "main.go");
    writeFileSync(path, programFor(servers, "go"));
    // In that folder Go takes the client that go.mod pins.
    assertPrinted(await runProgram("go", ["run", path], { cwd: GO.sources, withinMs: GO_RUN_MS }));
  }),
);

test("the example in Python", { skip: !hasPython && "python3-etcd3 is not installed: see .ci/install.sh" }, () =>
  withServers("Synod", {}, async (servers) => assertPrinted(await runProgram(PYTHON, ["-c", programFor(servers, "python")]))),
);
