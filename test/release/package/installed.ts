/** Using the command `synod` once it is installed. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { freePorts } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { type Place, run } from "./npm.ts";

const SERVERS = 2;

/** The command and the servers that it started begin with a large heap, which node takes on its command line only. Linux tells it. */
function checkHeaps(pid: number): void {
  if (process.platform !== "linux") {
    return;
  }
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ");
  assert.equal(children.length, SERVERS);
  for (const one of [pid, ...children]) {
    assert.match(readFileSync(`/proc/${one}/cmdline`, "utf8"), /\0--initial-old-space-size=\d+\0/);
  }
}

/** Runs `body` while the command's cluster is up. */
export async function whileUp(
  place: Place,
  [command = "", ...args]: readonly string[],
  body: (pid: number) => Promise<void> | void,
): Promise<void> {
  const options = typeof place === "string" ? { cwd: place, env: { ...process.env, HOME: place } } : place;
  const up = spawn(command, args, { ...options, detached: true, stdio: ["ignore", "pipe", "inherit"] });
  const closed = once(up, "close");
  try {
    let printed = "";
    up.stdout.setEncoding("utf8").on("data", (text: string) => {
      printed += text;
    });
    await until("the cluster", () => (printed.includes("Ready") ? true : null));
    await body(up.pid ?? 0);
  } finally {
    if (up.pid !== undefined && up.exitCode === null) {
      process.kill(-up.pid, "SIGINT"); // as Ctrl-C does: npm does not pass a signal on
    }
    await closed;
  }
}

/** Makes certificates, starts a cluster, and asks it for a put, a get and the console's files. */
export async function useInstalled(project: string, synod: string): Promise<void> {
  const printed = run(project, synod, "certs");
  assert.match(printed, /user-root\.crt/);
  assert.doesNotMatch(printed, /\.pnpm/);
  const ports = await freePorts(2 * SERVERS);
  const endpoint = `127.0.0.1:${ports[0]}`;
  await whileUp(project, [synod, "up", `${SERVERS}`, "--port", `${ports[0]}`, "--paxos-port", `${ports[SERVERS]}`], async (pid) => {
    checkHeaps(pid);
    const ask = (...words: string[]): string => run(project, synod, ...words, "--endpoints", endpoint, "--command-timeout", "60s");
    assert.equal(ask("put", "city", "Paris") + ask("get", "city"), "OK\ncity\nParis\n");
    assert.match(await (await fetch(`http://${endpoint}/main.js`)).text(), /document\./);
    assert.match(await (await fetch(`http://${endpoint}/main.css`)).text(), /color:/);
  });
}
