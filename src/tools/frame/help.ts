/** The text of --help, made from the tables of command.ts. It must never list a hidden command or flag. */
import { asTyped } from "../../terminal/as-typed.ts";
import { type Command, type Group, ownFlags, type Program, type Terms } from "./command.ts";
import type { Found } from "./parse.ts";

/** The help of a program, a group or a command. */
export function renderHelp(program: Program, { target, path }: Found): string {
  const usage = "run" in target ? ["[options]", ...listed(target.args ?? {}).map(([term]) => term)] : ["[options]", "[command]"];
  const lists = Object.entries(listsOf(program, target))
    .map(([title, terms]) => ({ title, rows: listed(terms) }))
    .filter(({ rows }) => rows.length > 0);
  const width = Math.max(...lists.flatMap(({ rows }) => rows.map(([term]) => term.length)));
  const paragraphs = [
    `Usage: ${path} ${usage.join(" ")}`,
    target.summary,
    ...lists.map(({ title, rows }) => [`${title}:`, ...rows.map(([term, help]) => `  ${term.padEnd(width)}  ${help}`)].join("\n")),
    target.notes?.trim(),
  ];
  return asTyped(`${paragraphs.filter(Boolean).join("\n\n")}\n`);
}

function listsOf(program: Program, target: Found["target"]): Readonly<Record<string, Terms>> {
  if ("run" in target) {
    return { Arguments: target.args ?? {}, Options: ownFlags(target), Connection: target.needs ? program.connectionFlags : {} };
  }
  const sections = "sections" in target ? target.sections : { Commands: target.commands };
  return Object.fromEntries(Object.entries(sections).map(([title, commands]) => [title, summariesOf(commands)]));
}

function listed(terms: Terms): ReadonlyArray<readonly [term: string, help: string]> {
  return Object.entries(terms).filter(([, help]) => help !== "");
}

function summariesOf(commands: ReadonlyArray<Command | Group>): Terms {
  return Object.fromEntries(commands.map(({ name, summary }) => [name, summary]));
}
