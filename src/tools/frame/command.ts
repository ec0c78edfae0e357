/** A command line as data. The parser, --help and the shells' completion all read these tables, so they cannot disagree. */

import type { Caller } from "../../client/calls/caller.ts";
import type { CallerOptions } from "../../client/calls/settings.ts";
import type { StoreClient } from "../../client/client.ts";
import type { AdminClient, AdminOptions } from "../../connect/admin-client.ts";
import type { AdminNeed } from "../../connect/client-options.ts";
import type { ConnectionOptions } from "../../connect/options.ts";
import type { CliError } from "../../terminal/errors.ts";
import type { Flags } from "../../terminal/flags.ts";
import type { Result } from "../../terminal/output/print.ts";

/** Terms as --help shows them, each with its description. A term with an empty description works, but is not listed. */
export type Terms = Readonly<Record<string, string>>;

/** What a user types for a command, and what --help says of it. */
type Words = {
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
  /** The command locks or syncs directories, so it refuses to run on Windows. */
  readonly needsUnix?: boolean;
  /** The command gets its words unparsed, as arguments. */
  readonly isRaw?: boolean;
  /** The end of --help. */
  readonly notes?: string;
};

/** The exit status; the default is 0. For a failure, a command throws a `CliError` or lets a `StoreError` pass. */
type Outcome = Promise<number> | Promise<void>;

/** A command on keys or etcd's API. As in etcdctl, each accepts --hex and --write-out. */
export type StoreCommand = Words & {
  readonly needs: "store";
  readonly run: (job: StoreJob) => Outcome;
  /** etcdctl has no timeout for this command, so scripts count on it to wait for the store however late that starts. */
  readonly isPatient?: boolean;
  /** The exit status after a failed request under the name etcdctl, where that has an unusual one. */
  readonly failureStatus?: (flags: Flags) => number | undefined;
};

/**
 * One command, such as `get` or the `grant` of `lease grant`. One that `needs` anything takes the program's `connectionFlags`:
 * - "store": a client of the store;
 * - "admin": an operator's client of Synod's Admin service;
 * - "servers": only those flags, because it chooses its servers or options, and has the job dial them.
 */
export type Command =
  | StoreCommand
  | (Words & { readonly needs: "admin"; readonly run: (job: AdminJob) => Outcome })
  | (Words & { readonly needs?: "servers"; readonly run: (job: Job) => Outcome });

/** A word that needs a second one, such as `lease`. */
export type Group = Pick<Command, "name" | "alias" | "summary" | "notes"> & {
  readonly commands: readonly Command[];
  /** The second word, if the user gives none. Without this, the group prints its help. */
  readonly byDefault?: string;
};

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
  /** Opens a client of Admin, with an operator's flags or with given options. `synodctl` has none. */
  readonly admin?: (from: { readonly flags: Flags; readonly need?: AdminNeed | undefined } | AdminOptions) => Promise<AdminClient>;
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

/** Opens clients of servers that the command has chosen. The frame closes them when the command ends, at the latest. */
export type Dialer = {
  readonly dial: (options: CallerOptions & { readonly endpoints: readonly string[] }) => Caller;
  readonly dialAdmin: (options: AdminOptions) => Promise<AdminClient>;
};

/** One run of a command. */
export type Job = Input &
  Dialer & {
    readonly program: Program;
    /** Prints a result in the format that the user chose. */
    readonly show: (result: Result) => Promise<void>;
  };

/** Nothing is dialled before the first request. */
export type StoreJob = Job & { readonly connection: ConnectionOptions; readonly caller: Caller; readonly client: StoreClient };

/** `admin` may ask for a password, so a command checks its words first. By default it needs root. */
export type AdminJob = Job & { readonly admin: (need?: AdminNeed) => Promise<AdminClient> };

/** The commands that may follow the name of a program or group. */
export function commandsOf(parent: Program | Group): ReadonlyArray<Command | Group> {
  return "sections" in parent ? Object.values(parent.sections).flat() : parent.commands;
}

/** The choices of --write-out. */
export function formatsOf({ formats, needs }: Command): readonly string[] {
  return formats ?? (needs === "store" ? ["simple"] : []);
}

/** The flags of a command, without those for the connection. */
export function ownFlags(command: Command): Terms {
  const flags = command.needs === "store" ? { ...command.flags, "--hex": command.flags?.["--hex"] ?? "" } : command.flags;
  const formats = formatsOf(command);
  const help = formats.length <= 1 ? "" : `${formats.join(", ")} (default ${formats[0]})`;
  return { ...flags, ...(formats.length === 0 ? {} : { "-w, --write-out <format>": help }), "-h, --help": "print help" };
}

/** Every flag that a command takes. */
export function allFlags(program: Program, command: Command): Terms {
  return { ...ownFlags(command), ...(command.needs && program.connectionFlags) };
}
