/** The command lines as facts: commands with their flags, formats and numbers of arguments, settings, and environment variables. */
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { SETTINGS, variableOf } from "../../../src/main/settings/settings.js";
import { CONNECTION_FLAGS, settingLookup } from "../../../src/tools/common/connect/options.js";
import { type Command, commandsOf, type Group, ownFlags, type Terms } from "../../../src/tools/common/frame/command.js";
import { member } from "../../../src/tools/member/etcdctl-member.js";
import { SYNOD } from "../../../src/tools/programs/program.js";
import { COMMANDS } from "../../../src/tools/programs/shared-commands.js";
import { ROOT } from "../../support/processes.js";
import type { Fact } from "./record.js";

/** A variable that the code reads by its name, or sets for a child. */
const NAMED_VARIABLE = /\S ?"((?:SYNOD|ETCDCTL|ETCD)_[A-Z_]*[A-Z])"|\b(ETCD_[A-Z_]+): /g;
/** Synod sets these for its own processes. */
const INTERNAL = ["SYNOD_UP", "SYNOD_NOTIFY_FD"];

export function commandFacts(): readonly Fact[] {
  return [
    ...commandsOf(SYNOD).flatMap((command) => factsOf("command synod", command)),
    ...[member, ...Object.values(COMMANDS).flat()].flatMap((command) => factsOf("command synodctl", command)),
    ...flagsOf(simulatorFlags()).map((flag): Fact => ["command synod sim", flag]),
    ...flagsOf(SYNOD.connectionFlags).map((flag): Fact => ["connection flags of synod", flag]),
    ...flagsOf(CONNECTION_FLAGS).map((flag): Fact => ["connection flags of synodctl", flag]),
    ...SETTINGS.flatMap(({ name, kind, choices = [kind] }) => choices.map((choice): Fact => [`setting ${name}`, choice])),
    ...variables().map((name): Fact => [`variable ${name}`, "is known"]),
  ];
}

function factsOf(parent: string, command: Command | Group): readonly Fact[] {
  const path = `${parent} ${command.name}`;
  const own = [...(command.alias === undefined ? [] : [`alias ${command.alias}`]), ...("run" in command ? syntaxOf(command) : [])];
  return [...own.map((value): Fact => [path, value]), ...("run" in command ? [] : command.commands.flatMap((one) => factsOf(path, one)))];
}

function syntaxOf(command: Command): readonly string[] {
  const args = Object.keys(command.args ?? {});
  const required = args.filter((term) => term.startsWith("<")).length;
  return [
    ...Array.from({ length: args.length - required + 1 }, (_, more) => `${required + more} args`),
    ...flagsOf(ownFlags(command)),
    ...(command.formats ?? []).map((format) => `-w ${format}`),
    ...(command.connects === true ? ["connection flags"] : []),
  ];
}

/** `-o=` and `--output=` for `-o, --output <format>`. */
function flagsOf(terms: Terms): readonly string[] {
  return Object.keys(terms).flatMap((term) =>
    (term.match(/(?<=^| )-[\w-]+/g) ?? []).map((flag) => (term.includes("<") ? `${flag}=` : flag)),
  );
}

/** `synod sim` passes its words on to a program with a parser of its own. */
function simulatorFlags(): Terms {
  const help = execFileSync(process.execPath, [join(ROOT, "dist/simulator/main.js"), "--help"], { encoding: "utf8" });
  return Object.fromEntries((help.match(/(?<=^ {2})--\S+( <\w+>)?/gm) ?? []).map((term) => [term, ""]));
}

function variables(): readonly string[] {
  const folder = join(ROOT, "dist/synod");
  const code = readdirSync(folder).flatMap((name) => (/\.c?js$/.test(name) ? readFileSync(join(folder, name), "utf8") : []));
  const named = [...code.join("").matchAll(NAMED_VARIABLE)].map(([, read, set]) => read ?? set ?? "");
  // The names of the connection's variables are computed, so they are seen by watching the lookup.
  const looked: string[] = [];
  const environment = new Proxy({}, { get: (_, name) => void looked.push(String(name)) });
  const lookup = settingLookup({}, environment, { text: "localhost", where: "the default" });
  for (const term of Object.keys(CONNECTION_FLAGS).filter((one) => one.startsWith("--"))) {
    lookup(term.replace(/^--| .*/g, ""));
  }
  return [...SETTINGS.map(variableOf), ...named, ...looked].filter((name) => !INTERNAL.includes(name));
}
