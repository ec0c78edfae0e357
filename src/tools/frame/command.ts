/** A command line as data. The parser, --help and the shells' completion all read these tables, so they cannot disagree. */

import type { ConnectionOptions } from "../../connect/options.ts";
import type { CliError } from "../../terminal/errors.ts";
import type { Flags } from "../../terminal/flags.ts";

/** Terms as --help shows them, each with its description. A term with an empty description works, but is not listed. */
export type Terms = Readonly<Record<string, string>>;

/** One command, such as `get` or the `grant` of `lease grant`. */
export type Command = {
  readonly name: string;
  readonly alias?: string;
  /** One line for the list of commands. An empty one hides the command. */
  readonly summary: string;
  /** In order: `<required>`, `[optional]`, `[more...]`. A last `[-- words...]` takes the words after two dashes. */
  readonly args?: Terms;
  /** Such as `--prefix` or `-o, --output <format>`. A flag with `<values...>` may be repeated. */
  readonly flags?: Terms;
  /** A long flag may also be written with one dash, as Go programs allow. */
  readonly takesOneDash?: boolean;
  /** The choices of --write-out. The first one is the default. */
  readonly formats?: readonly string[];
  /** The command talks to servers, so it also takes the program's `connectionFlags`. */
  readonly connects?: boolean;
  /** The command locks or syncs directories, so it refuses to run on Windows. */
  readonly needsUnix?: boolean;
  /** The command gets its words unparsed, as arguments. */
  readonly isRaw?: boolean;
  /** The end of --help. */
  readonly notes?: string;
  /** Gives the exit status. */
  readonly run: (invocation: Invocation) => Promise<number>;
};

/** A word that needs a second one, such as `lease`. */
export type Group = Pick<Command, "name" | "alias" | "summary" | "notes"> & { readonly commands: readonly Command[] };

/** Commands under their headings in --help. */
export type Sections = Readonly<Record<string, ReadonlyArray<Command | Group>>>;

/** Everything that differs between `synodctl` and `synod`. */
export type Program = {
  readonly name: string;
  readonly summary: string;
  readonly notes: string;
  readonly sections: Sections;
  readonly connectionFlags: Terms;
  /** A command may be cut short, as long as no other begins in the same way. */
  readonly takesAbbreviations?: boolean;
  readonly version: () => string;
  /** Finds the servers that a command is meant for. */
  readonly connection: (flags: Flags) => Promise<ConnectionOptions>;
  /** Words an expected failure for the user. Undefined for any other error. */
  readonly explain: (error: unknown) => CliError | undefined;
};

/** The words of a command line after the command's name. */
export type Input = {
  readonly args: readonly string[];
  /** The words of `[-- words...]`. */
  readonly afterDashes: readonly string[];
  readonly flags: Flags;
};

/** The argument of `Command.run`. */
export type Invocation = Input & { readonly program: Program };

/** The commands that may follow the name of a program or group. */
export function commandsOf(parent: Program | Group): ReadonlyArray<Command | Group> {
  return "sections" in parent ? Object.values(parent.sections).flat() : parent.commands;
}

/** The flags of a command, without those for the connection. */
export function ownFlags({ flags, formats }: Pick<Command, "flags" | "formats">): Terms {
  const help = formats === undefined || formats.length === 1 ? "" : `${formats.join(", ")} (default ${formats[0]})`;
  return { ...flags, ...(formats === undefined ? {} : { "-w, --write-out <format>": help }), "-h, --help": "print help" };
}

/** Every flag that a command takes. */
export function allFlags(program: Program, command: Command): Terms {
  return { ...ownFlags(command), ...(command.connects === true ? program.connectionFlags : {}) };
}
