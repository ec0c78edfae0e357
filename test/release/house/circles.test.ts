/**
 * No files import each other in a circle, types included: a reader can begin at the bottom and never has to know what comes above.
 */
import assert from "node:assert/strict";
import { posix } from "node:path";
import { test } from "node:test";
import { readTexts } from "./texts.ts";

/** Each file with the files that it imports. */
type Imports = ReadonlyMap<string, readonly string[]>;

function importsOf(texts: readonly { readonly path: string; readonly text: string }[]): Imports {
  const target = (path: string, name: string): string => posix.join(posix.dirname(path), name);
  return new Map(
    texts.map(({ path, text }) => [path, [...text.matchAll(/\bfrom "(\.[^"]+)"/g)].map(([, name = ""]) => target(path, name))]),
  );
}

/** The files that are part of a circle or lead to one: what is left when files that import none of the rest are taken away, again and again. */
function circular(imports: Imports): readonly string[] {
  const left = new Map(imports);
  for (let before = -1; before !== left.size;) {
    before = left.size;
    for (const [path, imported] of left) {
      if (!imported.some((one) => left.has(one))) {
        left.delete(path);
      }
    }
  }
  return [...left.keys()];
}

test("no circle of imports", () => {
  const sources = readTexts().filter(({ path }) => /\.tsx?$/.test(path));
  assert.ok(sources.length > 400, `${sources.length} found`);
  assert.deepEqual(circular(importsOf(sources)), []);
});

test("the folders of the server import only those below them", () => {
  const order = "start . bandwidth lease snapshots upkeep watch requests monitors meters recording loop lifecycle terms".split(" ");
  const isOfServer = (path: string) => path.startsWith("src/core/server/") && !/\.test\.ts$|\/testing\//.test(path);
  const rankOf = (path: string) => order.indexOf(posix.dirname(posix.relative("src/core/server", path)));
  const imports = [...importsOf(readTexts().filter(({ path }) => isOfServer(path)))];
  assert.equal(new Set(imports.map(([path]) => rankOf(path))).size, order.length, "give a new folder its place in the order");
  const upward = imports.flatMap(([path, all]) => all.filter((to) => isOfServer(to) && rankOf(to) < rankOf(path)).map((to) => [path, to]));
  assert.deepEqual(upward, []);
});

test("a circle is found, and what stands below it is not blamed", () => {
  const texts = [
    { path: "src/a.ts", text: 'import { b } from "./b.ts";' },
    { path: "src/b.ts", text: 'import type { A } from "./a.ts";\nimport { c } from "./x/c.ts";' },
    { path: "src/x/c.ts", text: 'import { assert } from "node:assert";' },
  ];
  assert.deepEqual(circular(importsOf(texts)), ["src/a.ts", "src/b.ts"]);
});
