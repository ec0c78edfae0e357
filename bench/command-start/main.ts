/** `npm run bench -- command`: the time of `synod get` as a whole process, beside that of Node.js alone and of `etcdctl get`. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { etcdToCompare } from "../../test/support/etcd.js";
import { flagsOf } from "../../test/support/flags.js";
import { measuredSynod } from "../../test/support/measured.js";
import { tableOf } from "../../test/support/page.js";
import { ROOT } from "../../test/support/processes.js";
import { withServers } from "../../test/support/stores.js";
import { ratioText } from "../common/chart.js";
import { spread } from "../common/statistics.js";
import { numberText } from "../common/text.js";

const ROUNDS = 15;
const [KEY, VALUE] = ["city", "Paris"];

type Command = { readonly words: readonly string[]; readonly prints: string };

/** The median time of each command, which take turns. The first round is not counted: it fills the caches of files and compiled code. */
function medianMs(commands: readonly Command[]): number[] {
  const time = ({ words: [program = "", ...words], prints }: Command): number => {
    const fromMs = performance.now();
    const output = execFileSync(program, words, { encoding: "utf8" });
    assert.ok(output.includes(prints), output);
    return performance.now() - fromMs;
  };
  const rounds = Array.from({ length: 1 + ROUNDS }, () => commands.map(time)).slice(1);
  return commands.map((_, at) => spread(rounds.map((round) => round[at] ?? Number.NaN)).median);
}

const options = { node: { type: "string" } } as const;
const { node } = flagsOf(() => parseArgs({ options }).values, "npm run bench -- command [--node PATH]");
const synods = [measuredSynod(ROOT), ...(node === undefined ? [] : [measuredSynod(ROOT, node)])];
const etcdctl = join(dirname(etcdToCompare()?.program ?? ""), "etcdctl");

await withServers("Synod", {}, async (servers) => {
  await servers.ask(0, "kv/put", { key: btoa(KEY), value: btoa(VALUE) });
  const get = (program: readonly string[]): Command => ({
    words: [...program, "get", KEY, `--endpoints=${servers.endpoint(0)}`],
    prints: VALUE,
  });
  const lines = synods.map(({ nodeVersion, program, bareNode }) => {
    const [ms = 0, bareMs = 0] = medianMs([get(program.slice(0, -1)), { words: [...bareNode, "-e", ""], prints: "" }]);
    return [
      `\`synod get\` on Node ${Number.parseInt(nodeVersion, 10)}`,
      numberText(ms),
      numberText(bareMs),
      `**${ratioText(ms / bareMs)}**`,
    ];
  });
  const ofEtcd = existsSync(etcdctl) ? [["`etcdctl get`", ...medianMs([get([etcdctl])]).map(numberText), "", ""]] : [];
  console.log(tableOf(["command", "ms", "Node alone, ms", "ratio"], [...lines, ...ofEtcd]));
});
