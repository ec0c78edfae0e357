import type { Caller } from "../client/calls/caller.ts";
import { readContexts } from "../connect/contexts.ts";
import { EXIT } from "../terminal/errors.ts";
import { type Flags, oneOf } from "../terminal/flags.ts";
import { print } from "../terminal/output/print.ts";
import { allFlags, type Command, commandsOf, formatsOf, type Job } from "./frame/command.ts";
import { findCommand, leadingFlags, parseWords, syntaxOf } from "./frame/parse.ts";
import { readLevel } from "./keys/browse.ts";
import { queuesUnder } from "./queue/find.ts";

const KEYS_MAX = 500;
/** The shell is frozen while it waits. */
const TIMEOUT = "1s";
/** The exit status of `__complete` that asks the shell to complete file names. */
const WANTS_FILES = 10;

/** PROGRAM stands for the program's name. A folder gets no space after it, so that the next Tab goes on inside. */
const SCRIPTS = {
  bash: `_PROGRAM() {
  local found item
  found=$("$1" __complete "\${COMP_LINE:0:COMP_POINT}" "$2" </dev/null 2>/dev/null)
  [[ $? == ${WANTS_FILES} ]] && compopt -o default +o nospace 2>/dev/null
  COMPREPLY=()
  while IFS= read -r item; do [[ $item ]] && COMPREPLY+=("$item"); done <<<"$found"
}
complete -o nospace -F _PROGRAM PROGRAM`,
  zsh: `_PROGRAM() {
  local -a found
  found=(\${(f)"$($words[1] __complete "$words[1,CURRENT-1] $QIPREFIX$PREFIX" </dev/null 2>/dev/null)"})
  (( $? == ${WANTS_FILES} )) && { _files; return }
  compadd -S '' -- \${(M)found:#*/}
  compadd -- \${found:#*/}
  (( $#found ))
}
compdef _PROGRAM PROGRAM`,
  fish: `function __PROGRAM_complete
  set -l words (commandline -opc)
  $words[1] __complete (commandline -cp | string collect) </dev/null 2>/dev/null
  test $status = ${WANTS_FILES}; and __fish_complete_path (commandline -ct)
end
complete -c PROGRAM -f -a '(__PROGRAM_complete)'`,
};

/** Prints the script for a shell. */
export const completion: Command = {
  name: "completion",
  summary: "print a shell script that completes commands, flags and keys",
  args: { "<bash|zsh|fish>": "the shell" },
  notes: `
Add one line to the shell's start-up file:
  ~/.bashrc                   eval "$(synod completion bash)"
  ~/.zshrc, after compinit    eval "$(synod completion zsh)"
  ~/.config/fish/config.fish  synod completion fish | source`,
  async run({ args: [shell = ""], program }) {
    await print([SCRIPTS[oneOf(shell, "the shell", ["bash", "zsh", "fish"])].replaceAll("PROGRAM", program.name)]);
  },
};

/** Takes the line up to the cursor and prints the candidates for its last word. bash also passes the text that it is going to replace. */
export const complete: Command = {
  name: "__complete",
  summary: "",
  isRaw: true,
  async run(job) {
    const [line = "", replaced] = job.args;
    const { words, last, isInQuotes } = splitLine(line);
    const [flag = ""] = /^--[\w-]+=/.exec(last) ?? [];
    const found = await candidates(job, [...words.slice(1), ...(flag === "" ? [] : [flag.slice(0, -1)])], last.slice(flag.length));
    if (found === "files") {
      return WANTS_FILES;
    }
    const matches = found.map((word) => flag + word).filter((word) => word.startsWith(last) && !/(?! )[\p{C}\p{Z}]/u.test(word));
    // A lone backslash at the cursor would cancel the first escape of the ending.
    const kept = replaced?.replace(/(\\.)|\\$/gs, "$1");
    await print(kept === undefined ? matches : matches.flatMap((word) => endingForBash(word, last, isInQuotes)).map((end) => kept + end));
    return EXIT.ok;
  },
};

async function candidates(job: Job, before: readonly string[], typed: string): Promise<readonly string[] | "files"> {
  const { program } = job;
  const { target, words, path } = findCommand(program, before);
  const command = "run" in target ? target : undefined;
  const flags = command === undefined ? leadingFlags(program) : allFlags(program, command);
  const known = syntaxOf(flags);
  const open = known.find(({ name, short, value }) => value !== undefined && [`--${name}`, `-${short}`].includes(before.at(-1) ?? ""));
  if (open !== undefined) {
    return open.name === "write-out"
      ? command === undefined
        ? []
        : formatsOf(command)
      : valuesFor(open.name === "context" ? open.name : (open.value ?? ""));
  }
  if (typed.startsWith("-") && !words.includes("--")) {
    return known.map(({ name }) => `--${name}`);
  }
  if (!("run" in target)) {
    return commandsOf(target).flatMap(({ name, summary }) => (summary === "" ? [] : name));
  }
  const input = parseWords({ path, flags }, words);
  const name = Object.keys(target.args ?? {})[input.args.length]?.slice(1, -1) ?? "";
  if (name.startsWith("queue")) {
    return await queuesFor(job, input.flags, typed);
  }
  return ["key", "range_end", "prefix"].includes(name) ? await keysFor(job, input.flags, typed) : valuesFor(name);
}

/** Judges by the name that the value has in --help. */
function valuesFor(name: string): readonly string[] | "files" {
  if (name === "context") {
    return [...readContexts(process.env).contexts.keys()];
  }
  return /file|dir|command|^url$/.test(name) ? "files" : name.includes("|") ? name.split("|") : [];
}

async function keysFor(job: Job, flags: Flags, prefix: string): Promise<readonly string[]> {
  return [...(await readLevel(await callerOf(job, flags), prefix, { enough: KEYS_MAX })).keys()];
}

async function queuesFor(job: Job, flags: Flags, prefix: string): Promise<readonly string[]> {
  const caller = await callerOf(job, flags);
  return await queuesUnder(caller, prefix, { signal: AbortSignal.timeout(caller.settings.timeoutMs) });
}

async function callerOf({ program, dial }: Job, flags: Flags): Promise<Caller> {
  const options = await program.connection({ commandTimeout: TIMEOUT, ...flags });
  return dial({ ...options, waitForStartMs: 0 });
}

/** Splits at spaces and removes quotes and backslashes, without expanding anything. `last` is the word at the cursor. */
function splitLine(line: string): { words: readonly string[]; last: string; isInQuotes: boolean } {
  const words: string[] = [];
  let last = "";
  let isInQuotes = false;
  for (const [piece, escaped, , quoted, closing] of line.trimStart().matchAll(/\\(.?)|(["'])(.*?)(\2|$)|\s+|./gs)) {
    isInQuotes = closing === "";
    if (piece.trim() === "") {
      words.push(last);
      last = "";
    } else {
      last += escaped ?? quoted ?? piece;
    }
  }
  return { words, last, isInQuotes };
}

/** bash inserts text as it is, so it is escaped here. Inside quotes, words that would need escaping are left out. */
function endingForBash(word: string, typed: string, isInQuotes: boolean): readonly string[] {
  const ending = word.slice(typed.length);
  if (isInQuotes) {
    return /["'$`\\!]/.test(word) ? [] : [ending];
  }
  return [ending.replace(/[^\w/.,:=@%+\x80-\uffff-]/g, "\\$&") + (word.endsWith("/") ? "" : " ")];
}
