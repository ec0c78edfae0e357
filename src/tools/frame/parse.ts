/**
 * Reads a command line by the tables of command.ts, with etcdctl's syntax: flags may stand anywhere, and a switch may be given as
 * `--name=false`. It must never run a command.
 */
import { nearest, nearestCommand } from "../../base/suggest.ts";
import { badArgument, type CliError } from "../../terminal/errors.ts";
import { camelCase, parseSwitch } from "../../terminal/flags.ts";
import { allFlags, type Command, commandsOf, type Group, type Input, type Program, type Terms } from "./command.ts";

// An `import` would evaluate every lazy export of the module, which slows down each start.
const { parseArgs } = process.getBuiltinModule("node:util");

/** A flag's term, taken apart. `value` is the name of its value; a switch has none. */
export type FlagSyntax = { readonly name: string; readonly short: string | undefined; readonly value: string | undefined };

/** The command that a line names. If the line stops short of one, `target` is the group or the program. */
export type Found = {
  readonly target: Program | Group | Command;
  /** Such as `synod lease grant`. */
  readonly path: string;
  /** The line without the command's name. */
  readonly words: readonly string[];
};

/** The words that a command accepts. */
export type Syntax = Pick<Command, "args" | "flags" | "takesOneDash"> & Pick<Found, "path">;

/** Takes the terms of flags apart. */
export function syntaxOf(flags: Terms): readonly FlagSyntax[] {
  return Object.keys(flags).map((term) => {
    const [, short, name = "", value] = /^(?:-(\w), )?--([\w-]+)(?: <(.+)>)?$/.exec(term) ?? [];
    return { name, short, value };
  });
}

/** The flags that are known before the command is. */
export function leadingFlags(program: Program): Terms {
  return { ...program.connectionFlags, "-w, --write-out <format>": "", "-h, --help": "print help", "-V, --version": "print the version" };
}

/** Throws a `CliError` if a word is not a command. */
export function findCommand(program: Program, words: readonly string[]): Found {
  const flags = flagsOfNamed(program, words) ?? leadingFlags(program);
  const names = tokensOf(words, syntaxOf(flags)).filter((token) => token.kind === "positional");
  let found: Found = { target: program, path: "synod", words };
  for (const [depth, { value, index }] of names.entries()) {
    if ("run" in found.target) {
      break;
    }
    const commands = commandsOf(found.target);
    const begun = program.takesAbbreviations === true ? commands.filter(({ name }) => name.startsWith(value)) : [];
    const target = commands.find(({ name, alias }) => value === name || value === alias) ?? (begun.length === 1 ? begun[0] : undefined);
    if (target === undefined) {
      parseWords({ path: found.path, flags }, words.slice(0, index)); // after a mistyped flag, the word may be a password
      const known = commands.map(({ name }) => name);
      throw badArgument(`unknown command '${value}'`, `${found.path} ${nearestCommand(value, known) ?? "--help"}`);
    }
    found = { target, path: `${found.path} ${target.name}`, words: found.words.toSpliced(index - depth, 1) };
  }
  return found;
}

/** The flags of the command whose name is the line's first words, once its own flags and their values are left out. */
function flagsOfNamed(program: Program, words: readonly string[]): Terms | undefined {
  const isAt = (word: string | undefined, { name, alias = name }: Command | Group): boolean => word === name || word === alias;
  const paths = commandsOf(program)
    .filter((top) => words.some((word) => isAt(word, top)))
    .flatMap((top) =>
      "run" in top ? [{ command: top, path: [top] }] : top.commands.map((command) => ({ command, path: [top, command] })),
    );
  for (const { command, path } of paths) {
    const flags = { ...leadingFlags(program), ...allFlags(program, command) };
    const known = syntaxOf(flags);
    const rest = tokensOf(words, known).filter((token) => token.kind !== "option" || !known.some(({ name }) => name === token.name));
    if (path.every((part, at) => rest[at]?.kind === "positional" && isAt(rest[at].value, part))) {
      return flags;
    }
  }
  return undefined;
}

/** Sorts words into arguments and flags. Throws a `CliError` at a wrong flag; `checkArgs` counts the arguments. */
export function parseWords(syntax: Syntax, words: readonly string[]): Input {
  const known = syntaxOf(syntax.flags ?? {});
  const args: string[] = [];
  const afterDashes: string[] = [];
  const flags: Record<string, string | boolean | readonly string[]> = {};
  let positionals = args;
  const spelled = syntax.takesOneDash === true ? words.map((word) => withTwoDashes(word, known)) : words;
  for (const token of tokensOf(spelled, known)) {
    if (token.kind === "positional") {
      positionals.push(token.value);
    } else if (token.kind === "option-terminator") {
      positionals = Object.keys(syntax.args ?? {}).some(isAfterDashes) ? afterDashes : args;
    } else {
      const flag = known.find(({ name }) => name === token.name);
      if (flag === undefined) {
        throw unknownFlag(token.rawName, syntax);
      }
      const isShortWithSign = token.inlineValue === true && !token.rawName.startsWith("--");
      const name = camelCase(flag.name);
      flags[name] = flagValue(flag, isShortWithSign ? token.value?.replace(/^=/, "") : token.value, flags[name]);
    }
  }
  return { args, afterDashes, flags };
}

/** Throws a `CliError` if there are too few or too many arguments. */
export function checkArgs(syntax: Syntax, { args }: Input): void {
  const terms = Object.keys(syntax.args ?? {}).filter((term) => !isAfterDashes(term));
  const missing = terms[args.length];
  if (missing?.startsWith("<")) {
    throw badArgument(`missing required argument '${missing.slice(1, -1)}'`, `${syntax.path} --help`);
  }
  if (args.length > terms.length && !terms.at(-1)?.includes("...")) {
    const hint = `${syntax.path} --help\nan argument with spaces needs double quotes around it`;
    throw badArgument(`too many arguments: got ${args.length}, expected at most ${terms.length}`, hint);
  }
}

function withTwoDashes(word: string, known: readonly FlagSyntax[]): string {
  return known.some(({ name }) => word.split("=")[0] === `-${name}`) ? `-${word}` : word;
}

function isAfterDashes(term: string): boolean {
  return term.startsWith("[-- ");
}

function tokensOf(words: readonly string[], flags: readonly FlagSyntax[]) {
  const options = flags.map(
    ({ name, short, value }) =>
      [name, { type: value === undefined ? "boolean" : "string", ...(short === undefined ? {} : { short }) }] as const,
  );
  return parseArgs({ args: [...words], options: Object.fromEntries(options), strict: false, tokens: true }).tokens;
}

function flagValue({ name, value }: FlagSyntax, text: string | undefined, earlier: unknown): string | boolean | readonly string[] {
  if (value === undefined) {
    return parseSwitch(text ?? "true", `--${name}`);
  }
  if (text === undefined) {
    throw badArgument(`--${name} needs a value`, `--${name} <${value}>`);
  }
  return value.endsWith("...") ? [...(Array.isArray(earlier) ? earlier : []), text] : text;
}

function unknownFlag(typed: string, { flags = {}, args, path }: Syntax): CliError {
  const names = syntaxOf(flags).map(({ name }) => `--${name}`);
  if (names.includes("--lease") && /^--(ttl|expire)/.test(typed)) {
    return badArgument(`unknown option '${typed}'`, `synod lease grant SECONDS\nprints an ID; then ${path} KEY VALUE --lease ID`);
  }
  const dashes = args === undefined ? "" : "\nput -- before arguments that begin with a dash";
  return badArgument(`unknown option '${typed}'`, nearest(typed, names) ?? `${path} --help${dashes}`);
}
