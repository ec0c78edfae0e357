/** Long inputs hash alike with and without WebAssembly: stored digests must not depend on it. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { buildSync } from "esbuild";
import { LONG_BYTES, mixLong } from "./hash-lanes.ts";
import { hashBytes } from "./hash64.ts";

function hashesBy(hash: typeof hashBytes, long: number): string[] {
  const bytes = Buffer.from(Int32Array.from({ length: 20_000 }, (_, i) => Math.imul(i * i + 1, 0x9e3779b1)).buffer);
  const lengths = [long, 16_384, 70_000].flatMap((around) => Array.from({ length: 19 }, (_, i) => around - 1 + i));
  return lengths.map((length, i) => hash(bytes.subarray(i, i + length), i % 3));
}

test("WebAssembly mixes all whole steps of a long input", () => {
  assert.equal(mixLong({ high: 0, low: 0 }, new Uint8Array(40_015)), 40_000);
});

test("a runtime without WebAssembly gets the same hashes, at any length and offset", () => {
  // Node itself needs WebAssembly to strip types.
  const bundled = buildSync({ entryPoints: [`${import.meta.dirname}/hash64.ts`], bundle: true, globalName: "hash64", write: false });
  const script = `
    delete globalThis.WebAssembly;
    ${bundled.outputFiles[0]?.text}
    console.log(JSON.stringify((${hashesBy})(hash64.hashBytes, ${LONG_BYTES})));`;
  const portable = JSON.parse(execFileSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8" }));
  assert.deepEqual(hashesBy(hashBytes, LONG_BYTES), portable);
});
