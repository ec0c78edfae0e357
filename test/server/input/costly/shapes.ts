/** The costliest requests that the schema of a call allows, each of which can be made as large as one likes. */
import { type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";

/** Text that is repeated `times` times. */
export type Run = { readonly unit: string; readonly times: number };
/** A field, `times` times. Without `field`, it is one that the schema lacks. */
export type Entry = { readonly field?: DescField; readonly value: Run | number | readonly Entry[]; readonly times?: number };
/** `entries` are those of the message that `path` leads to. */
export type Request = { readonly path: readonly DescField[]; readonly entries: readonly Entry[] };
export type Shape = { readonly name: string; readonly ofSize: (count: number) => Request };

/** Letters; separators of keys and lists; and what grows when it is escaped, or makes a string twice as wide. */
const UNITS = { letters: "a", slashes: "/", commas: ",", controls: "\x01", "wide letters": "aaaaaaaaaaaaaaa€" };
/** As many operations, and as many levels, as a transaction may have. */
const ITEMS = 127;

const isText = ({ scalar }: DescField): boolean => scalar === ScalarType.STRING || scalar === ScalarType.BYTES;
const run = (unit: string, times: number): Run => ({ unit, times });

/** A value for each text of a message, so that a request gets past the first checks. */
export function textsOf(schema: DescMessage, value = run("a", 1), but?: DescField): Entry[] {
  const isPlain = (field: DescField): boolean => isText(field) && field.oneof === undefined && field.name !== "session";
  return schema.fields.filter((field) => isPlain(field) && field !== but).map((field) => ({ field, value: textFor(field, value) }));
}

/** The end of a range must lie after its key. */
function textFor({ name }: DescField, value: Run): Run {
  return name === "range_end" ? run(value.unit, value.times + 1) : value;
}

export function shapesOf(input: DescMessage): Shape[] {
  return pathsIn(input).flatMap((path) => {
    const schema = path.at(-1)?.message ?? input;
    const where = path.map(({ name }) => `${name}.`).join("");
    const shapes = [...shapesOfMessage(schema, path), ...schema.fields.flatMap((field) => shapesOfField(field, path))];
    return shapes.map(({ name, ofSize }) => ({ name: where + name, ofSize }));
  });
}

/** The ways to each message inside `schema` that pass no message twice. */
function pathsIn(schema: DescMessage, outer: readonly DescMessage[] = []): DescField[][] {
  const seen = [...outer, schema];
  const inner = schema.fields.flatMap((field) =>
    field.message === undefined || seen.includes(field.message) ? [] : pathsIn(field.message, seen).map((path) => [field, ...path]),
  );
  return [[], ...inner];
}

function shapesOfMessage(schema: DescMessage, path: readonly DescField[]): Shape[] {
  const beside = (entry: Entry): Request => ({ path, entries: [...textsOf(schema), entry] });
  const shapes: Shape[] = [
    { name: "(unknown numbers)", ofSize: (times) => beside({ value: 0, times }) },
    { name: "(unknown empty texts)", ofSize: (times) => beside({ value: run("", 0), times }) },
    { name: "(an unknown long text)", ofSize: (times) => beside({ value: run("a", times) }) },
  ];
  if (textsOf(schema).length > 1) {
    shapes.push({ name: "(all texts long)", ofSize: (times) => ({ path, entries: textsOf(schema, run("a", times)) }) });
  }
  const [list, ...inner] = path;
  if (list?.fieldKind === "list" && textsOf(schema).length > 0) {
    const item = (value: Run): Entry[] => inner.reduceRight((entries, field) => [{ field, value: entries }], textsOf(schema, value));
    // Transactions refuse a key that is put twice, so each is longer than the one before.
    const long = (times: number) => Array.from({ length: ITEMS }, (_, at) => ({ field: list, value: item(run("a", times + at)) }));
    shapes.push(
      { name: "(many tiny items)", ofSize: (times) => ({ path: [], entries: [{ field: list, value: item(run("a", 1)), times }] }) },
      { name: `(${ITEMS} long items)`, ofSize: (times) => ({ path: [], entries: long(times) }) },
    );
  }
  return shapes;
}

function shapesOfField(field: DescField, path: readonly DescField[]): Shape[] {
  const shape = (name: string, entryOf: (count: number) => Omit<Entry, "field">): Shape => ({
    name: `${field.name} (${name})`,
    ofSize: (count) => ({ path, entries: [...textsOf(field.parent, undefined, field), { field, ...entryOf(count) }] }),
  });
  if (field.message !== undefined) {
    const isCycle = field.message === path[0]?.parent;
    return [shape("repeated empty", (times) => ({ value: [], times })), ...(isCycle ? nestedShapes([...path, field]) : [])];
  }
  if (!isText(field)) {
    const packed = field.fieldKind === "list" ? [shape("packed", (times) => ({ value: run("\x01", times) }))] : [];
    return [shape("repeated", (times) => ({ value: 1, times })), ...packed];
  }
  const items = field.fieldKind === "list" ? ["a", "http://a:0"] : ["a"];
  return [
    shape("repeated empty", (times) => ({ value: run("", 0), times })),
    ...items.map((unit) => shape(`repeated ${unit}`, (times) => ({ value: run(unit, 1), times }))),
    ...Object.entries(UNITS).map(([name, unit]) => shape(`long, of ${name}`, (times) => ({ value: run(unit, times) }))),
  ];
}

/** `cycle` leads from a message to another of its type. */
function nestedShapes(cycle: readonly DescField[]): Shape[] {
  const name = cycle.at(-1)?.name;
  const levels = (count: number): DescField[] => Array.from({ length: count }, () => cycle).flat();
  const ends = pathsIn(cycle[0]?.parent as DescMessage).filter(([first, second]) => first === cycle[0] && second !== undefined);
  return [
    { name: `${name} (nested without end)`, ofSize: (count) => ({ path: levels(count), entries: [] }) },
    ...ends.map((end) => ({
      name: `${name} (nested ${ITEMS} times around a long ${end.at(-1)?.name})`,
      ofSize: (times: number) => ({
        path: [...levels(ITEMS), ...end],
        entries: textsOf(end.at(-1)?.message as DescMessage, run("a", times)),
      }),
    })),
  ];
}
