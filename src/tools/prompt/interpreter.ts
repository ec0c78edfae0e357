/**
 * The language of the prompt: finds the command of a line, checks its words, runs it. Both the prompt and the piped mode use it,
 * and `synod up` adds its own commands. It must never read from a terminal.
 */

import { nearestCommand } from "../../base/suggest.ts";
import type { StoreClient } from "../../client/client.ts";
import { KV } from "../../client/wire/etcd.ts";
import { outageText } from "../../connect/failures.ts";
import { isServerAway } from "../../connect/refusals.ts";
import { toCliError } from "../../connect/synod-failures.ts";
import { CliError, EXIT } from "../../terminal/errors.ts";
import type { Line } from "../../terminal/output/print.ts";
import { bytesOf, harmless, printable } from "../../terminal/output/text.ts";
import { levelLines, narrowedText, readLevel } from "../keys/browse.ts";
import { parseLine } from "./parse.ts";
import { PromptWatch } from "./watch.ts";

/** A command of the prompt. */
export type ReplCommand = {
  /** In upper case. The user may type it in any case. */
  readonly name: string;
  /** Other words for it. */
  readonly aliases?: readonly string[];
  /** `PUT key value`. */
  readonly usage: string;
  readonly summary: string;
  readonly wordsMin: number;
  readonly wordsMax: number;
  /** Runs it; resolves to the lines for stdout, or the bytes of a value. Rejects with `CliError` or `StoreError`. */
  readonly run: (words: readonly string[], signal: AbortSignal) => Promise<Line>;
};

/** The result of a line: its output, if any, and its error, if it failed. */
export type LineResult = {
  /** An empty text is a result too: the value may be empty. */
  readonly output: Line | undefined;
  readonly error: CliError | undefined;
  /** Whether the line asks to leave. */
  readonly isExit: boolean;
};

/** A line that is no command. Its hint lists the commands. */
export class InvalidCommand extends CliError {}

/** How many keys are remembered for completion. */
export const KEYS_REMEMBERED_MAX = 10_000;

const NOTHING: LineResult = { output: undefined, error: undefined, isExit: false };

/** The commands for keys over `client`, HELP and EXIT, and `more`. */
export class Interpreter {
  readonly commands: readonly ReplCommand[];
  /** Shows a line that belongs to no command, such as a watched change. Set by whoever shows the results. */
  announce: (line: string) => void = () => undefined;
  /** As `announce`, for a line that is no result: a pipe gets it on stderr. */
  remark: (line: string) => void = (line) => this.announce(line);
  /** Lets whoever adds commands name them in the hint of an error. */
  advise: (error: CliError) => CliError = (error) => error;
  /** The prompt has one watch at a time. */
  watch: PromptWatch | undefined;
  private readonly client: StoreClient;
  private readonly keys = new Set<string>();

  constructor(client: StoreClient, more: readonly ReplCommand[] = []) {
    this.client = client;
    client.core.watches.onOutage = (error) => this.remark(error === undefined ? "The watch goes on." : harmless(outageText(error)));
    this.commands = [...this.keyCommands(client), ...this.prefixCommands(client), ...more, this.helpCommand(), EXIT_COMMAND];
  }

  /** Runs one line. Never rejects for a person's mistake or a server's answer. */
  async run(line: string, signal: AbortSignal): Promise<LineResult> {
    const parsed = parseLine(line);
    if ("problem" in parsed) {
      return { ...NOTHING, error: this.invalid(parsed.problem) };
    }
    const [name, ...words] = parsed.words;
    if (name === undefined || name.startsWith("#")) {
      return NOTHING;
    }
    const command = this.find(name);
    if (command === undefined) {
      const guess = nearestCommand(
        name,
        this.commands.flatMap(({ name, aliases = [] }) => [name, ...aliases]),
      );
      return { ...NOTHING, error: this.invalid(guess && `Did you mean ${this.find(guess)?.name}?`) };
    }
    if (words.length < command.wordsMin || words.length > command.wordsMax) {
      return { ...NOTHING, error: this.invalid(`Usage: ${command.usage}${quotesHint(command, words)}`) };
    }
    if (command === EXIT_COMMAND) {
      return { ...NOTHING, isExit: true };
    }
    try {
      return { ...NOTHING, output: await command.run(words, signal) };
    } catch (error) {
      return { ...NOTHING, error: error === signal.reason ? interrupted(command) : this.advise(this.explain(error)) };
    }
  }

  /** For readline: the completions of the word under the cursor, and that word. */
  complete(line: string): [string[], string] {
    const words = line.trimStart().split(/\s+/);
    const last = words.at(-1) ?? "";
    if (words.length <= 1) {
      const matches = this.commands.map((command) => command.name).filter((name) => name.startsWith(last.toUpperCase()));
      return [matches.map((name) => `${last !== "" && last === last.toLowerCase() ? name.toLowerCase() : name} `), last];
    }
    const takesKey = words.length === 2 && ["GET", "PUT", "DELETE", "DEL", "LS", "WATCH"].includes((words[0] ?? "").toUpperCase());
    return [
      takesKey
        ? [...this.keys]
            .filter((key) => key.startsWith(last))
            .sort()
            .map((key) => `${key} `)
        : [],
      last,
    ];
  }

  /** Remembers a key for completion. */
  seen(key: string): void {
    if (this.keys.size < KEYS_REMEMBERED_MAX && !/[\s'"]/.test(key) && printable(key) === key) {
      this.keys.add(key);
    }
  }

  /** A prompt stays with the servers that were named, so the way out of their failure is a prompt at the others. */
  private explain(error: unknown): CliError {
    const { members, endpoints } = this.client.core.caller;
    const others = members.length > 1 ? members.filter((member) => !endpoints.includes(member)) : [];
    const hint = `synod client ${others.join()}\nopens a prompt at the other members of this cluster`;
    return others.length > 0 && isServerAway(error) ? toCliError(error).with({ hint }) : toCliError(error);
  }

  private find(name: string): ReplCommand | undefined {
    const upper = name.toUpperCase();
    return this.commands.find((command) => command.name === upper || command.aliases?.includes(upper) === true);
  }

  private invalid(detail: string | undefined): CliError {
    const valid = this.commands.map((command) => command.usage).join(", ");
    const message = detail === undefined ? "Invalid command." : `Invalid command. ${detail}`;
    return new InvalidCommand(message, { exitCode: EXIT.invalidInput, hint: valid });
  }

  private keyCommands(client: StoreClient): readonly ReplCommand[] {
    const { caller } = client.core;
    return [
      {
        name: "GET",
        usage: "GET key",
        summary: "show the value of a key",
        wordsMin: 1,
        wordsMax: 1,
        run: async ([key = ""], signal) => {
          const value = (await caller.read(KV.range, { key: bytesOf(key) }, { signal })).kvs[0]?.value;
          if (value !== undefined) {
            this.seen(key);
          }
          return value ?? "Key not found.";
        },
      },
      {
        name: "PUT",
        usage: "PUT key value",
        summary: "store a value",
        wordsMin: 2,
        wordsMax: 2,
        run: async ([key = "", value = ""], signal) => {
          const { header } = await caller.write(KV.put, { key: bytesOf(key), value: bytesOf(value) }, { signal });
          await this.watch?.shown(key, header.revision, signal);
          this.seen(key);
          return "OK";
        },
      },
      {
        name: "DELETE",
        aliases: ["DEL"],
        usage: "DELETE key",
        summary: "delete a key",
        wordsMin: 1,
        wordsMax: 1,
        run: async ([key = ""], signal) => {
          const { header, deleted } = await caller.write(KV.deleteRange, { key: bytesOf(key) }, { signal });
          await this.watch?.shown(key, deleted > 0 ? header.revision : 0, signal);
          this.keys.delete(key);
          return "OK";
        },
      },
    ];
  }

  private prefixCommands(client: StoreClient): readonly ReplCommand[] {
    return [
      {
        name: "LS",
        aliases: ["LIST"],
        usage: "LS [prefix]",
        summary: "list keys and folders",
        wordsMin: 0,
        wordsMax: 1,
        run: async ([prefix = ""], signal) => {
          const onNarrowed = (user: string): void => this.announce(narrowedText(user));
          const level = await readLevel(client.core.caller, prefix, { signal, onNarrowed });
          for (const key of [...level.keys()].filter((path) => !path.endsWith("/"))) {
            this.seen(key);
          }
          return (await levelLines(level, prefix)).join("\n") || "No keys.";
        },
      },
      {
        name: "WATCH",
        usage: "WATCH [prefix]",
        summary: "show changes of keys as they happen, while you go on typing",
        wordsMin: 0,
        wordsMax: 1,
        run: async ([prefix = ""], signal) => {
          const revision = await client.revision({ signal });
          this.watch?.stop();
          this.watch = new PromptWatch(client, prefix, revision, (line) => this.announce(line));
          return `Watching ${prefix === "" ? "all keys" : `the keys that begin with ${printable(prefix)}`}. UNWATCH ends it.`;
        },
      },
      {
        name: "UNWATCH",
        usage: "UNWATCH",
        summary: "stop showing changes",
        wordsMin: 0,
        wordsMax: 0,
        run: async () => {
          this.watch?.stop();
          return "OK";
        },
      },
    ];
  }

  private helpCommand(): ReplCommand {
    return {
      name: "HELP",
      aliases: ["?"],
      usage: "HELP",
      summary: "list the commands",
      wordsMin: 0,
      wordsMax: 0,
      run: async () => {
        const widest = Math.max(...this.commands.map((command) => command.usage.length));
        const lines = this.commands.map((command) => `${command.usage.padEnd(widest)}  ${command.summary}`);
        return [
          ...lines,
          "",
          "Put quotes around text with spaces: PUT city 'New York'. Upper and lower case are the same in commands.",
        ].join("\n");
      },
    };
  }
}

const EXIT_COMMAND: ReplCommand = {
  name: "EXIT",
  aliases: ["QUIT"],
  usage: "EXIT",
  summary: "end the prompt",
  wordsMin: 0,
  wordsMax: 0,
  run: async () => "",
};

/** Extra words are usually one value with spaces. */
function quotesHint(command: ReplCommand, words: readonly string[]): string {
  return words.length > command.wordsMax && /key|prefix/.test(command.usage)
    ? ". Put quotes around text with spaces: PUT city 'New York'"
    : "";
}

function interrupted({ name }: ReplCommand): CliError {
  const doubt = name === "PUT" || name === "DELETE" ? "; the write may have been applied, or may be applied later" : "";
  return new CliError(`the request was cancelled${doubt}`, { exitCode: EXIT.unhealthy, hint: "the same command again" });
}
