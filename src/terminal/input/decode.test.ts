/** A file gives the same text however it was saved, whole or in pieces of any size. */
import { deepEqual, equal, rejects, throws } from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.js";
import { decodeLines, decodeText } from "./decode.js";

const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
const ENCODINGS: ReadonlyArray<(text: string) => Buffer> = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text}`),
  (text) => utf16(`\ufeff${text}`),
  (text) => utf16(`\ufeff${text}`).swap16(),
];

const linesOf = (pieces: Iterable<Uint8Array>, max?: number) => Readable.from(decodeLines(Readable.from(pieces), "f", max)).toArray();

test("property: encoding, line ends and the size of pieces change nothing", async () => {
  const lines = fc.array(fc.string({ unit: "binary" }).map((line) => line.replace(/[\r\n]/g, "")));
  const saved = fc.tuple(lines, fc.constantFrom(...ENCODINGS), fc.constantFrom("\n", "\r\n", "\r"), fc.integer({ min: 1, max: 9 }));
  await fc.assert(
    fc.asyncProperty(saved, async ([rest, encode, end, size]) => {
      const all = ["GET", ...rest];
      const file = encode(all.join(end) + end);
      equal(decodeText(file, "f"), `${all.join("\n")}\n`);
      const pieces = Array.from({ length: Math.ceil(file.length / size) }, (_, at) => file.subarray(at * size, (at + 1) * size));
      deepEqual(await linesOf(pieces), all);
    }),
    { seed: 1 },
  );
});

test("UTF-16 needs no mark, and bytes that are not UTF-8 are kept", async () => {
  deepEqual([decodeText(utf16("a: é"), "f"), decodeText(utf16("a: é").swap16(), "f")], ["a: é", "a: é"]);
  deepEqual(await linesOf([Buffer.from("caf\xe9\n\xe9", "latin1")]), ["caf\udce9", "\udce9"]);
  deepEqual(await linesOf([Uint8Array.of(0xe9)]), ["\udce9"]);
});

test("an encoding that cannot be read is named", () => {
  throws(() => decodeText(Uint8Array.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), "f"), /^CliError: f cannot be read: it is UTF-32/);
  throws(() => decodeText(Uint8Array.of(0xff, 0xfe, 0x61, 0, 0x0a), "f"), /it begins as UTF-16/);
});

test("a line without an end stops the reading at the limit", async () => {
  function* endless() {
    yield Buffer.from("short\n");
    for (;;) {
      yield Buffer.from("x".repeat(100));
    }
  }
  await rejects(linesOf(endless(), 1024), /line 2 of f is longer than 1 KiB/);
});
