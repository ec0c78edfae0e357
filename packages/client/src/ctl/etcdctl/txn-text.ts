/**
 * Reads a transaction in etcdctl's form: comparisons, requests if all of them hold, requests if not. An empty line ends each part.
 * It must never guess: a line that is not understood ends the command before anything is sent.
 */
import { COMPARE_RESULT, COMPARE_TARGET, type Compare, type RequestOp, type TxnRequest } from "../../wire/etcd.js";
import type { Command, Input } from "../frame/command.js";
import { badInput, CliError } from "../frame/errors.js";
import { wholeNumber } from "../frame/flags.js";
import { checkArgs, parseWords } from "../frame/parse.js";
import { bytesOf, unquote } from "../output/text.js";
import { DEL, deleteOf, GET, leaseOf, PUT, putOf, rangeOf } from "./requests.js";

type NextLine = () => Promise<string | undefined>;

const QUOTED = String.raw`"(?:[^"\\]|\\.)*"|'[^']*'`;
const COMPARISON = String.raw`^(\w+)\((${QUOTED}|[^\s"')]+)\)\s*(!?=|<|>)\s*(${QUOTED}|[^\s"'=]+)$`;
const RESULTS: Readonly<Record<string, number>> = {
  "=": COMPARE_RESULT.equal,
  "!=": COMPARE_RESULT.notEqual,
  ">": COMPARE_RESULT.greater,
  "<": COMPARE_RESULT.less,
};

/** Reads no further than to the end of the transaction. `prompt` gets the heading of each part. */
export async function readTxn(nextLine: NextLine, prompt: (heading: string) => unknown): Promise<TxnRequest> {
  prompt("compares:");
  const compare = await readPart(nextLine, compareOf);
  prompt("success requests (get, put, del):");
  const success = await readPart(nextLine, requestOf);
  prompt("failure requests (get, put, del):");
  return { compare, success, failure: await readPart(nextLine, requestOf) };
}

/** Reads the words after a line's first one. Quotes count only at the start of a word, so `{"a":1}` keeps its own. */
export function parseRequestLine(line: string, command: Pick<Command, "args" | "flags">): Input {
  const [name, ...words] = Array.from(line.matchAll(new RegExp(`(${QUOTED})|\\S+`, "g")), ([word, quoted]) => {
    if (quoted === undefined && /^["']/.test(word)) {
      throw badInput("a quote is not closed", `${word[0]} at the end of the word`);
    }
    return unquoted(word);
  });
  const syntax = { ...command, path: `synod ${name}` };
  const input = parseWords(syntax, words);
  checkArgs(syntax, input);
  return input;
}

/** The end of the input does not end a part, because its writer may have failed halfway. */
async function readPart<T>(nextLine: NextLine, parse: (line: string) => T): Promise<T[]> {
  const part: T[] = [];
  for (let line = await nextLine(); line !== undefined; line = await nextLine()) {
    if (line.trim() === "") {
      return part;
    }
    try {
      part.push(parse(line.trim()));
    } catch (error) {
      throw error instanceof CliError
        ? badInput(`in the line '${line.trim()}': ${error.message}`, error.hint ?? "synod txn --help")
        : error;
    }
  }
  throw badInput("the transaction is not complete; an empty line ends each of its three parts", "synod txn --help\nhas an example");
}

function compareOf(line: string): Compare {
  const [, target, key = "", operator = "", operand = ""] = new RegExp(COMPARISON).exec(line) ?? [];
  return { key: bytesOf(unquoted(key)), result: RESULTS[operator], ...targetOf(target, unquoted(operand)) };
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
      return { requestRange: rangeOf(parseRequestLine(line, GET)) };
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
