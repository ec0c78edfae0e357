// Only in a full run.
/** The commands of docs/start/paxos-tutorial.md, from its text: a traced election and PUT at fail_rate 0.3, a kill and a recovery. */
import { doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { askHttp } from "../../support/http-ask.ts";
import { until } from "../../support/wait.ts";
import { blocks, section, shell, type, typedIn } from "./reader.ts";
import { checkTraceSample } from "./trace-sample.ts";

const part = (heading: string): string => section("docs/start/paxos-tutorial.md", heading);
const commandsOf = (heading: string): string[] => blocks(part(heading), "sh").flat();

test("five one-line servers and the client: the phases are logged, fail_rate shows, and a killed server catches up", async (t) => {
  const { port, start, run } = await shell(t);
  const lines = commandsOf("Five servers, one line each");
  const [client = ""] = commandsOf("The client");
  const [typed, answers] = [typedIn(part("The client")), part("The client").match(/(?<=^synod> .*\n)\w+$/gm) ?? []];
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

test("one command: the prompt shows the election and the messages of a PUT, and that a killed server has caught up", async (t) => {
  const reader = await shell(t);
  const up = await reader.up(commandsOf("Watch an election and a write").join());
  await checkTraceSample(reader, up, part("Watch an election and a write"));
  type(up, typedIn(part("Kill a server")));
  await up.prints(/server 2 is killed.*^server 2: This server has caught up/ms);
  await up.prints(/^red$/m);
});

test("the replay is written", async (t) => {
  const { run } = await shell(t);
  await run(commandsOf("Step through a replay").join());
  match(await run("head basics.html"), /<!doctype html>/i);
});
