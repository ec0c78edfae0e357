// Only in a full run.
/**
 * `synod up` and `synod server` in a terminal that is closed: the servers stop, and none is left behind. The terminal is that of `script` from util-linux.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ending, freePorts, SECRET, SYNOD, startProgram } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";

const hasScript = spawnSync("script", ["--version"], { encoding: "utf8" }).stdout?.includes("util-linux") === true;

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false; // the process has ended
  }
}

test("closing the terminal stops the servers of synod up", { skip: hasScript ? false : "needs script of util-linux" }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "synod-terminal-"));
  const [port, , paxosPort] = await freePorts(4);
  const command = `SYNOD_SECRET=${SECRET} '${SYNOD}' up 2 --data-dir '${folder}/data' --port ${port} --paxos-port ${paxosPort}`;
  const terminal = startProgram("script", ["--quiet", "--command", command, "/dev/null"]);
  try {
    let shown = "";
    terminal.stdout.on("data", (data) => {
      shown += data;
    });
    await until("the prompt", () => (shown.includes("synod> ") ? true : null));
    const { up, servers } = JSON.parse(readFileSync(join(folder, "data", "up.json"), "utf8")) as {
      readonly up: { readonly pid: number };
      readonly servers: readonly { readonly pid: number }[];
    };
    assert.equal(servers.length, 2);
    terminal.kill("SIGKILL");
    await until("synod up and its servers to end", () => ([up, ...servers].some(({ pid }) => isAlive(pid)) ? null : true));
  } finally {
    terminal.kill("SIGKILL");
    await ending(terminal);
    rmSync(folder, { recursive: true, force: true });
  }
});

test("closing the terminal stops synod server", { skip: hasScript ? false : "needs script of util-linux" }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "synod-terminal-"));
  const [port, paxosPort] = await freePorts(2);
  const paxos = `127.0.0.1:${paxosPort}`;
  const settings = `--my-addr 127.0.0.1:${port} --my-paxos ${paxos} --replica ${paxos} --data-dir '${folder}/data'`;
  const terminal = startProgram("script", [
    "--quiet",
    "--command",
    `echo $$; SYNOD_SECRET=${SECRET} exec '${SYNOD}' server ${settings}`,
    "/dev/null",
  ]);
  try {
    let shown = "";
    terminal.stdout.on("data", (data) => {
      shown += data;
    });
    await until("the server to listen", () => (shown.includes("Clients connect to") ? true : null));
    const pid = Number.parseInt(shown, 10);
    assert.ok(isAlive(pid));
    terminal.kill("SIGKILL");
    await until("the server to end", () => (isAlive(pid) ? null : true));
  } finally {
    terminal.kill("SIGKILL");
    await ending(terminal);
    rmSync(folder, { recursive: true, force: true });
  }
});
