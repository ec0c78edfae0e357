/** The programs of docs/GO-AND-PYTHON.md, taken from its text, run on Synod with Debian's clients and print what the page says. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT, type RunResult, runProgram } from "../support/processes.js";
import { type Servers, withServers } from "../support/stores.js";

/** Debian's own: another one first in the PATH would not have its packages. */
const PYTHON = "/usr/bin/python3";
const GOPATH = "/usr/share/gocode";
const GO_ETCD = join(GOPATH, "src", "go.etcd.io", "etcd");
/** Go compiles gRPC first. */
const GO_RUN_MS = 300_000;

const hasGo = spawnSync("go", ["version"]).status === 0 && existsSync(GO_ETCD);
const hasPython = spawnSync(PYTHON, ["-c", "import etcd3"]).status === 0;
const page = readFileSync(join(ROOT, "docs", "GO-AND-PYTHON.md"), "utf8");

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

test("the example in Go", { skip: !hasGo && "golang-go or golang-etcd-server-dev is not installed: see .ci/install.sh" }, (t) =>
  withServers("Synod", {}, async (servers) => {
    const folder = mkdtempSync(join(tmpdir(), "synod-go-"));
    t.after(() => rmSync(folder, { recursive: true }));
    // Before etcd 3.5 the client had another import path.
    const importPath = existsSync(join(GO_ETCD, "client", "v3")) ? "client/v3" : "clientv3";
    writeFileSync(join(folder, "main.go"), programFor(servers, "go").replaceAll("client/v3", importPath));
    const env = { GOPATH, GO111MODULE: "off", GOCACHE: join(folder, "cache"), CGO_ENABLED: "0" };
    assertPrinted(await runProgram("go", ["run", "-p=1", "main.go"], { cwd: folder, env, withinMs: GO_RUN_MS }));
  }),
);

test("the example in Python", { skip: !hasPython && "python3-etcd3 is not installed: see .ci/install.sh" }, () =>
  withServers("Synod", {}, async (servers) => assertPrinted(await runProgram(PYTHON, ["-c", programFor(servers, "python")]))),
);
