/** Reads the file of `auth import`. It must never guess at a right: what is unknown, empty or said twice is refused with its line. */
import { joined, parseBytes } from "../../base/quantities.ts";
import { FIRST_KEY, prefixSpan, type Span } from "../../client/wire/keys.ts";
import { PERMISSION_TYPES, type Permission } from "../../connect/wire.ts";
import { PREFIX_BYTES_MAX } from "../../core/kv/limits.ts";
import { badInput } from "../../terminal/errors.ts";
import { readYamlTrees, YamlError, type YamlField, type YamlTree } from "../../terminal/input/yaml.ts";
import { warn } from "../../terminal/output/print.ts";
import { bytesOf, printable } from "../../terminal/output/text.ts";
import { storedText } from "../keys/document.ts";
import { type Access, type Rights, ROOT, rangeText } from "./access.ts";
import { EXAMPLE } from "./command.ts";

const SECTIONS = ["quotas", "roles", "users"];
/** A range without an end has a field of its own, so that a forgotten `to` opens nothing. */
const FORMS = ["prefix", "key", "from,to", "from_key"];
const FIELDS = ["allow", ...FORMS.join().split(",")];

/** Users may also have the `otherRoles`, which the file need not define. Throws a `CliError`. */
export function parseAccess(text: string, otherRoles: Iterable<string> = []): Access {
  try {
    const sections = byKey(readYamlTrees(text), SECTIONS);
    const section = <T>(name: string, read: (field: YamlField) => T): Map<string, T> => {
      const top = sections.get(name);
      const fields = byKey(top === undefined ? [] : fieldsOf(top));
      return new Map(fields.entries().map(([key, field]) => [key, read(field)]));
    };
    const roles = section("roles", rightsOf);
    const known = new Set([ROOT, ...roles.keys(), ...otherRoles]);
    const users = section("users", (user) => rolesOf(user, known));
    return { users, roles, quotas: section("quotas", limitOf), knowsQuotas: sections.has("quotas") };
  } catch (error) {
    throw error instanceof YamlError ? badInput(`line ${error.line}: ${error.message}`, `a file in this form:\n${EXAMPLE}`) : error;
  }
}

function rolesOf(user: YamlField, known: ReadonlySet<string>): readonly string[] {
  const roles = byKey(itemsOf(user).map((item) => ({ ...item, key: textIn(item) })));
  for (const role of roles.values()) {
    check(known.has(role.key), role, "is not among the roles of the file");
  }
  return [...roles.keys()];
}

function rightsOf(role: YamlField): Rights {
  check(role.key !== ROOT, role, "is built in, and allows everything; leave it out of the roles");
  const rights = new Map<string, Permission>();
  for (const item of itemsOf(role)) {
    const fields = byKey(fieldsOf(item), FIELDS);
    const allow = fields.get("allow");
    const permType = PERMISSION_TYPES.indexOf(allow === undefined ? "" : textIn(allow));
    check(permType >= 0, item, `has a right without a valid 'allow'; expected ${joined(PERMISSION_TYPES, "or")}`);
    fields.delete("allow");
    const right = { permType, ...spanOf(fields, item) };
    check(!rights.has(rangeText(right)), item, `has ${rangeText(right)} twice; readwrite allows both reading and writing`);
    rights.set(rangeText(right), right);
  }
  return rights;
}

function spanOf(fields: ReadonlyMap<string, YamlField>, right: YamlField): Required<Span> {
  const form = [...fields.keys()].sort().join();
  check(FORMS.includes(form), right, "has a right that needs exactly one of: prefix, key, from with to, from_key");
  const [start = "", end] = form.split(",").map((name) => textIn(fields.get(name) ?? right));
  if (start.endsWith("*") || (form === "key" && start.endsWith("/"))) {
    warn(`line ${right.line}: '${printable(start)}' is no pattern. For all keys below a folder, write prefix: FOLDER/`);
  }
  const key = bytesOf(start);
  if (form === "prefix") {
    return prefixSpan(key);
  }
  if (form === "key") {
    check(start !== "", right, "has a right to an empty key");
    return { key, rangeEnd: new Uint8Array() };
  }
  const span = { key: start === "" ? FIRST_KEY : key, rangeEnd: end === undefined ? FIRST_KEY : bytesOf(end) };
  check(end === undefined || Buffer.compare(span.key, span.rangeEnd) < 0, right, "has a range whose 'to' is not after its 'from'");
  return span;
}

function limitOf(quota: YamlField): number {
  const bytes = parseBytes(textIn(quota)) ?? Number.NaN;
  check(Number.isSafeInteger(bytes), quota, "needs a size, such as 100MiB or 2GB");
  check(bytesOf(quota.key).length <= PREFIX_BYTES_MAX, quota, `is longer than ${PREFIX_BYTES_MAX} bytes`);
  return bytes;
}

function byKey(fields: readonly YamlField[], allowed?: readonly string[]): Map<string, YamlField> {
  const result = new Map<string, YamlField>();
  for (const field of fields) {
    const key = storedText(field.key, { place: field.line, lineOf: Number });
    check(allowed?.includes(key) ?? true, field, `is unknown; expected ${joined(allowed ?? [], "or")}`);
    check(key !== "", field, "is empty");
    check(!result.has(key), field, "comes twice");
    result.set(key, field);
  }
  return result;
}

function fieldsOf(field: YamlField): readonly YamlField[] {
  const { value } = field;
  check(value.kind === "map" || isBlank(value), field, "must hold names with values, such as 'name: value'");
  return value.kind === "map" ? value.fields : [];
}

/** The list of a user or role. Each item has the name of its owner, and its own line. */
function itemsOf(owner: YamlField): readonly YamlField[] {
  const { key, value } = owner;
  check(key.isWellFormed(), owner, "is a name, and must be UTF-8");
  check(value.kind === "list" || isBlank(value), owner, "must hold a list");
  const lineOf = (item: YamlTree): number | undefined => ("line" in item ? item : "fields" in item ? item.fields[0] : owner)?.line;
  return value.kind === "list" ? value.items.map((item) => ({ key, line: lineOf(item) ?? owner.line, value: item })) : [];
}

/** A blank is refused: as a prefix, a template's unset variable would open all keys. */
function textIn(field: YamlField): string {
  const { value, line } = field;
  check(value.kind === "scalar" && !isBlank(value), field, "needs text as its value");
  return storedText(value.text, { place: line, lineOf: Number });
}

function isBlank(tree: YamlTree): boolean {
  return tree.kind === "scalar" && tree.isPlain && /^(|~|null)$/.test(tree.text);
}

function check(isRight: boolean, { key, line }: YamlField, problem: string): asserts isRight {
  if (!isRight) {
    throw new YamlError(`'${printable(key)}' ${problem}`, line);
  }
}
