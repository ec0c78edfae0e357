/** A command neither prints nor connects by itself: the frame does, so a fix there reaches all. Nothing below the commands imports one. */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import { readTexts, type Text } from "./texts.ts";

const OF_COMMANDS = /^src\/(tools\/(?!frame\/|launcher\/|programs\/)|archive\/|mirror\/|follow\/)/;
/** These own the whole terminal. */
const EXEMPT = /^src\/tools\/(prompt\/|top\/screen\.ts)/;
const FORBIDDEN = {
  "writes to a stream":
    /\bprocess\.std(out|err)\b|\{[^{}]*\bstd(out|err)\b[^{}]*\} = process\b|"node:process"|\bconsole\.\w+\(|\bwriteStdout\b/,
  "connects by itself": /\bnew (Caller|StoreClient|AdminClient|Connection|Channel)\(|client\/index\.ts"/,
};

const sources = readTexts().filter(({ path }) => /\.tsx?$/.test(path));

function faultsIn(texts: readonly Text[]): readonly string[] {
  return texts
    .filter(({ path }) => OF_COMMANDS.test(path) && !EXEMPT.test(path) && !/\.test\.ts$|\/testing\//.test(path))
    .flatMap(({ path, text }) => Object.entries(FORBIDDEN).flatMap(([fault, pattern]) => (pattern.test(text) ? `${path} ${fault}` : [])));
}

test("no command writes to a stream or connects by itself", () => {
  ok(sources.filter(({ path }) => OF_COMMANDS.test(path)).length > 100);
  deepEqual(faultsIn(sources), []);
});

test("a command that does is found", () => {
  const path = "src/tools/new/command.ts";
  for (const text of ['process.stdout.write("")', "const { stderr } = process;", 'console.log("")', 'await writeStdout("")']) {
    deepEqual(faultsIn([{ path, text }]), [`${path} writes to a stream`]);
  }
  for (const text of ["new Caller(endpoints)", "new AdminClient(options)", 'import { connect } from "../../client/index.ts";']) {
    deepEqual(faultsIn([{ path, text }]), [`${path} connects by itself`]);
  }
});

test("the console and the simulator import from no command", () => {
  const importers = sources.filter(({ path, text }) => /^(console|sim)\//.test(path) && /"[./]+\/src\/tools\//.test(text));
  deepEqual(
    importers.map(({ path }) => path),
    [],
  );
});
