/**
 * Reads a transaction in etcdctl's form: comparisons, requests if all of them hold, requests if not. An empty line ends each part.
 * It must never guess: a line that is not understood ends the command before anything is sent.
 */

import { formatBytes } from "../../base/quantities.ts";
import { quoteEnd } from "../../base/quote-end.ts";
import { COMPARE_RESULT, COMPARE_TARGET, type Compare, type RequestOp, type TxnRequest } from "../../client/wire/etcd.ts";
import { badInput, CliError } from "../../terminal/errors.ts";
import { wholeNumber } from "../../terminal/flags.ts";
import { LINE_BYTES_MAX } from "../../terminal/input/decode.ts";
import { splitWords } from "../../terminal/input/words.ts";
import { bytesOf, printable, unquote } from "../../terminal/output/text.ts";
import type { Command, Input } from "../frame/command.ts";
import { checkArgs, parseWords } from "../frame/parse.ts";
import { DEL, deleteOf, GET, leaseOf, PUT, putOf, rangeOf } from "./requests.ts";

type NextLine = () => Promise<string | undefined>;
type NextNumbered = () => Promise<{ readonly line: string | undefined; readonly number: number }>;

/** As in etcdctl, only ASCII separates words: a no-break space is text. */
const DIALECT = { unquote, bareWord: /[^ \t\f\v]*/y, hasComments: false };
/** etcdctl takes these two flags of `get` in a transaction too, where they have no effect. */
const GET_IN_TXN = { ...GET, flags: { ...GET.flags, "--print-value-only": "", "--stream": "" } };
/** An error quotes this many characters of its line. */
const QUOTED_LENGTH_MAX = 80;
/** A server can be set to take 65,536 operations in each of the three parts. */
const LINES_MAX = 200_000;
/** A writer may keep its pipe open until it has the answer. After this long a silence, it has nothing more to send. */
const OPEN_PIPE_MS = 200;
const RESULTS: Readonly<Record<string, number>> = {
  "=": COMPARE_RESULT.equal,
  "!=": COMPARE_RESULT.notEqual,
  ">": COMPARE_RESULT.greater,
  "<": COMPARE_RESULT.less,
};

/** `prompt` gets the heading of each part. `isTyped`: a person types the lines, so nothing is read after the transaction. */
export async function readTxn(nextLine: NextLine, prompt: (heading: string) => unknown, isTyped = false): Promise<TxnRequest> {
  let [number, length] = [0, 0];
  const next = async () => {
    const line = await nextLine();
    length += line?.length ?? 0;
    if (++number > LINES_MAX || length > LINE_BYTES_MAX) {
      throw badInput(`the transaction has more than ${LINES_MAX} lines or ${formatBytes(LINE_BYTES_MAX)}`, "several smaller ones");
    }
    return { line: line?.trim(), number };
  };
  prompt("compares:");
  const compare = await readPart(next, compareOf);
  prompt("success requests (get, put, del):");
  const success = await readPart(next, requestOf);
  prompt("failure requests (get, put, del):");
  const failure = await readPart(next, requestOf);
  if (!isTyped) {
    await refuseRest(next);
  }
  return { compare, success, failure };
}

/** One empty line too many moves requests out of the transaction, which must not run without them. */
async function refuseRest(next: NextNumbered): Promise<void> {
  const { setTimeout: delay } = process.getBuiltinModule("node:timers/promises");
  for (;;) {
    const rest = await Promise.race([next(), delay(OPEN_PIPE_MS, undefined, { ref: false })]);
    if (rest?.line === undefined) {
      return;
    }
    if (rest.line !== "") {
      const hint = "one transaction for each command, with no empty line inside of a part";
      throw badInput(`line ${rest.number} follows the end of the transaction, which is its third empty line`, hint);
    }
  }
}

/** Reads the words after a line's first one. Double quotes have the escapes of Go. */
export function parseRequestLine(line: string, command: Pick<Command, "args" | "flags">): Input {
  const parsed = splitWords(line, DIALECT);
  if ("problem" in parsed) {
    throw badInput(parsed.problem, '"WORD"\nwith \\" for each quote inside of it');
  }
  const [name, ...words] = parsed.words;
  const syntax = { ...command, path: `synod ${name}` };
  const input = parseWords(syntax, words);
  checkArgs(syntax, input);
  return input;
}

/** The end of the input does not end a part, because its writer may have failed halfway. */
async function readPart<T>(next: NextNumbered, parse: (line: string) => T): Promise<T[]> {
  const part: T[] = [];
  for (let { line, number } = await next(); line !== undefined; { line, number } = await next()) {
    if (line === "") {
      return part;
    }
    try {
      part.push(parse(line));
    } catch (error) {
      const shown = printable(line.length > QUOTED_LENGTH_MAX ? `${line.slice(0, QUOTED_LENGTH_MAX)}...` : line);
      throw error instanceof CliError ? badInput(`line ${number}, '${shown}': ${error.message}`, error.hint ?? "synod txn --help") : error;
    }
  }
  throw badInput("the transaction is not complete; an empty line ends each of its three parts", "synod txn --help\nhas an example");
}

/** Reads `target(key) operator operand`. */
function compareOf(line: string): Compare {
  const [opening = "", target] = /^(\w+)\(/.exec(line) ?? [];
  const key = leadingWord(line.slice(opening.length), /^[^ \t)]*/);
  const rest = line.slice(opening.length + key.length);
  const [middle = "", operator = ""] = /^\)\s*(!?=|<|>)\s*/.exec(rest) ?? [];
  const operand = leadingWord(rest.slice(middle.length), /^(?!=)[^ \t]*/);
  const isComplete = key !== "" && middle !== "" && operand !== "" && middle.length + operand.length === rest.length;
  return { key: bytesOf(unquoted(key)), result: RESULTS[operator], ...targetOf(isComplete ? target : undefined, unquoted(operand)) };
}

/** The quoted word at the start of `text`, or else the match of `bare`. Empty if there is none. */
function leadingWord(text: string, bare: RegExp): string {
  return /^["']/.test(text) ? text.slice(0, quoteEnd(text, 0) ?? 0) : (bare.exec(text)?.[0] ?? "");
}

function targetOf(target: string | undefined, operand: string): Compare {
  const number = (): number => wholeNumber(operand, `the ${target}`, `${target}("KEY") = "1"`);
  switch (target) {
    case "ver":
    case "version":
      return { target: COMPARE_TARGET.version, version: number() };
    case "c":
    case "create":
      return { target: COMPARE_TARGET.create, createRevision: number() };
    case "m":
    case "mod":
      return { target: COMPARE_TARGET.mod, modRevision: number() };
    case "val":
    case "value":
      return { target: COMPARE_TARGET.value, value: bytesOf(operand) };
    case "lease":
      return { target: COMPARE_TARGET.lease, lease: leaseOf(operand) };
    default:
      throw badInput("expected a comparison", 'value("KEY") = "VALUE"\nor version, create, mod or lease of a key, with =, !=, < or >');
  }
}

function requestOf(line: string): RequestOp {
  switch (line.split(/\s/)[0]) {
    case "get":
      return { requestRange: rangeOf(parseRequestLine(line, GET_IN_TXN)) };
    case "put":
      return { requestPut: putOf(parseRequestLine(line, PUT)) };
    case "del":
      return { requestDeleteRange: deleteOf(parseRequestLine(line, DEL)) };
    default:
      throw badInput("expected a request", "get KEY, put KEY VALUE or del KEY\nwith the flags of these commands");
  }
}

function unquoted(word: string): string {
  return word.startsWith('"') ? unquote(word) : word.startsWith("'") ? word.slice(1, -1) : word;
}
