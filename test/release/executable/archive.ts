/** The archive for tests, and the manual's command that installs it. */
import { ok } from "node:assert/strict";
import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../support/processes.ts";
import { copyCheckout } from "../package/checkout.ts";
import { run } from "../package/npm.ts";

/** Packs the working tree's archive into `folder`, and returns its path. It builds in a copy, since other tests run what is in dist/. */
export async function buildArchive(folder: string): Promise<string> {
  using copy = mkdtempDisposableSync(join(tmpdir(), "synod-checkout-"));
  run(copyCheckout(copy.path), process.execPath, "scripts/prepare.js", "--executable");
  const { packArchive } = await import(join(copy.path, "scripts/release/archive.ts"));
  return packArchive(folder);
}

/** The archive's name in the manual. */
export const SHOWN_NAME = "synod-VERSION-linux-x64.tar.gz";

/** The line of a page that begins with `words`. */
export function lineOf(page: string, words: string): string {
  const lines = readFileSync(join(ROOT, page), "utf8").split("\n");
  const line = lines.find((one) => one.startsWith(words));
  ok(line !== undefined, `a line of ${page} begins with "${words}"`);
  return line;
}

export const unpackCommand = (archive: string): string => lineOf("docs/start/install.md", "tar ").replace(SHOWN_NAME, archive);
