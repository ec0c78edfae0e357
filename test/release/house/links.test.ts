/** Every link in the repository's pages, and every page that a message or a comment names, leads somewhere. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { readTexts, root } from "./texts.ts";

const texts = readTexts();
const pages = texts.filter(({ path }) => path.endsWith(".md")).map(({ path, text }) => ({ path, prose: text.replace(/```.*?```/gs, "") }));
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
const anchors = new Set(
  pages.flatMap(({ path, prose }) => (prose.match(/(?<=^#+ ).*/gm) ?? []).map((heading) => `${path}#${anchorOf(heading)}`)),
);
const links = pages.flatMap(({ path, prose }) =>
  [...prose.matchAll(/\[([^\]]*)\]\((?!https:)([^)#]*)(#[^)]*)?\)/g)].map(([, title = "", file, anchor = ""]) => ({
    path,
    title,
    target: (file ? join(dirname(path), file) : path) + anchor,
  })),
);
const leadsNowhere = ({ target }: { readonly target: string }): boolean =>
  target.includes("#") ? !anchors.has(target) : !existsSync(join(root, target));

test("every link to a page, a heading, a picture or a file leads there", () => {
  assert.ok(links.length > 500, `${links.length} found`);
  assert.deepEqual(links.filter(leadsNowhere), []);
});

test("a link to a page has a title, not the name of its file", () => {
  assert.deepEqual(
    links.filter(({ title }) => /^[A-Z-]{5,}$|\.md$/.test(title)),
    [],
  );
});

test("the index lists every page of docs/", () => {
  const listed = new Set(links.flatMap(({ path, target }) => (path === "docs/README.md" ? target : [])));
  assert.deepEqual(
    pages.flatMap(({ path }) => (/^docs\/(?!README)/.test(path) && !listed.has(path) && !listed.has(dirname(path)) ? path : [])),
    [],
  );
});

test("every page of docs/ that a source names exists", () => {
  const named = texts.flatMap(({ path, text }) => (text.match(/\bdocs\/[\w/-]+\.md/g) ?? []).map((target) => ({ path, target })));
  assert.ok(named.length > 20, `${named.length} found`);
  assert.deepEqual(named.filter(leadsNowhere), []);
});
