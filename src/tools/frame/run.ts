/** Runs a command line, and turns any failure into lines on stderr and an exit status. It must never hide the stack of a bug. */

import { firstErrorOf } from "../../base/errors.ts";
import { collectGarbage } from "../../base/native.ts";
import { messageOf } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import { systemAuthorities } from "../../connect/system-authorities.ts";
import { trustByDefault } from "../../grpc/tls/client.ts";
import { asTyped, nameProgram } from "../../terminal/as-typed.ts";
import { CliError, EXIT, refusal, renderError } from "../../terminal/errors.ts";
import { camelCase, type Flags, isSet, oneOf, textFlag, variable } from "../../terminal/flags.ts";
import { startedWith } from "../../terminal/inheritance.ts";
import { readPath } from "../../terminal/input/path.ts";
import { clearProgress } from "../../terminal/output/status-line.ts";
import { guardStdout, writeStdout } from "../../terminal/output/stdout.ts";
import { closeLostTerminals, ignoreStraySignals } from "../../terminal/signals.ts";
import { allFlags, formatsOf, type Program, type Terms } from "./command.ts";
import { renderHelp } from "./help.ts";
import { runJob } from "./job.ts";
import { checkArgs, findCommand, leadingFlags, parseWords, syntaxOf } from "./parse.ts";

/** A command that has used less is far from a collection, and saves its 10 ms. */
const SMALL_HEAP_BYTES = 16 * 1024 * 1024;

/** Adds the code that has run to the cache of compiled code, once for each `use`: see launcher/loader.ts. */
export type KeepCode = (use: string) => void;

/** Runs `argv`, which has the form of `process.argv`, and ends the process. */
export async function runProgram(program: Program, argv: readonly string[], keepCode: KeepCode): Promise<void> {
  nameProgram(program.name);
  process.on("exit", makeRoomForCompiler).on("exit", closeLostTerminals);
  ignoreStraySignals();
  guardStdout();
  trustByDefault(systemAuthorities);
  process.stderr.on("error", () => undefined);
  const given = withExactBytes(argv.slice(2));
  const words = given[0] === "help" ? [...given.slice(1), "--help"] : given;
  // Help and failures run little of a command's code, so they do not count as its use.
  let command: string | undefined;
  process.on("exit", (status) => keepCode(status === EXIT.ok ? (command ?? "help") : "failure"));
  const onRun = (path: string): void => {
    command = path;
  };
  const exitCode = await run(program, words, onRun)
    .finally(clearProgress)
    .catch((error: unknown) => report(program, firstErrorOf(error), words));
  // Waits for the output, then exits even if a socket or stdin is still open. A closed terminal fails even an empty write.
  await ((process.stdout.isTTY && process.stdout.bytesWritten === 0) || writeStdout(""));
  process.stderr.write("", () => process.exit(exitCode));
}

/** Node waits for V8's compiler threads as it exits. It hangs for ever if one of them waits for a collection (nodejs/node#64274). */
function makeRoomForCompiler(): void {
  const { used_heap_size, external_memory } = process.getBuiltinModule("node:v8").getHeapStatistics();
  if (used_heap_size + external_memory > SMALL_HEAP_BYTES) {
    collectGarbage();
  }
}

/** Node replaces bytes that are not UTF-8 by U+FFFD, which names other keys. Linux still has the original arguments. */
function withExactBytes(words: readonly string[]): readonly string[] {
  return (words.some((word) => word.includes("\ufffd")) && startedWith("cmdline")?.slice(-words.length)) || words;
}

/** `onRun` is told the name of the command that is about to run. */
async function run(program: Program, words: readonly string[], onRun: (path: string) => void): Promise<number> {
  const found = findCommand(program, words);
  const { target, path } = found;
  if ("run" in target && target.isRaw === true) {
    onRun(path);
    return await runJob(program, target, { args: found.words, afterDashes: [], flags: {} });
  }
  const syntax = "run" in target ? { ...target, path, flags: allFlags(program, target) } : { path, flags: leadingFlags(program) };
  const input = parseWords(syntax, found.words);
  if (isSet(input.flags, "help") || "sections" in target) {
    process.stdout.write(isSet(input.flags, "version") ? `${program.version()}\n` : renderHelp(program, found));
    return EXIT.ok;
  }
  if ("commands" in target) {
    if (target.byDefault !== undefined) {
      return await run(program, [...words, target.byDefault], onRun);
    }
    process.stderr.write(renderHelp(program, found));
    return EXIT.badArguments;
  }
  checkArgs(syntax, input);
  const flags = { ...input.flags, ...pathFlags(syntax.flags, input.flags), writeOut: formatOf(input.flags, formatsOf(target)) };
  if (target.needsUnix === true && process.platform === "win32") {
    throw refusal(`${path} runs on Linux and macOS, not on Windows`, "the same command in WSL, which `wsl --install` sets up");
  }
  onRun(path);
  return await runJob(program, target, { ...input, args: withPaths(target.args ?? {}, input.args), flags });
}

/** Reads the arguments that name a file or directory as `readPath` does. */
function withPaths(terms: Terms, args: readonly string[]): readonly string[] {
  const names = Object.keys(terms);
  return args.map((text, at) => (/^.(file|dir|url)/.test(names[at] ?? names.at(-1) ?? "") ? readPath(text, "an argument") : text));
}

/** The flags that name a file or directory, as `readPath` reads them. */
function pathFlags(terms: Terms, flags: Flags): Flags {
  const given = syntaxOf(terms).filter(({ name, value = "" }) => /^(file|dir)/.test(value) && camelCase(name) in flags);
  return Object.fromEntries(
    given.map(({ name }) => {
      const value = flags[camelCase(name)];
      const read = (text: unknown): string => readPath(String(text), `--${name}`);
      return [camelCase(name), Array.isArray(value) ? value.map(read) : read(value)];
    }),
  );
}

/** The variable is set for all commands at once, so it counts only where it fits. A command with one format ignores the flag, too. */
function formatOf(flags: Flags, formats: readonly string[]): string | undefined {
  const flag = textFlag(flags, "writeOut");
  if (flag !== undefined && formats.length > 1) {
    return oneOf(flag, "--write-out", formats);
  }
  return formats.find((format) => format === variable(process.env, "ETCDCTL_WRITE_OUT")) ?? formats[0];
}

function report(program: Program, error: unknown, words: readonly string[]): number {
  const expected = error instanceof CliError ? error : program.explain(error);
  const failure = expected ?? new CliError(messageOf(error), { exitCode: EXIT.error });
  // Judged by the words, because the failure may be that they cannot be parsed.
  const isJson = /(^|\0)(-w|--write-out)[=\0]?json(\0|$)/.test(words.join("\0"));
  process.stderr.write(isJson ? renderAsJson(failure) : renderError(failure));
  if (expected === undefined && error instanceof Error && !("code" in error)) {
    process.stderr.write(`${error.stack}\n`);
  }
  return failure.exitCode;
}

function renderAsJson(error: CliError): string {
  const store = error.cause instanceof StoreError ? error.cause : undefined;
  return `${JSON.stringify({
    error: error.message,
    code: store?.code ?? "cli",
    exitCode: error.exitCode,
    outcome: store?.outcome,
    endpoint: store?.endpoint,
    try: error.hint && asTyped(error.hint),
  })}\n`;
}
