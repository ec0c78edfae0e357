// Only in a full run.
/** `synodctl` in a real terminal: its output for people, its password prompt, and the Tab key in bash, zsh and fish. */
import { doesNotMatch, equal } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { User } from "./user.ts";

const lacks = (program: string): string | false => spawnSync(program, ["--version"]).status !== 0 && `${program} is not installed`;
const skip = lacks("script");
const user = await User.create();

test("watch prints one line for each change", { skip }, async () => {
  const revision = await user.db.put("level", "trace");
  using watch = user.inTerminal(`synodctl watch level --rev ${revision}`);
  await user.db.put("level", "debug");
  await user.db.delete("level");
  await watch.prints(/^\d\d:\d\d:\d\d {2}\d+ {2}\+ level = trace\r\n.* ~ level = trace → debug\r\n.* - level = debug\r\n$/);
});

test("a password is not shown, and a missing key is mentioned", { skip }, async () => {
  using get = user.inTerminal("synodctl get nothing --user ann");
  await get.prints(/Password: /);
  get.child.stdin.write("sesame\r");
  await get.prints(/Key not found\./);
  doesNotMatch(get.output, /sesame/);
});

test("bench shows a live line; after Ctrl-C it reports and cleans up", { skip }, async () => {
  using bench = user.inTerminal("exec synodctl bench --total 99999999 --clients 1 --prefix b/");
  await bench.prints(/[1-9]\d* of 99999999, \d+\/s, 0 failed/);
  bench.child.stdin.write("\u0003");
  await bench.prints(/median.*█/s);
  equal(await bench.status(), 5);
  equal(await user.db.count({ prefix: "b/" }), 0);
});

const SHELLS = {
  bash: ["bash --norc", 'eval "$(synodctl completion bash)"'],
  zsh: ["zsh -f", 'autoload compinit; compinit -uD; eval "$(synodctl completion zsh)"'],
  fish: ["fish --no-config", "set fish_autosuggestion_enabled 0; synodctl completion fish | source"],
} as const;

/** Each line works only if every Tab has completed it correctly. */
const TYPED: ReadonlyArray<readonly [keys: string, output: RegExp]> = [
  ["synodctl ge\t--print-v\tco\tdb:h\t", /the-host/],
  ["synodctl get conf/a\\ \t", /not-run/],
  ["synodctl lease l\t--write-out=fi\t", /"ClusterID"/],
  ["synodctl get a --cacert auth\t", /holds no certificate/],
];

for (const [shell, [command, setUp]] of Object.entries(SHELLS)) {
  test(`${shell} completes commands, flags, files and keys`, { skip: skip || lacks(shell) }, async () => {
    const { folder } = user.cluster;
    await user.fill({ "conf/db:host": "the-host", "conf/a $(b) `c`;'*": "not-run" });
    writeFileSync(join(folder, "authority.pem"), "");
    // Without these folders, fish starts a job that reads all manual pages.
    for (const parent of [".local/share", ".cache"]) {
      mkdirSync(join(folder, parent, "fish/generated_completions"), { recursive: true });
    }
    using terminal = user.inTerminal(`exec ${command}`);
    for (const [keys, output] of [[`${setUp}; echo set''up`, /setup/] as const, ...TYPED]) {
      terminal.child.stdin.write(`${keys}\n`);
      await terminal.prints(output);
    }
  });
}
