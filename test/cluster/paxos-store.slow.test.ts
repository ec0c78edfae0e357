/** The commands of docs/PAXOS-STORE.md, run from its own text but for the ports: a traced PUT at fail_rate 0.3, a kill and a recovery. */
import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Running } from "../ctl/user.js";
import { askHttp } from "../support/http-ask.js";
import { freePorts, ROOT, runProgram, spawnProgram } from "../support/processes.js";
import { serverTimeouts } from "../support/timeouts.js";
import { until } from "../support/wait.js";

const PAGE = readFileSync(join(ROOT, "docs", "PAXOS-STORE.md"), "utf8");

/** The shell's lines below a heading, what is typed at the prompt there, and the prompt's answers. */
function section(heading: string): { readonly commands: string[]; readonly typed: string[]; readonly answers: string[] } {
  const text = PAGE.split(`\n## ${heading}\n`)[1]?.split("\n## ")[0] ?? "";
  const commands = /```sh\n(.*?)\n```/s.exec(text)?.[1]?.split("\n");
  ok(commands !== undefined, `the page has commands below "${heading}"`);
  return { commands, typed: text.match(/(?<=^synod> ).*/gm) ?? [], answers: text.match(/(?<=^synod> .*\n)\w+$/gm) ?? [] };
}

/** A shell in an empty folder that has the clone's `bin`. Ports 8000 to 8004 and 9000 to 9004 become free ones. */
async function shell(t: TestContext) {
  const [port = 0] = await freePorts(10);
  const cwd = mkdtempSync(join(tmpdir(), "synod-paxos-store-"));
  symlinkSync(join(ROOT, "bin"), join(cwd, "bin"));
  const env = { HOME: cwd, SYNOD_LOG_FORMAT: "pretty", ...serverTimeouts(5) };
  const words = (line: string): string[] => [
    "-c",
    `exec ${line.replace(/:([89])00(\d)/g, (_, first: string, last: string) => `:${port + (first === "9" ? 5 : 0) + Number(last)}`)}`,
  ];
  const started: Running[] = [];
  t.after(async () => {
    await Promise.all(started.map((one) => one.status("SIGTERM")));
    rmSync(cwd, { recursive: true });
  });
  const start = (line: string): Running => {
    const running = new Running(spawnProgram("sh", words(line), { cwd, env }));
    started.push(running);
    return running;
  };
  const run = async (line: string, typed: readonly string[] = []): Promise<string> => {
    const { status, stdout, stderr } = await runProgram("sh", words(line), { cwd, env, input: `${typed.join("\n")}\n` });
    equal(status, 0, stdout + stderr);
    return stdout;
  };
  return { port, start, run };
}

test("five one-line servers and the client: the phases are logged, fail_rate shows, and a killed server catches up", async (t) => {
  const { port, start, run } = await shell(t);
  const lines = section("Five servers, one line each").commands;
  const { commands, typed, answers } = section("The client");
  const [client = ""] = commands;
  const servers = lines.map(start);
  equal(servers.length, 5);
  await Promise.all(servers.map((server) => server.prints(/warn .*fail_rate is 0\.3.*caught-up: /s)));
  const logs = (): string => servers.map(({ output }) => output).join("");
  equal(await run(client, typed), `${answers.join("\n")}\n`);
  await until("a Propose that fails", async () => {
    await run(client, typed);
    return /fail_rate (refuses|ignores) propose .* put "apple"/.exec(logs());
  });
  for (const kind of ["ping", "pong", "prepare", "promise", "propose", "accepted", "inform"]) {
    await until(`a line for ${kind}`, () => new RegExp(`^\\S+ trace .*: sends ${kind} `, "m").exec(logs()));
  }
  doesNotMatch(logs(), /green/);
  await until("the warning", async () => match(await run("bin/synod status --endpoints 127.0.0.1:8000"), /warning: fail_rate is 0\.3/));
  const failed = servers.findIndex(({ output }) => output.includes("fail-rate: "));
  const metrics = await askHttp(`127.0.0.1:${port + failed}`, "/metrics", "", { method: "GET" });
  match(metrics.text, /^synod_fail_rate 0\.3$.*^synod_fail_rate_failures_total [1-9]/ms);

  await servers[4]?.status("SIGKILL");
  await run(client, ["PUT pear yellow"]);
  await start(lines[4] ?? "").prints(/receives \w+ .*put "pear".*caught-up: This server has caught up, at slot \d+/s);
});

test("one command: the prompt shows the messages of a PUT, and that a killed server has caught up", async (t) => {
  const { port, start } = await shell(t);
  const { commands, typed } = section("N servers by one command");
  const [put = "", ...rest] = typed;
  // `npm start` builds, and then runs this.
  const up = start(`${commands[0]?.replace("npm start --", "bin/synod up")} --port ${port} --paxos-port ${port + 5}`);
  await up.prints(/Running\./);
  // Not every PUT shows these: fail_rate is random, an Inform can ride on the Propose, and one Accepted can answer several slots.
  const failure = /^server \d: fail_rate \w+ propose .* put "apple" from server \d$/m;
  const phases = /^server \d: sends propose \S+ slot=(\d+) put "apple" to servers \d \d$.*receives accepted \S+ slot=\1 .*inform /ms;
  await until("a Propose that fails, and the phases of a PUT", async () => {
    const done = (): number => up.output.match(/^OK$/gm)?.length ?? 0;
    const before = done();
    up.child.stdin.write(`${put}\n`);
    await until("the PUT", () => done() > before || null);
    match(up.output, failure);
    match(up.output, phases);
  });
  doesNotMatch(up.output, /green/);
  up.child.stdin.write(`${rest.join("\n")}\n`);
  await up.prints(/server 2 is killed.*^server 2: This server has caught up/ms);
  await up.prints(/^red$/m);
});
