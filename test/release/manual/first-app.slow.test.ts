// Only in a full run.
/** docs/start/first-app.md and docs/concepts/data-model.md, from their text. */
import { deepEqual, doesNotMatch, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../support/processes.ts";
import type { Running } from "../../support/running.ts";
import { until } from "../../support/wait.ts";
import { blocks, section, shell, type, typedIn } from "./reader.ts";

const step = (heading: string): string => section("docs/start/first-app.md", heading);
const countsOf = ({ output }: Running): number[] => (output.match(/(?<=\()\d+(?=\)$)/gm) ?? []).map(Number);

/** Waits until the worker has printed the step's sample after the first `from` characters, with any counts. */
async function shows(worker: Running, text: string, from = 0): Promise<void> {
  const [sample = []] = blocks(text, "text");
  await until(`${sample}`, () => ok(worker.output.slice(from).replace(/\d+/g, "N").includes(sample.join("\n").replace(/\d+/g, "N"))));
}

test("the first app counts without a gap, through a change of configuration, a killed server and a killed worker", async (t) => {
  // The default timeouts, since the page tells of a failover.
  const { up, start, save } = await shell(t, {});
  const prompt = await up(blocks(step("1. Start a cluster"), "sh").join());
  save("worker.mjs", blocks(step("2. Write the worker"), "js").flat());
  const [first = "", second = ""] = blocks(step("3. Run two workers"), "sh").flat();
  const ada = start(first);
  await shows(ada, step("3. Run two workers"));
  const bob = start(second);
  await bob.prints(/waits/);

  type(prompt, typedIn(step("4. Change the configuration")));
  await shows(ada, step("4. Change the configuration"));

  type(prompt, typedIn(step("5. Kill a server")));
  await prompt.prints(/server \d is killed/);
  await shows(ada, step("5. Kill a server"), ada.output.length);
  doesNotMatch(bob.output, /says/);

  await ada.status("SIGINT");
  await shows(bob, step("6. Kill the worker"));
  const counts = [...countsOf(ada), ...countsOf(bob)];
  deepEqual(
    counts,
    counts.map((_, at) => at + 1),
  );
});

test("each command of the data model prints what the page shows", async (t) => {
  const { up, start, run } = await shell(t);
  await up("npm start -- 1");
  const lines = blocks(readFileSync(join(ROOT, "docs/concepts/data-model.md"), "utf8"), "console").flat();
  for (const transcript of `${lines.join("\n")}\n`.split(/^\$ /m).slice(1)) {
    const [command = "", ...shown] = transcript.split("\n");
    if (command.includes(" watch ")) {
      const watch = start(command);
      await until(command, () => equal(watch.output, shown.join("\n")));
    } else {
      equal(await run(command), shown.join("\n"), command);
    }
  }
});
