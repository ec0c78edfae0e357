/** Asks the user before a step that is hard to undo. */
import { createInterface } from "node:readline/promises";
import { CliError, EXIT, refusal } from "./errors.ts";
import { type Flags, isSet } from "./flags.ts";

/** The question is `Type "WORD" to PURPOSE`. `otherwise` is the error for any other answer. */
type Question = { readonly word: string; readonly purpose: string; readonly otherwise: string };

/** Throws a `CliError` unless the user types the word, or has given --yes. */
export async function confirm(flags: Flags, { word, purpose, otherwise }: Question): Promise<void> {
  if (isSet(flags, "yes")) {
    return;
  }
  if (!process.stdin.isTTY) {
    throw refusal(`${otherwise}: confirmation needs a terminal`, "--yes, if you agree");
  }
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  // Ctrl-C and Ctrl-D are answers too.
  const answer = await terminal.question(`Type "${word}" to ${purpose}: `).catch(() => "");
  terminal.close();
  if (answer.trim() !== word) {
    throw new CliError(otherwise, { exitCode: EXIT.error });
  }
}
