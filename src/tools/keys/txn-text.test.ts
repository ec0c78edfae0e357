/** The words of a transaction arrive as they were typed. */
import { deepEqual, equal, rejects } from "node:assert/strict";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.ts";
import { ONLY_IN_FULL } from "../../base/testing/run-settings.ts";
import { quote, textOf } from "../../terminal/output/text.ts";
import { readTxn } from "./txn-text.ts";

/** The compared key and value, then the written ones, for the same two words in both places. */
async function wordsOf(key: string, value: string): Promise<readonly string[]> {
  const lines = [`value(${key}) = ${value}`, "", `put -- ${key} ${value}`, "", ""];
  const { compare, success } = await readTxn(
    async () => lines.shift(),
    () => undefined,
  );
  return [compare?.[0], success?.[0]?.requestPut].flatMap((pair) => [pair?.key, pair?.value].map((bytes) => textOf(bytes ?? Buffer.of())));
}

test("a quote counts only at the start of a word", async () => {
  for (const word of ['{"name":"Ada"}', "O'Brien", "rock'n'roll", "a=b", "#", "C:\\new", "caf\udce9", "山田\u3000太郎"]) {
    deepEqual(await wordsOf(word, word), [word, word, word, word]);
  }
  deepEqual(await wordsOf(String.raw`'a) \n'`, String.raw`"\x41\n"`), ["a) \\n", "A\n", "a) \\n", "A\n"]);
});

test("property: any bytes survive", async () => {
  await fc.assert(
    fc.property(fc.uint8Array().map(textOf), fc.string({ unit: "binary" }), async (key, value) => {
      deepEqual(await wordsOf(quote(key), quote(value)), [key, value, key, value]);
    }),
    { seed: 1 },
  );
});

test("a long word is read, and an error quotes only the start of its line", { skip: ONLY_IN_FULL }, async () => {
  const long = "0".repeat(12_000_000);
  equal((await wordsOf("a", `"${long}"`)).join() === `a,${long},a,${long}`, true);
  await rejects(wordsOf("a", `"${long}`), { message: /^line 1, 'value\(a\) = "0{68}\.\.\.': expected a comparison$/ });
});

test("get takes --print-value-only and --stream, which change nothing, as in etcdctl", async () => {
  const txnOf = (line: string) => {
    const lines = ["", line, "", ""];
    return readTxn(
      async () => lines.shift(),
      () => undefined,
    );
  };
  deepEqual(await txnOf("get k --print-value-only --stream"), await txnOf("get k"));
  await rejects(txnOf("get k --hex"), /unknown option/);
});

test("only blank lines may follow, and a writer that keeps its pipe open gets its answer", async () => {
  using _pipe = setInterval(() => {}, 1000); // keeps the process alive, as an open stdin does
  const txnOf = (lines: string[], rest: Promise<undefined>) =>
    readTxn(
      async () => lines.shift() ?? rest,
      () => undefined,
    );
  const whole = ["", "del a", "", ""];
  equal((await txnOf([...whole, "", " "], Promise.resolve(undefined))).success?.length, 1);
  equal((await txnOf([...whole], new Promise(() => {}))).success?.length, 1);
  await rejects(txnOf([...whole, "", "del b"], new Promise(() => {})), /^CliError: line 6 follows the end/);
});
