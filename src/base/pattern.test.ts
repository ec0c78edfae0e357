/** A search for an ASCII text folds only the names that need it. Its list of such characters is checked against all of Unicode. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { Pattern } from "./pattern.ts";
import { utf8Encode } from "./utf8.ts";

/** No character beyond it has a case or a decomposition. */
const CODE_POINT_LAST = 0x2ffff;

function isFound(text: string, name: string): boolean {
  const bytes = utf8Encode(name);
  return new Pattern(utf8Encode(text)).isIn(bytes, 0, bytes.length);
}

test("an ASCII text is found in each character whose capital has it", () => {
  for (let code = 0x80; code <= CODE_POINT_LAST; code++) {
    const character = String.fromCodePoint(code);
    const text = /[ -~]+/.exec(character.toLowerCase().toUpperCase().normalize())?.[0];
    if (text !== undefined) {
      equal(isFound(text, character), true, `${text} in U+${code.toString(16)}`);
    }
  }
  equal(isFound("izm", "i\u0307zmir"), true);
});

test("an ASCII text is found beside other characters, and not in a letter with an accent", () => {
  equal(isFound("/Host", "ключ/hOST"), true);
  equal(isFound("cafe", "caf\u00e9"), false);
});
