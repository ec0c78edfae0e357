/** Case in several scripts. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { contains } from "./contains.ts";

test("a part is found in any case, and spaces count", () => {
  const cases = [
    ["Ärger", "äR", true],
    ["A\u0308rger", "är", true],
    ["Straße", "STRASSE", true],
    ["ΟΔΥΣΣΕΑΣ", "οδυς", true],
    ["İzmir", "izm", true],
    ["Жанна", "жАН", true],
    ["Ann Lee", "n l", true],
    ["AnnLee", "n l", false],
    ["Ann", "ann ", false],
    ["caf\u00e9", "CAFE\u0301", true],
    ["cafe", "caf\u00e9", false],
    ["strasse", "ß", true],
    ["a\\x09b", "\\u0009B", true],
    ["a\\x09b", "x09", false],
  ] as const;
  for (const [text, part, isFound] of cases) {
    equal(contains(text, part), isFound, `${part} in ${text}`);
  }
});
