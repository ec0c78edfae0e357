/** Links between the pages of the manual, and the pages that errors and help texts name, lead somewhere. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { readTexts } from "./texts.js";

const texts = readTexts();
const pages = texts.filter(({ path }) => path.endsWith(".md")).map(({ path, text }) => ({ path, prose: text.replace(/```.*?```/gs, "") }));
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
const targets = new Set(
  pages.flatMap(({ path, prose }) => [path, ...(prose.match(/(?<=^#+ ).*/gm) ?? []).map((heading) => `${path}#${anchorOf(heading)}`)]),
);

test("every link to a page or a heading leads there", () => {
  const links = pages.flatMap(({ path, prose }) =>
    [...prose.matchAll(/\]\(([\w./-]+\.md)?(#[^)]+)?\)/g)].map(([, page, anchor = ""]) => ({
      path,
      target: (page === undefined ? path : join(dirname(path), page)) + anchor,
    })),
  );
  assert.ok(links.length > 100, `${links.length} found`);
  assert.deepEqual(
    links.filter(({ target }) => !targets.has(target)),
    [],
  );
});

test("the index lists every page of docs/", () => {
  const index = pages.find(({ path }) => path === "docs/README.md")?.prose ?? "";
  const names = pages.flatMap(({ path }) => /^docs\/(?!README)([\w-]+\.md)$/.exec(path)?.[1] ?? []);
  assert.deepEqual(
    names.filter((name) => !index.includes(`](${name})`)),
    [],
  );
});

test("every page of docs/ that a source names exists", () => {
  const named = texts.flatMap(({ path, text }) => (text.match(/\bdocs\/[A-Z][A-Z\d-]+\.md/g) ?? []).map((target) => ({ path, target })));
  assert.ok(named.length > 20, `${named.length} found`);
  assert.deepEqual(
    named.filter(({ target }) => !targets.has(target)),
    [],
  );
});
