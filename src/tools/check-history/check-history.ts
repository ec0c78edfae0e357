/**
 * `synod check-history FILE`: says whether a recorded history is linearizable. If not, it lists and draws the operations that prove it. It
 * must never print a verdict on a history that it did not read to the end.
 */

import { createReadStream } from "node:fs";
import { codeOf, messageOf } from "../../base/errors.ts";
import { INPUT_BYTES_MAX, InputTooLarge } from "../../base/limited-input.ts";
import { counted } from "../../base/quantities.ts";
import { byKey, checkHistory } from "../../linearizability/check.ts";
import { explain } from "../../linearizability/explain.ts";
import { type History, HistoryError, HistoryReader, LINE_CHARS_MAX } from "../../linearizability/history-format.ts";
import type { Operation } from "../../linearizability/operation.ts";
import { DEFAULT_LIMITS, type SearchLimits } from "../../linearizability/search.ts";
import { drawTimeline } from "../../linearizability/timeline.ts";
import { answerText, askedText, secondsText, valueText } from "../../linearizability/words.ts";
import { badArgument, badInput, CliError, EXIT } from "../../terminal/errors.ts";
import { textFlag } from "../../terminal/flags.ts";
import { decodeLines } from "../../terminal/input/decode.ts";
import { inputFailure } from "../../terminal/input/file.ts";
import { piecesWithin } from "../../terminal/input/stream.ts";
import { note, printText } from "../../terminal/output/print.ts";
import { showProgress } from "../../terminal/output/status-line.ts";
import { renderTable } from "../../terminal/output/table.ts";
import { harmless } from "../../terminal/output/text.ts";
import { writeThrough } from "../../terminal/output/whole-file.ts";
import type { Job } from "../frame/command.ts";

/** The most operations of a contradiction that are listed. */
const LISTED_MAX = 50;
/** The number of operations between two progress notes. */
const NOTE_EVERY = 50_000;
const STDIN = "-";
/** UTF-8 has up to three bytes for each unit of a string. */
const LINE_BYTES_MAX = 3 * LINE_CHARS_MAX;

/**
 * Resolves to 0 if the history is linearizable, 1 if it is not, 7 if the search gave up. Throws `CliError` if the file is not a history.
 */
export async function runCheckHistory({ args: [file = ""], flags }: Job): Promise<number> {
  const name = file === STDIN ? "stdin" : file;
  const stepsMax = readSteps(textFlag(flags, "steps"));
  const history = await readHistory(file, name);
  const { operations } = history;
  if (operations.length === 0) {
    throw badInput(`${name} holds no operation`, "a file with one JSON object per line: docs/internals/histories.md");
  }
  const result = checkHistory(operations, {
    limits: { stepsMax },
    onProgress: (checked) => showProgress(`${name}: ${checked} of ${operations.length} operations checked`),
  });
  switch (result.kind) {
    case "linearizable":
      await printText(`${name}: linearizable: ${summary(operations)}\n`);
      return EXIT.ok;
    case "gave-up":
      await printText(undecided(name, result.key, result.limit));
      return EXIT.undecided;
    case "not-linearizable":
      await report(name, history, { ...result, svg: textFlag(flags, "svg") ?? (file === STDIN ? undefined : `${file}.svg`) });
      return EXIT.error;
  }
}

function readSteps(text: string | undefined): number {
  if (text === undefined) {
    return DEFAULT_LIMITS.stepsMax;
  }
  const steps = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(steps) || steps === 0) {
    throw badArgument(`--steps ${text} is not a number of steps`, "--steps 100000000");
  }
  return steps;
}

function undecided(name: string, key: string, limit: keyof SearchLimits): string {
  const reached = limit === "stepsMax" ? "its limit of steps" : "its limit of memory";
  return (
    `${name}: undecided: at key ${valueText(key)} the search reached ${reached}; no other key is bad\n` +
    `try: ${limit === "stepsMax" ? "more --steps, or " : ""}a history whose writes have unique values, or with fewer clients on one key\n`
  );
}

type Found = { readonly key: string; readonly contradiction: readonly Operation[]; readonly svg: string | undefined };

async function report(name: string, { operations, originNs }: History, { key, contradiction, svg }: Found): Promise<void> {
  const ofKey = byKey(operations).get(key) ?? [];
  const explanation = explain(contradiction, ofKey);
  const rows = contradiction
    .slice(0, LISTED_MAX)
    .map((one) => [
      `${one.client}`,
      secondsText(one.start),
      one.end === null ? "-" : secondsText(one.end),
      askedText(one.key, one.input),
      answerText(one),
    ]);
  const more = contradiction.length > LISTED_MAX ? `and ${contradiction.length - LISTED_MAX} more\n` : "";
  const origin = originNs === 0n ? "" : `Times are counted from ${originNs} ns.\n`;
  const report =
    `${name}: not linearizable: key ${valueText(key)}, shown by ${contradiction.length} of ${operations.length} operations\n` +
    `${explanation}.\n\n${renderTable(["CLIENT", "ASKED", "ANSWERED", "OPERATION", "ANSWER"], rows)}${more}${origin}`;
  await printText(harmless(report));
  if (svg === undefined) {
    return;
  }
  try {
    writeThrough(svg, drawTimeline({ key, contradiction, history: ofKey, explanation }), 0o666);
    await printText(`Timeline: ${svg}\n`);
  } catch (error) {
    // A failed drawing does not change the exit status, because scripts read the verdict from it.
    note(`The timeline could not be written: ${messageOf(error)}\ntry: --svg with a file that can be written`);
  }
}

function summary(operations: readonly Operation[]): string {
  const count = (outcome: Operation["outcome"]): number => operations.filter((operation) => operation.outcome === outcome).length;
  const keys = new Set(operations.map(({ key }) => key)).size;
  const clients = new Set(operations.map(({ client }) => client)).size;
  return `${counted(operations.length, "operation")} on ${counted(keys, "key")} by ${counted(clients, "client")}, ${count("unknown")} without an answer, ${count("fail")} failed`;
}

async function readHistory(file: string, name: string): Promise<History> {
  const reader = new HistoryReader();
  let last = 0;
  try {
    const pieces = piecesWithin(file === STDIN ? process.stdin : createReadStream(file), INPUT_BYTES_MAX.history);
    for await (const line of decodeLines(pieces, name, LINE_BYTES_MAX)) {
      reader.add(line);
      if (reader.count >= last + NOTE_EVERY) {
        last = reader.count;
        showProgress(`${name}: ${last} operations read`);
      }
    }
    return reader.finish();
  } catch (error) {
    if (error instanceof CliError) {
      throw error;
    }
    if (error instanceof InputTooLarge) {
      throw inputFailure("the history", name, error).with({ hint: "several files, each with all the operations of some of the keys" });
    }
    if (error instanceof HistoryError) {
      throw new CliError(`${name}, ${error.message}`, { exitCode: EXIT.invalidInput, hint: error.remedy, cause: error });
    }
    const reason = codeOf(error) === "EISDIR" ? "it is a directory" : messageOf(error);
    throw new CliError(`${name} could not be read: ${reason}`, {
      exitCode: EXIT.io,
      hint: "synod check-history FILE, or - for stdin",
      cause: error,
    });
  }
}
