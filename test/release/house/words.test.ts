/**
 * Messages and the pages for users have the field's words, not those that the source has coined for its own names. Identifiers, comments,
 * and names that programs use (`founded_file`, the log code `founding`) are not looked at.
 */
import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import * as ts from "typescript/ast";
import { parse } from "./syntax.ts";
import { readTexts, type Text } from "./texts.ts";

/** Each word of our own, and what to write instead. */
const INSTEAD = {
  life: "incarnation",
  office: "leadership",
  patience: "timeout",
  "doors?": "endpoint",
  "lookouts?": "monitor",
  "founders?": "initial member",
  "founds|founded|founding|to found": "bootstrap",
  "(a|the|each|every) beats?": "lease checkpoint",
  knowledge: "has caught up",
  "users (are )?(on|off)(?=[.,:;])": "authentication is enabled, or disabled",
};
/** A word that touches one of these marks is part of a name, a path or a piece of code. */
const wordOf = (words: string): RegExp => new RegExp(`(?<![\\w\`/"-])(${words})(?![\\w\`/"-])`, "gi");
const ANY = new RegExp(Object.keys(INSTEAD).join("|"), "i");
/** What is on the disks of released versions stays as it is. */
const ON_DISK = /^A cluster of Synod has been founded\./;

const texts = readTexts();

function complaintsOf({ path, text }: Text): string[] {
  return Object.entries(INSTEAD).flatMap(([words, instead]) =>
    (text.match(wordOf(words)) ?? []).map((word) => `${path}: "${word}"; write ${instead}`),
  );
}

/** The literals of a source that have a space, and so are no names. */
function messagesOf({ path, text }: Text): Text[] {
  const found: Text[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node) || ts.isJsxText(node)) {
      found.push({ path, text: node.text });
    }
    node.forEachChild(visit);
  };
  visit(parse({ path, text }));
  return found.filter((literal) => literal.text.includes(" ") && !ON_DISK.test(literal.text));
}

test("the pages for users have none of our own words", () => {
  const pages = texts.filter(({ path }) => /^(docs\/(?!internals\/).*|(packages\/client\/)?README)\.md$/.test(path));
  ok(pages.length > 20, `${pages.length} found`);
  deepEqual(pages.flatMap(complaintsOf), []);
});

test("the messages of the servers, the commands, the console and the simulator have none of our own words", () => {
  const messages = texts
    .filter(({ path, text }) => /^(src|console|sim)\/.*\.tsx?$/.test(path) && !/\.test\.|\/testing\//.test(path) && ANY.test(text))
    .flatMap(messagesOf);
  ok(messages.length > 100, `${messages.length} found`);
  deepEqual(messages.flatMap(complaintsOf), []);
});
