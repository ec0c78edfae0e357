/** The pinned clients: the manual names their versions, and scripts/newer-clients.js knows which are behind. No registry is asked. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { root } from "./texts.ts";

type Pin = { readonly file: string; readonly name: string; readonly version: string };

const { PIN_FILES, pinsOf, behind } = await import(pathToFileURL(join(root, "scripts", "newer-clients.js")).href);

test("the table of clients has each pinned one with its version", () => {
  const page = readFileSync(join(root, "docs/etcd/compatibility.md"), "utf8");
  const rows = page.split("\n").map((line) => line.replace(/ \|$/, "").split(" | "));
  const pins: readonly Pin[] = Object.keys(PIN_FILES).flatMap((file) => (file.startsWith("test/client/languages/") ? pinsOf(file) : []));
  assert.equal(pins.length, 7);
  for (const { name, version } of pins) {
    assert.equal(rows.find(([client]) => client?.startsWith("|") && client.includes(`\`${name}\``))?.[1], version.replace(/^v/, ""), name);
  }
});

test("a pin is behind only a newer stable release", () => {
  const linesFor = (version: string, ...releases: string[]): string[] =>
    behind([{ file: "go.mod", name: "client", version }], () => releases);
  assert.deepEqual(linesFor("v3.7.9", "v3.7.10", "v3.7.9", "v3.8.0-rc.1"), ["client v3.7.10 is out, and go.mod pins v3.7.9"]);
  assert.deepEqual(linesFor("4.1.6", "5.0.0rc1", "4.1.6", "4.0.12"), []);
  assert.throws(() => linesFor("1.0"), /no release of client/);
});
