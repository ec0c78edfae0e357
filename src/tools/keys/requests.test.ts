/** Wrong input to the commands of a store: a sentence names the mistake and the remedy, and no server is asked. */
import { deepEqual, rejects, throws } from "node:assert/strict";
import { test } from "node:test";
import { putOf, rangeOf } from "./requests.ts";
import { readTxn } from "./txn-text.ts";

const FLAGS: ReadonlyArray<readonly [flags: Readonly<Record<string, unknown>>, message: RegExp]> = [
  [{ prefix: true, fromKey: true }, /^--prefix and --from-key exclude each other$/],
  [{ rev: "1.5" }, /^--rev is '1.5'; expected a whole number$/],
  [{ limit: "9223372036854775808" }, /^--limit is '9223372036854775808'; expected/],
  [{ order: "up" }, /^--order is 'up'; expected one of NONE, ASCEND, DESCEND$/],
  [{ consistency: "x" }, /^--consistency is 'x'; expected one of l, s$/],
];

test("flags", () => {
  for (const [flags, message] of FLAGS) {
    throws(() => rangeOf({ args: ["a"], flags }), { name: "CliError", message });
  }
  throws(
    () => putOf({ args: ["a", ""], flags: { lease: "xyz" } }),
    /^CliError: the lease 'xyz' is not an id; expected up to 16 hexadecimal/,
  );
});

const TXNS: ReadonlyArray<readonly [text: string, message: RegExp]> = [
  ["\nput a 1\n", /^the transaction is not complete; an empty line ends each of its three parts$/],
  ["value(a) ~ 1", /^line 1, 'value\(a\) ~ 1': expected a comparison$/],
  ["value(a) >= 1", /: expected a comparison$/],
  ["size(a) = 1", /: expected a comparison$/],
  ["value(a = 1", /: expected a comparison$/],
  ["mod(a) = one", /: the mod is 'one'; expected a whole number$/],
  ["\nput a 1 --ttl 5", /: unknown option '--ttl'$/],
  ["\nput a 'b", /^line 2, .*: the ' at column 7 is never closed$/],
  ["\nput a", /: the value is missing$/],
  ["\nput a b c", /: too many arguments/],
  ["\nmove a b", /: expected a request$/],
];

test("transactions", async () => {
  for (const [text, message] of TXNS) {
    await rejects(
      readTxn(linesOf(text), () => undefined),
      { name: "CliError", message },
    );
  }
  const { compare = [] } = await readTxn(linesOf(`lease("a b") != ff\nval(c)   =   "d) = 'e"\n\n\n\n`), () => undefined);
  deepEqual(
    compare.map(({ key, lease, value }) => [String(key), lease ?? String(value)]),
    [
      ["a b", 255n],
      ["c", "d) = 'e"],
    ],
  );
});

function linesOf(text: string): () => Promise<string | undefined> {
  const lines = text.split("\n");
  return async () => lines.shift();
}
