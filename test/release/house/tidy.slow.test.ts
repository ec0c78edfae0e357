/**
 * Rules that the compiler cannot check: pure layers name no clock, no true randomness, no timer and no locale, and the purest no Promise;
 * nothing committed names a machine. Reads the sources as syntax trees; runs none of them.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import * as ts from "typescript/ast";
import { parse } from "./syntax.ts";
import { readTexts, root } from "./texts.ts";

/** Layers below the I/O line; the simulator runs exactly this code. */
const PURE = /^src\/(base|paxos|core|api|grpc\/terms|linearizability|revert)\/|^sim\/(?!cli\/|archive\/|client\/)/;
/** Layers that are synchronous as well. */
const SYNCHRONOUS = /^src\/(base|paxos|core\/kv|linearizability)\//;
/** Uses Node where it finds it, for speed alone: nothing else that pure layers do may depend on the runtime. */
const NATIVE = "src/base/native.ts";
const IMPURE_NAMES = new Set([
  "Date",
  "performance",
  "process",
  "Buffer",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "queueMicrotask",
  "Intl",
  "WeakRef",
  "FinalizationRegistry",
  "fetch",
  "require",
  "console",
]);
const IMPURE_MEMBERS = new Set(["Math.random", "localeCompare", "toLocaleString", "toLocaleUpperCase", "toLocaleLowerCase"]);

type Source = { readonly path: string; readonly tree: ts.SourceFile };

function sourcesOf(folder: string): Source[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .filter((name) => /\.tsx?$/.test(name) && !name.endsWith(".d.ts"))
    .map((name) => {
      const path = join(folder, name);
      return { path, tree: parse({ path, text: readFileSync(join(root, path), "utf8") }) };
    });
}

const isTest = (path: string): boolean => path.endsWith(".test.ts") || path.includes("/testing/");
const sources = ["src", "console", "sim"].flatMap(sourcesOf).filter(({ path }) => !path.startsWith("src/api/gen/"));
const production = sources.filter((source) => !isTest(source.path));

function walk(node: ts.Node, visit: (node: ts.Node) => void): void {
  const open = [node];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    visit(next);
    next.forEachChild((child) => {
      open.push(child);
    });
  }
}

function lineOf(source: Source, node: ts.Node): number {
  return source.tree.getLineAndCharacterOfPosition(node.getStart()).line + 1;
}

/** A name that stands for a global, not for a property, a parameter or a declaration of ours. */
function isGlobalUse(node: ts.Identifier): boolean {
  const { parent } = node;
  const isMember =
    (ts.isPropertyAccessExpression(parent) || ts.isQualifiedName(parent)) && (parent as ts.PropertyAccessExpression).name === node;
  const isNaming =
    ts.isPropertyAssignment(parent) ||
    ts.isPropertySignatureDeclaration(parent) ||
    ts.isMethodSignatureDeclaration(parent) ||
    ts.isMethodDeclaration(parent) ||
    ts.isBindingElement(parent);
  const convertsTime = node.text === "Date" && ts.isNewExpression(parent) && parent.arguments?.length === 1;
  return !isMember && !isNaming && !convertsTime;
}

test("the tree is read at all", () => {
  assert.ok(production.length > 40, `${production.length} sources found`);
});

test("pure layers name no clock, randomness, timer, runtime or locale", () => {
  const found: string[] = [];
  for (const source of production.filter(({ path }) => PURE.test(path) && path !== NATIVE)) {
    walk(source.tree, (node) => {
      if (ts.isIdentifier(node) && IMPURE_NAMES.has(node.text) && isGlobalUse(node)) {
        found.push(`${source.path}:${lineOf(source, node)} ${node.text}`);
      }
      if (ts.isPropertyAccessExpression(node) && (IMPURE_MEMBERS.has(node.getText()) || IMPURE_MEMBERS.has(node.name.text))) {
        found.push(`${source.path}:${lineOf(source, node)} ${node.getText()}`);
      }
    });
  }
  assert.deepEqual(found, []);
});

test("the archiver names no clock, randomness or timer but its ports", () => {
  const recording = production.filter(({ path }) => path.startsWith("src/archive/record/") && !path.endsWith("/metrics.ts"));
  const named = recording.flatMap(({ path, tree }) =>
    /\b(Date|performance|setTimeout|setInterval|randomBytes|Math\.random)\b/.test(tree.text) ? path : [],
  );
  assert.deepEqual([recording.length > 10, named], [true, []]);
});

test("the synchronous layers know no Promise", () => {
  const found: string[] = [];
  for (const source of production.filter(({ path }) => SYNCHRONOUS.test(path))) {
    walk(source.tree, (node) => {
      const isAsync = node.kind === ts.SyntaxKind.AsyncKeyword || ts.isAwaitExpression(node);
      const isPromise = ts.isIdentifier(node) && node.text === "Promise" && isGlobalUse(node);
      if (isAsync || isPromise) {
        found.push(`${source.path}:${lineOf(source, node)}`);
      }
    });
  }
  assert.deepEqual(found, []);
});

test("nothing committed names a folder of one machine", () => {
  const machine = new RegExp(["/wor" + "k/", "/hom" + "e/[a-z]", "/roo" + "t/"].join("|"));
  const found = readTexts().filter(({ text }) => machine.test(text));
  assert.deepEqual(
    found.map(({ path }) => path),
    [],
  );
});
