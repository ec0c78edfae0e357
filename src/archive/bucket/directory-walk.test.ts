/** The walk, with batches so small that each folder is read several times, against a sorted list of the same names. */
import assert from "node:assert/strict";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { temporaryFolder } from "../../base/testing/temporary-folder.ts";
import { type Walk, walkFiles } from "./directory-walk.ts";

const NAMES = ["a-", "a.b/1", "a/1", "a/2-", "a/2/x", "a/2/y", "a/20", "a0", "b/c/d", ...Array.from("qwertzuiop", (last) => `c/${last}`)];

function tree(): string {
  const root = temporaryFolder();
  for (const name of NAMES) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), "");
  }
  return root;
}

async function namesOf(root: string, walk: Walk): Promise<readonly string[]> {
  const found: string[] = [];
  for await (const name of walkFiles(root, walk)) {
    found.push(name);
  }
  return found;
}

test("every prefix and starting point gives the sorted names, whatever the size of a batch", async () => {
  const root = tree();
  for (const batchMax of [1, 4, 100]) {
    for (const prefix of ["", "a", "a/", "a/2", "c/", "none/"]) {
      for (const after of ["", "a", "a/", "a/2/", "a/2/x", "a/3", "b/c/d", "c/q", "d"]) {
        const expected = NAMES.filter((name) => name.startsWith(prefix) && name > after).sort();
        assert.deepEqual(await namesOf(root, { prefix, after, batchMax }), expected, `${batchMax} ${prefix} ${after}`);
      }
    }
  }
});

test("links are followed, and a broken one is left out", async () => {
  const root = tree();
  for (const [name, target] of Object.entries({ l: "b", "l-": "a0", lost: "none" })) {
    symlinkSync(target, join(root, name));
  }
  assert.deepEqual(await namesOf(root, { prefix: "l", after: "" }), ["l-", "l/c/d"]);
});

test("a caller may delete what it was given, and misses nothing", async () => {
  const root = tree();
  const found: string[] = [];
  for await (const name of walkFiles(root, { prefix: "", after: "", batchMax: 2 })) {
    found.push(name);
    rmSync(join(root, name));
  }
  assert.deepEqual(found, NAMES.toSorted());
});
