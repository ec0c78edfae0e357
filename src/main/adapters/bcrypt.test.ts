/** Our bcrypt against bcryptjs, with which releases up to 0.8.0 made and checked their hashes. */
import { equal, notEqual, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import { compareSync, hashSync } from "bcryptjs";
import { fc } from "../../base/testing/fast-check.js";
import { bcryptOf } from "./bcrypt.js";

const COST = 4;
const VERSION_LENGTH = "$2b$".length;

const password = fc.string({ unit: fc.constantFrom("a", "b", "\0", "ÿ", "語", "😀"), maxLength: 80, size: "max" });
const salt = fc.stringMatching(/^\$2[aby]\$04\$[./A-Za-z0-9]{22}$/);

test("property: each password and salt give the hash of bcryptjs, which also accepts our new hashes", async () => {
  const edges = ["", "\0", "a\0b", "a".repeat(71), "a".repeat(72), "a".repeat(73), `${"a".repeat(71)}語`];
  await fc.assert(
    fc.asyncProperty(password, salt, async (text, settings) => {
      const old = hashSync(text, settings);
      equal((await bcryptOf(text, old)).slice(VERSION_LENGTH), old.slice(VERSION_LENGTH));
      ok(compareSync(text, await bcryptOf(text, COST)));
    }),
    { numRuns: 100, examples: edges.map((text) => [text, `$2b$04$${"9".repeat(22)}`]) },
  );
});

test("each new hash has a salt of its own, and a text that is no hash is refused", async () => {
  notEqual(await bcryptOf("a", COST), await bcryptOf("a", COST));
  await rejects(bcryptOf("a", "$1$md5"), /not one of bcrypt/);
});
