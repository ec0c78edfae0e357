/** A file gives the same text however it was saved, whole or in pieces of any size. */
import { deepEqual, equal, rejects, throws } from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { fc } from "../../base/testing/fast-check.ts";
import { decodeLines, decodeText } from "./decode.ts";

const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
const ENCODINGS: ReadonlyArray<(text: string) => Buffer> = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text}`),
  (text) => utf16(`\ufeff${text}`),
  (text) => utf16(`\ufeff${text}`).swap16(),
];

const piecesOf = (file: Buffer, size: number): readonly Buffer[] =>
  Array.from({ length: Math.ceil(file.length / size) }, (_, at) => file.subarray(at * size, (at + 1) * size));
const linesOf = (pieces: Iterable<Uint8Array>, max?: number) => Readable.from(decodeLines(Readable.from(pieces), "f", max)).toArray();

test("property: encoding, line ends and the size of pieces change nothing", async () => {
  const lines = fc.array(fc.string({ unit: "binary" }).map((line) => line.replace(/[\r\n\0]/g, "")));
  const saved = fc.tuple(lines, fc.constantFrom(...ENCODINGS), fc.constantFrom("\n", "\r\n", "\r"), fc.integer({ min: 1, max: 9 }));
  await fc.assert(
    fc.property(saved, async ([rest, encode, end, size]) => {
      const all = ["GET", ...rest];
      const file = encode(all.join(end) + end);
      equal(decodeText(file, "f"), `${all.join("\n")}\n`);
      deepEqual(await linesOf(piecesOf(file, size)), all);
    }),
    { seed: 1 },
  );
});

const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");
const ZEROS = /^f cannot be read: the text has zero bytes, as in binary data, UTF-32, or UTF-16 without a byte-order mark$/;
const REFUSED: ReadonlyArray<readonly [what: string, file: Buffer, message: RegExp]> = [
  ["UTF-16 without a mark", utf16("a: b\n"), ZEROS],
  ["the same with the high byte first", utf16("a: b\n").swap16(), ZEROS],
  ["UTF-32", latin1("\xff\xfe\0\0a\0\0\0"), ZEROS],
  ["UTF-16 with a byte added", latin1("\xff\xfea\0\n"), /^f cannot be read: the text is not valid UTF-16LE$/],
  [
    "Latin-1",
    Buffer.concat([Buffer.from("é\r\n€\r\n"), latin1("caf\xe9\r\nd\r\n")]),
    /^line 3 of f cannot be read: the text is not valid UTF-8$/,
  ],
  ["half of a character at the end", latin1("a\n\xe9"), /^line 2 of f /],
  ["half of a mark", latin1("\xff"), /^line 1 of f /],
];
for (const [what, file, message] of REFUSED) {
  test(`${what} is refused, whole or in pieces`, async () => {
    const refusal = { message, hint: "saving it as UTF-8" };
    throws(() => decodeText(file, "f"), refusal);
    for (let size = 1; size <= file.length; size++) {
      await rejects(linesOf(piecesOf(file, size)), refusal, `pieces of ${size}`);
    }
  });
}

test("a line without an end stops the reading at the limit", async () => {
  function* endless() {
    yield Buffer.from("short\n");
    for (;;) {
      yield Buffer.from("x".repeat(100));
    }
  }
  await rejects(linesOf(endless(), 1024), /line 2 of f is longer than 1 KiB/);
});
