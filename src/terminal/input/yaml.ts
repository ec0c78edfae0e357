/**
 * Reads YAML, and so JSON, as a flat list of values or as trees, with their lines. Every scalar stays the text that was written.
 * Import this file dynamically: the library takes a while to load.
 */

import { Composer, type Document, isAlias, isMap, isNode, isScalar, isSeq, Lexer, LineCounter, type Pair, Parser, visit } from "yaml";
import { formatBytes } from "../../base/quantities.ts";
import { printable } from "../output/text.ts";

/** `isPlain`: written without quotes or a tag, so that YAML would give it a type. */
export type YamlScalar = { readonly text: string; readonly isPlain: boolean };
/** A scalar or a list of them, with the keys of the maps that lead to it. */
export type YamlEntry = { readonly keys: readonly string[]; readonly line: number; readonly value: YamlScalar | YamlScalar[] };
/** A value with all that is nested in it. */
export type YamlTree =
  | ({ readonly kind: "scalar"; readonly line: number } & YamlScalar)
  | { readonly kind: "list"; readonly items: readonly YamlTree[] }
  | { readonly kind: "map"; readonly fields: readonly YamlField[] };
/** A key of a map with its value. */
export type YamlField = { readonly key: string; readonly line: number; readonly value: YamlTree };

/** Text that is not the YAML that was expected. The message is a sentence without the line. */
export class YamlError extends Error {
  override readonly name = "YamlError";
  readonly line: number;

  constructor(message: string, line: number) {
    super(message);
    this.line = line;
  }
}

/** What the documents of a text may still stand for. */
type Budget = { aliasedValues: number; length: number };

const DEPTH_MAX = 64;
/** Aliases of aliases let a few lines stand for billions of values. */
const ALIASED_VALUES_MAX = 100_000;
/** An alias repeats a long value, and a map repeats its keys in each entry. Characters. */
const FLAT_LENGTH_MAX = 64 * 1024 * 1024;
/** The library keeps up to 350 bytes for each word, sign, run of spaces and line end. A line `key: value` has seven. */
const TOKENS_MAX = 1_400_000;
/** The tags that leave the text of a value as it is. */
const TEXT_TAG = /^(!|tag:yaml\.org,2002:(str|int|float|bool|null|timestamp|map|seq|merge))$/;

/** The entries of each document that has any, in order. A map may have a key twice, unless `uniqueKeys` is set. Throws `YamlError`. */
export function readYaml(text: string, { uniqueKeys = false } = {}): ReadonlyArray<readonly YamlEntry[]> {
  return readDocuments(text, (walker) => walker.flatten(uniqueKeys)).filter((entries) => entries.length > 0);
}

/** The top-level keys of all documents, in order. No map has a key twice, but two documents may. Throws `YamlError`. */
export function readYamlTrees(text: string): readonly YamlField[] {
  return readDocuments(text, (walker) => walker.trees()).flat();
}

function readDocuments<T>(text: string, read: (walker: Walker) => T): readonly T[] {
  try {
    return documentsOf(text, read);
  } catch (error) {
    const line = /^\s*\/[/*]/.exec(text)?.[0].split("\n").length;
    throw line === undefined ? error : new YamlError("JSON has no comments, and those of YAML begin with #", line);
  }
}

function documentsOf<T>(text: string, read: (walker: Walker) => T): readonly T[] {
  checkTokens(text);
  const lines = new LineCounter();
  const lineAt = (offset: number): number => lines.linePos(offset).line;
  const composer = new Composer({ schema: "failsafe", resolveKnownTags: false, merge: false, uniqueKeys: false });
  keepFirstError(composer);
  const budget: Budget = { aliasedValues: ALIASED_VALUES_MAX, length: FLAT_LENGTH_MAX };
  return Array.from(composer.compose(tokensOf(text, lines), true, text.length), (document) => {
    const [error] = document.errors;
    if (error !== undefined) {
      const cause = /[:\n]\u00a0/.test(text) ? " (the file has no-break spaces where YAML needs plain ones)" : "";
      throw new YamlError(`this is not valid YAML: ${error.message}${cause}`, lineAt(Math.min(error.pos[0], text.trimEnd().length)));
    }
    return read(new Walker(document, lineAt, budget));
  });
}

/** Counts without keeping anything, so that a text which would fill the memory is refused before it is parsed. */
function checkTokens(text: string): void {
  let [count, line] = [0, 1];
  for (const lexeme of new Lexer().lex(text)) {
    if (++count > TOKENS_MAX) {
      throw new YamlError(`the text is too long for YAML: it has more than ${TOKENS_MAX} tokens, or about ${TOKENS_MAX / 7} keys`, line);
    }
    for (let end = lexeme.indexOf("\n"); end >= 0; end = lexeme.indexOf("\n", end + 1)) {
      line++;
    }
  }
}

/** The library keeps each error and warning with its stack, and a file of another kind has millions. It has no option against that. */
function keepFirstError(composer: Composer): void {
  const report: (...facts: readonly unknown[]) => void = Reflect.get(composer, "onError");
  let hasError = false;
  Reflect.set(composer, "onError", (source: unknown, code: string, message: string, isWarning = false) => {
    if (!isWarning && !hasError) {
      hasError = true;
      report(source, code, message);
    }
  });
}

/** Stops at the first error, and at the first level too many, before the library's recursion meets it. */
function* tokensOf(text: string, lines: LineCounter): ReturnType<Parser["parse"]> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      yield token;
      if (token.type === "error") {
        return;
      }
    }
    if (parser.stack.length > DEPTH_MAX + 2) {
      throw tooDeep(lines.linePos(parser.offset).line); // the stack also holds the document and a scalar
    }
  }
  yield* parser.end();
}

function tooDeep(line: number): YamlError {
  return new YamlError(`nested deeper than ${DEPTH_MAX} levels`, line);
}

/** Walks one document, following aliases and merge keys. Its recursion is bounded by `DEPTH_MAX`. */
class Walker {
  private readonly entries: YamlEntry[] = [];
  /** Null if the document is empty. */
  private readonly top: unknown;
  private readonly lineAt: (offset: number) => number;
  private readonly budget: Budget;
  /** The maps and lists that were walked. Only an alias leads to one again. */
  private readonly walked = new Set<unknown>();
  /** The node that each alias stands for. The library would search the whole document for each. */
  private readonly targets = new Map<unknown, unknown>();
  /** The library's own check would compare each key with all others. */
  private uniqueKeys = true;

  constructor(document: Document, lineAt: (offset: number) => number, budget: Budget) {
    this.lineAt = lineAt;
    this.budget = budget;
    const anchors = new Map<string | undefined, unknown>();
    visit(document, {
      Node: (_, node) => void (isAlias(node) ? this.targets.set(node, anchors.get(node.source)) : anchors.set(node.anchor, node)),
    });
    const top = this.resolved(document.contents);
    this.top = isScalar(top) && top.source === "" ? null : top;
  }

  flatten(uniqueKeys: boolean): readonly YamlEntry[] {
    this.uniqueKeys = uniqueKeys;
    if (this.top !== null) {
      this.addMap(this.top, [], 1);
    }
    return this.entries;
  }

  trees(): readonly YamlField[] {
    return this.top === null ? [] : this.fieldsOf(this.top, 1);
  }

  private fieldsOf(map: unknown, depth: number): readonly YamlField[] {
    return this.pairsOf(map, depth).map((pair) => {
      const key = this.scalar(pair.key, "a key").text;
      const line = this.lineOf(pair.key);
      this.spend(key, line);
      return { key, line, value: this.treeOf(pair.value, depth + 1) };
    });
  }

  private treeOf(written: unknown, depth: number): YamlTree {
    const node = this.resolved(written);
    const line = this.lineOf(written);
    if (isMap(node)) {
      return { kind: "map", fields: this.fieldsOf(node, depth) };
    }
    if (isSeq(node)) {
      if (depth > DEPTH_MAX) {
        throw tooDeep(line);
      }
      return { kind: "list", items: this.itemsOf(node).map((item) => this.treeOf(item, depth + 1)) };
    }
    // `isPlain` could not tell the type that such a tag asks for.
    if (isScalar(node) && node.tag !== undefined && !node.tag.endsWith(":str")) {
      throw new YamlError("only the tag !!str is supported here; write the value without its tag", line);
    }
    const scalar = this.scalar(node, "a value");
    this.spend(scalar.text, line);
    return { kind: "scalar", line, ...scalar };
  }

  private addMap(map: unknown, outer: readonly string[], depth: number): void {
    for (const pair of this.pairsOf(map, depth)) {
      const keys = [...outer, this.scalar(pair.key, "a key").text];
      const node = this.resolved(pair.value);
      if (isMap(node)) {
        this.addMap(node, keys, depth + 1);
      } else {
        const what = `an item of '${printable(keys.at(-1) ?? "")}'`;
        const value = isSeq(node) ? this.itemsOf(node).map((item) => this.scalar(item, what)) : this.scalar(node, "a value");
        this.add({ keys, line: this.lineOf(pair.key), value });
      }
    }
  }

  private add(entry: YamlEntry): void {
    for (const text of [...entry.keys, ...[entry.value].flat().map((scalar) => scalar.text)]) {
      this.spend(text, entry.line);
    }
    this.entries.push(entry);
  }

  private spend(text: string, line: number): void {
    this.budget.length -= text.length;
    if (this.budget.length < 0) {
      throw new YamlError(`the keys and values stand for more than ${formatBytes(FLAT_LENGTH_MAX)}`, line);
    }
  }

  /** Counts the items of a map or list, unless it is walked for the first time. */
  private itemsOf<T>(collection: { readonly items: readonly T[] }): readonly T[] {
    this.budget.aliasedValues -= this.walked.has(collection) ? Math.max(1, collection.items.length) : 0;
    this.walked.add(collection);
    if (this.budget.aliasedValues < 0) {
      throw new YamlError(`the aliases stand for more than ${ALIASED_VALUES_MAX} values`, this.lineOf(collection));
    }
    return collection.items;
  }

  /** A map's own pairs beat those that `<<` brings in, and earlier merged ones beat later ones. */
  private pairsOf(map: unknown, depth: number): readonly Pair[] {
    if (!isMap(map)) {
      throw new YamlError("expected keys with values, such as 'key: value'", this.lineOf(map));
    }
    if (depth > DEPTH_MAX) {
      throw tooDeep(this.lineOf(map));
    }
    if (map.flow === true) {
      this.checkBraces(map.items);
    }
    const isMerge = ({ key }: Pair): boolean => isScalar(key) && key.type === "PLAIN" && key.source === "<<";
    const nameOf = ({ key }: Pair): string => this.scalar(key, "a key").text;
    const pairs = this.itemsOf(map).filter((pair) => !isMerge(pair));
    const names = new Set<string>();
    for (const pair of pairs) {
      if (this.uniqueKeys && names.has(nameOf(pair))) {
        throw new YamlError(`the key '${printable(nameOf(pair))}' comes twice`, this.lineOf(pair.key));
      }
      names.add(nameOf(pair));
    }
    const sources = map.items.filter(isMerge).map(({ value }) => this.resolved(value));
    for (const source of sources.flatMap((node) => (isSeq(node) ? this.itemsOf(node) : [node]))) {
      for (const pair of this.pairsOf(this.resolved(source), depth + 1).filter((merged) => !names.has(nameOf(merged)))) {
        pairs.push(pair);
        names.add(nameOf(pair));
      }
    }
    return pairs;
  }

  /** These mistakes in JSON are valid YAML with another meaning: `{a:1}` is one key without a value, and a comment is text. */
  private checkBraces(pairs: readonly Pair[]): void {
    for (const { key, value } of pairs) {
      const comment = [key, value].find((node) => isScalar(node) && node.type === "PLAIN" && /(^|\s)\/[/*]/.test(node.source ?? ""));
      if (comment !== undefined) {
        throw new YamlError("JSON has no comments; text with // or /* needs quotes here", this.lineOf(comment));
      }
      if (value === null) {
        throw new YamlError("a key in braces has no value; expected a colon and a space after it", this.lineOf(key));
      }
    }
  }

  private scalar(written: unknown, what: string): YamlScalar {
    const node = this.resolved(written);
    if (isScalar(node)) {
      return { text: node.source ?? "", isPlain: node.type === "PLAIN" && !node.tag?.endsWith(":str") };
    }
    if (node !== null) {
      throw new YamlError(`${what} is a list or a map; expected text`, this.lineOf(written));
    }
    return { text: "", isPlain: true };
  }

  private resolved(written: unknown): unknown {
    const node = isAlias(written) ? this.targets.get(written) : written;
    if (isAlias(written) && node === undefined) {
      throw new YamlError(`*${written.source} names no anchor; text that begins with * needs quotes`, this.lineOf(written));
    }
    if (isNode(node) && node.tag !== undefined && !TEXT_TAG.test(node.tag)) {
      const tag = node.tag.replace("tag:yaml.org,2002:", "!!");
      throw new YamlError(`the tag ${tag} is not supported; text that begins with ! needs quotes`, this.lineOf(node));
    }
    return node;
  }

  private lineOf(node: unknown): number {
    return this.lineAt(isNode(node) ? (node.range?.[0] ?? 0) : 0);
  }
}
