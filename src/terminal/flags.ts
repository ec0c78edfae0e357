/** Reads the values of flags and variables. A wrong value throws a `CliError` that names its origin. It must never guess. */
import { ambiguityNote, parseDuration } from "../base/quantities.ts";
import { badArgument } from "./errors.ts";

/** Parsed flags by their camelCase names. */
export type Flags = Readonly<Record<string, unknown>>;

/** Variables as `process.env` has them. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** `sortBy` for `sort-by`. */
export function camelCase(name: string): string {
  return name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

/** The text of a flag; undefined if it was not given, or is a switch. */
export function textFlag(flags: Flags, name: string): string | undefined {
  const value = flags[name];
  return typeof value === "string" ? value : undefined;
}

/** The texts of a flag that may be repeated. */
export function listFlag(flags: Flags, name: string): readonly string[] {
  return [flags[name] ?? []].flat().map(String);
}

/** Whether the switch `name` is on. */
export function isSet(flags: Flags, name: string): boolean {
  return flags[name] === true;
}

/** The whole number of the flag `--name`, if it was given. */
export function numberFlag(flags: Flags, name: string, min = 0): number | undefined {
  const text = textFlag(flags, camelCase(name));
  const number = text === undefined ? undefined : wholeNumber(text, `--${name}`);
  if (number !== undefined && number < min) {
    throw badArgument(`--${name} is '${text}'; expected at least ${min}`, `--${name} ${min}`);
  }
  return number;
}

/** The value of a variable; undefined if it is not set or empty. */
export function variable(environment: Environment, name: string): string | undefined {
  return environment[name] || undefined;
}

/** Reads a number that is not negative. `where` names its origin. */
export function wholeNumber(text: string, where: string, example = `${where} 1`): number {
  if (!/^[0-9]+$/.test(text) || !Number.isSafeInteger(Number(text))) {
    throw badArgument(`${where} is '${text}'; expected a whole number`, example);
  }
  return Number(text);
}

/** The choice that `text` names, in upper or lower case. */
export function oneOf<T extends string>(text: string, where: string, choices: readonly T[]): T {
  const choice = choices.find((one) => one.toLowerCase() === text.toLowerCase());
  if (choice === undefined) {
    throw badArgument(`${where} is '${text}'; expected one of ${choices.join(", ")}`, `${where} ${choices[0]}`);
  }
  return choice;
}

/** Reads true or false in the spellings that etcdctl accepts. */
export function parseSwitch(text: string, where: string): boolean {
  if (!/^(1|t|true|0|f|false)$/i.test(text)) {
    throw badArgument(`${where} is '${text}'; expected true or false`, `${where}=true`);
  }
  return /^[1t]/i.test(text);
}

/** Reads a duration above zero, in milliseconds. */
export function parseTimeout(text: string, where: string, exampleMs: number): number {
  const ms = parseDuration(text);
  if (ms === undefined || ms <= 0) {
    throw badArgument(
      `${where} is '${text}'${ambiguityNote(text)}; expected a duration above zero with its unit, such as 5s or 500ms`,
      `${where}=${exampleMs / 1000}s`,
    );
  }
  return ms;
}
