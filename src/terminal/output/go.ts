/** etcdctl's formats `json`, `fields` and `table`, byte for byte. It must never round a 64-bit id. */
import { quote, textOf, viewOf } from "./text.ts";

/** The fields whose name in etcd's protocol is not the camelCase name of our tables. */
const WIRE_NAMES: Readonly<Record<string, string>> = {
  clusterId: "cluster_id",
  memberId: "member_id",
  raftTerm: "raft_term",
  createRevision: "create_revision",
  modRevision: "mod_revision",
  prevKv: "prev_kv",
  prevKvs: "prev_kvs",
  rangeEnd: "range_end",
  id: "ID",
  peerUrls: "peerURLs",
  clientUrls: "clientURLs",
  responseRange: "ResponseRange",
  responsePut: "ResponsePut",
  responseDeleteRange: "ResponseDeleteRange",
};

/** A list of any length for `goJson` and `goMessage`. `jsonOf` gives the JSON of an item, when that is printed. */
export class JsonList<T> {
  readonly items: Iterable<T>;
  readonly jsonOf: (item: T) => string;

  constructor(items: Iterable<T>, jsonOf: (item: T) => string) {
    this.items = items;
    this.jsonOf = jsonOf;
  }
}

/** JSON with bigints as bare numbers and bytes in base64. */
export function goJson(value: unknown): string {
  return isMessage(value) ? Array.from(goJsonParts(value)).join("") : scalarJson(value);
}

/** The text of `goJson` in parts, none of which has more than one item of a list. */
export function* goJsonParts(value: unknown): Generator<string, void> {
  let comma = "";
  if (value instanceof JsonList) {
    yield "[";
    for (const item of value.items) {
      yield comma + value.jsonOf(item);
      comma = ",";
    }
    yield "]";
  } else if (Array.isArray(value)) {
    yield "[";
    for (const item of value) {
      yield comma;
      yield* goJsonParts(item);
      comma = ",";
    }
    yield "]";
  } else if (isMessage(value)) {
    yield "{";
    for (const [name, item] of Object.entries(value).filter(([, one]) => one !== undefined)) {
      yield `${comma}"${name}":`;
      yield* goJsonParts(item);
      comma = ",";
    }
    yield "}";
  } else {
    yield scalarJson(value);
  }
}

function scalarJson(value: unknown): string {
  if (value instanceof Uint8Array) {
    return `"${viewOf(value).toString("base64")}"`;
  }
  return typeof value === "bigint" ? String(value) : JSON.stringify(value);
}

/** A decoded message as Go has it: with etcd's field names, and without empty fields. `names` applies to the top level only. */
export function goMessage(message: object, names = WIRE_NAMES): object {
  const convert = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(convert) : isMessage(value) && !(value instanceof JsonList) ? goMessage(value) : value;
  const entries = Object.entries(message).map(([name, value]) => [names[name] ?? name, convert(value)] as const);
  return Object.fromEntries(entries.filter(([, value]) => !isEmpty(value)));
}

/** One line `"Name" : value` for each entry. Bytes are quoted; everything else is printed as it is. */
export function fieldLines(fields: Readonly<Record<string, unknown>>, prefix = ""): string[] {
  return Object.entries(fields).map(
    ([name, value]) => `"${prefix}${name}" : ${value instanceof Uint8Array ? quote(textOf(value)) : value}`,
  );
}

/** The lines of a response's header, followed by those of `more`. */
export function headerLines(
  { clusterId, memberId, revision, raftTerm }: Readonly<Record<"clusterId" | "memberId" | "revision" | "raftTerm", bigint | number>>,
  more: Readonly<Record<string, unknown>> = {},
): string[] {
  return fieldLines({ ClusterID: clusterId, MemberID: memberId, Revision: revision, RaftTerm: raftTerm, ...more });
}

/** A table in a frame, with centred headings and cells aligned to the right. */
export function framedTable(headings: readonly string[], rows: ReadonlyArray<readonly unknown[]>): string[] {
  const columns = headings.map((heading, at) => ({
    heading,
    width: Math.max(heading.length, ...rows.map((row) => String(row[at]).length)),
  }));
  const rule = `+${columns.map(({ width }) => "-".repeat(width + 2)).join("+")}+`;
  const line = (row: readonly unknown[]): string => `| ${columns.map(({ width }, at) => String(row[at]).padStart(width)).join(" | ")} |`;
  const centred = columns.map(({ heading, width }) => heading.padEnd(Math.ceil((width + heading.length) / 2)));
  return [rule, line(centred), rule, ...rows.map(line), rule];
}

function isMessage(value: unknown): value is object {
  return typeof value === "object" && value !== null && !(value instanceof Uint8Array);
}

function isEmpty(value: unknown): boolean {
  if (value instanceof JsonList) {
    return value.items[Symbol.iterator]().next().done === true;
  }
  return value instanceof Uint8Array ? value.length === 0 : isMessage(value) ? Object.keys(value).length === 0 : !value;
}
