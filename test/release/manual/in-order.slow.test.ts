// Only in a full run.
/** A reader follows the README and then the tutorial in one folder, so each command meets what the earlier ones have left. */
import { doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { Running } from "../../support/running.ts";
import { blocks, section, shell, type, typedIn } from "./reader.ts";

const tutorial = (heading: string): string => section("docs/start/paxos-tutorial.md", heading);

test("the README and then the tutorial, in one folder", async (t) => {
  const { up, start, run } = await shell(t);
  const session = async (line: string, typed: readonly string[], last: RegExp): Promise<string> => {
    const prompt = await up(line);
    type(prompt, [...typed, "EXIT"]);
    await prompt.prints(last);
    equal(await prompt.status(), 0);
    return prompt.output;
  };
  const stop = async (server: Running): Promise<void> => equal(await server.status("SIGTERM"), 0);

  const quickStart = section("README.md", "Synod");
  const [[, first = ""] = []] = blocks(quickStart, "sh");
  const restart = await session(first, [...typedIn(quickStart), "STATUS"], /^(healthy|degraded): /m);
  doesNotMatch(
    restart.slice(restart.indexOf("server 1 is running")),
    /\b(start|bring back) (one of |more of )?(server )?\d|check the network/i,
  );

  const [[alone = ""] = [], [traced = ""] = []] = blocks(section("README.md", "Watch Paxos at work"), "sh");
  const server = start(alone);
  equal(await run("bin/synod put a b --endpoints 127.0.0.1:8000"), "OK\n");
  await stop(server);
  await session(traced, ["PUT apple green"], /^OK$/m);

  const election = tutorial("Watch an election and a write");
  const typed = typedIn(election + tutorial("Kill a server"));
  match(await session(blocks(election, "sh").join(), typed, /^red$/m), /sends prepare .*receives promise .*Ready\./s);

  const five = blocks(tutorial("Five servers, one line each"), "sh").flat().map(start);
  await Promise.all(five.map((one) => one.prints(/caught-up: /)));
  const client = tutorial("The client");
  equal(await run(blocks(client, "sh").join(), typedIn(client)), `${client.match(/(?<=^synod> .*\n)\w+$/gm)?.join("\n")}\n`);
});
