// Only in a full run.
/** The commands and the program of the README, from its text. test/release/package runs `npm start`, `npm test` and the install themselves. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../support/processes.ts";
import { until } from "../../support/wait.ts";
import { blocks, section, shell, type, typedIn } from "./reader.ts";
import { checkTraceSample } from "./trace-sample.ts";

test("the quick start, the commands beside it, and the program", async (t) => {
  const { up, run, save } = await shell(t);
  const text = section("README.md", "Synod");
  const [[, start = ""] = [], [put = "", get = "", status = ""] = []] = blocks(text, "sh");
  const prompt = await up(start);
  type(prompt, typedIn(text));
  await prompt.prints(/^OK\nserver 1 is killed.*^Paris\nserver 1 /ms);
  deepEqual([await run(put), await run(get)], ["OK\n", "city\nRome\n"]);
  match(await until("a healthy cluster", () => run(status)), /healthy: 5 of 5/);

  const [program = []] = blocks(section("README.md", "From TypeScript"), "ts");
  save("app.mjs", program);
  equal(await run("node app.mjs"), `${program.flatMap((line) => line.split("// → ").slice(1)).join("\n")}\n`);
});

test("a server from one line, and the trace", async (t) => {
  const reader = await shell(t);
  const text = section("README.md", "Watch Paxos at work");
  const [[line = ""] = [], [traced = ""] = []] = blocks(text, "sh");
  const server = reader.start(line);
  equal(await reader.run("bin/synod put a b --endpoints 127.0.0.1:8000"), "OK\n");
  equal(await server.status("SIGTERM"), 0);
  await checkTraceSample(reader, await reader.up(traced), text);
});

test("the simulator runs, and there are about as many planted bugs as it says", async (t) => {
  const { run } = await shell(t);
  const text = section("README.md", "Why trust it");
  match(await run(/`(npm run sim[^`]*)`/.exec(text)?.[1] ?? "false"), /^\d+ seeds?, no violation$/m);
  const bugs = readFileSync(join(ROOT, "sim/mutants/MUTANTS.md"), "utf8").match(/^\| \w+(-\w+)+ \|/gm)?.length ?? 0;
  ok(Math.abs(bugs / Number(/About (\d+) \[planted/.exec(text)?.[1]) - 1) < 0.1, `there are ${bugs}`);
});
