/** The answers to get, put, del, txn and watch in etcdctl's formats. The format `simple` must print keys and values byte for byte. */
import { chain } from "../../base/iterables.ts";
import { EVENT_TYPE, type Event, type KeyValue, PutResponse, WatchResponse } from "../../client/wire/etcd.ts";
import { encode } from "../../client/wire/protobuf.ts";
import { LazyDeletion, LazyRange, LazyTxn } from "../../connect/wire.ts";
import { batchesOf } from "../../revert/batches.ts";
import { type Flags, isSet } from "../../terminal/flags.ts";
import { fieldLines, goJson, goMessage, headerLines, JsonList } from "../../terminal/output/go.ts";
import type { Line, Result } from "../../terminal/output/print.ts";
import { renderTextTable } from "../../terminal/output/table.ts";
import { bytesOf, hexOf, printable, quote, textOf } from "../../terminal/output/text.ts";

const TABLE_ROWS = 10_000;
const TABLE_BYTES = 64 * 1024 * 1024;

/** The formats of every result in this file. */
export const FORMATS = ["simple", "json", "fields", "protobuf"];
/** The flag of commands that print keys and values. */
export const HEX_FLAG = { "--hex": "print keys and values as \\x41\\x42" };

/** Also has the format `table`, which etcdctl lacks. */
export function rangeResult(response: LazyRange, flags: Flags): Result {
  const { header, kvs, more, count } = response;
  const cell = (bytes: Uint8Array): string => (isSet(flags, "hex") ? hexOf(bytes) : printable(textOf(bytes)));
  return {
    simple: () => (isSet(flags, "countOnly") ? [String(count)] : pairLines(kvs, flags)),
    json: () => goMessage({ ...response, kvs: new JsonList(kvs, pairJson) }),
    fields: () => chain([headerLines(header), pairFields(kvs), fieldLines({ More: more, Count: count })]),
    table: () => (isSet(flags, "countOnly") ? [String(count)] : pairTable(kvs, cell)),
    protobuf: () => encode(LazyRange, response),
  };
}

/** A long table is made in parts, each with its own width of the first column. As bytes they take no room on the heap. */
async function pairTable(pairs: Iterable<KeyValue>, cell: (bytes: Uint8Array) => string): Promise<readonly Line[]> {
  const rows = chain([[["KEY", "VALUE"]], Iterator.from(pairs).map(({ key, value }) => [cell(key), cell(value)])]);
  const parts: Line[] = [];
  for (const [first = [], ...rest] of batchesOf(rows, ([key = "", value = ""]) => key.length + value.length, TABLE_ROWS, TABLE_BYTES)) {
    parts.push(bytesOf((await renderTextTable(first, rest)).slice(0, -1)));
  }
  return parts;
}

/** `OK`, and the previous pair if it was asked for. */
export function putResult(response: PutResponse, flags: Flags): Result {
  return {
    simple: () => ["OK", ...pairLines([response.prevKv], flags)],
    json: () => goMessage(response),
    fields: () => [...headerLines(response.header), ...pairFields([response.prevKv], "Prev")],
    protobuf: () => encode(PutResponse, response),
  };
}

/** The number of deleted keys, and their pairs if they were asked for. */
export function deleteResult(response: LazyDeletion, flags: Flags): Result {
  const { header, deleted, prevKvs } = response;
  return {
    simple: () => chain([[String(deleted)], pairLines(prevKvs, flags)]),
    json: () => goMessage({ ...response, prevKvs: new JsonList(prevKvs, pairJson) }),
    fields: () => chain([headerLines(header, { Deleted: deleted }), pairFields(prevKvs, "Prev")]),
    protobuf: () => encode(LazyDeletion, response),
  };
}

/** Gives the result of a write the format `table`, which etcdctl lacks. */
export function withTable(result: Result, endpoint: string): Result {
  return { ...result, table: async () => [(await renderTextTable(["RESULT", "ENDPOINT"], [["OK", endpoint]])).trimEnd()] };
}

/** SUCCESS or FAILURE, then the result of each request that ran. */
export function txnResult(response: LazyTxn, flags: Flags): Result {
  const { header, succeeded, responses } = response;
  const results = responses.flatMap(
    ({ responseRange: range, responsePut: put, responseDeleteRange: deletion }) =>
      (range && rangeResult(range, flags)) ?? (put && putResult(put, flags)) ?? (deletion && deleteResult(deletion, flags)) ?? [],
  );
  return {
    simple: () => chain([[succeeded ? "SUCCESS" : "FAILURE"], ...results.flatMap((result) => [[""], result.simple()])]),
    json: () => goMessage({ ...response, responses: responses.map((one) => ({ Response: opJson(one, flags) })) }),
    fields: () => chain([headerLines(header, { Succeeded: succeeded }), ...results.map((result) => result.fields?.() ?? [])]),
    protobuf: () => encode(LazyTxn, response),
  };
}

/** etcdctl 3.5 prints `ResponsePut`, and 3.7 `response_put`. With both, the parsers of either find their field. */
function opJson(op: LazyTxn["responses"][number], flags: Flags): object {
  const responseRange = op.responseRange && rangeResult(op.responseRange, flags).json?.();
  const responseDeleteRange = op.responseDeleteRange && deleteResult(op.responseDeleteRange, flags).json?.();
  return Object.fromEntries([
    ...Object.entries({ ...op, responseRange, responseDeleteRange }),
    ["response_range", responseRange],
    ["response_put", op.responsePut],
    ["response_delete_range", responseDeleteRange],
  ]);
}

/** The events of one response. */
export function watchResult({ header, events, compactRevision, canceled }: WatchResponse, flags: Flags): Result {
  return {
    *simple() {
      const lineOf = formOf(flags);
      for (const event of events) {
        yield typeOf(event);
        if (event.prevKv !== undefined) {
          yield lineOf(event.prevKv.key);
          yield lineOf(event.prevKv.value);
        }
        yield lineOf(event.kv.key);
        yield lineOf(event.kv.value);
      }
    },
    json: () => ({
      ...goMessage({ Header: header, Events: new JsonList(events, eventJson) }),
      ...(events.length === 0 && { Events: null }),
      CompactRevision: compactRevision,
      Canceled: canceled,
      Created: false,
      CancelReason: "",
    }),
    *fields() {
      yield* headerLines(header);
      for (const event of events) {
        yield `"Type" : ${typeOf(event)}`;
        yield* pairFields([event.prevKv], "Prev");
        yield* pairFields([event.kv]);
      }
    },
    protobuf: () => encode(WatchResponse, { header, events, compactRevision, canceled }),
  };
}

/** The name of an event's type. */
export function typeOf({ type }: Event): "PUT" | "DELETE" {
  return type === EVENT_TYPE.put ? "PUT" : "DELETE";
}

function formOf(flags: Flags): (bytes: Uint8Array) => Line {
  return isSet(flags, "hex") ? hexOf : (bytes) => bytes;
}

function* pairLines(pairs: Iterable<KeyValue | undefined>, flags: Flags): Generator<Line, void> {
  const lineOf = formOf(flags);
  const showsKeys = !isSet(flags, "printValueOnly");
  for (const pair of pairs) {
    if (pair !== undefined) {
      if (showsKeys) {
        yield lineOf(pair.key);
      }
      yield lineOf(pair.value);
    }
  }
}

/** Gives the six lines of a pair at once. */
function* pairFields(pairs: Iterable<KeyValue | undefined>, prefix = ""): Generator<string, void> {
  for (const pair of pairs) {
    if (pair !== undefined) {
      yield `"${prefix}Key" : ${quote(textOf(pair.key))}
"${prefix}CreateRevision" : ${pair.createRevision}
"${prefix}ModRevision" : ${pair.modRevision}
"${prefix}Version" : ${pair.version}
"${prefix}Value" : ${quote(textOf(pair.value))}
"${prefix}Lease" : ${pair.lease}`;
    }
  }
}

/** The same as `goJson` of `goMessage`, several times as fast. */
function pairJson({ key, createRevision, modRevision, version, value, lease }: KeyValue): string {
  let text = key.length === 0 ? "" : `"key":${goJson(key)}`;
  text = withField(text, '"create_revision":', createRevision);
  text = withField(text, '"mod_revision":', modRevision);
  text = withField(text, '"version":', version);
  text = withField(text, '"value":', value.length > 0 && goJson(value));
  return `{${withField(text, '"lease":', lease)}}`;
}

function eventJson({ type, kv, prevKv }: Event): string {
  const pairOf = (pair: KeyValue | undefined): string | false => {
    const text = pair === undefined ? "{}" : pairJson(pair);
    return text.length > "{}".length && text;
  };
  let text = withField("", '"type":', type);
  text = withField(text, '"kv":', pairOf(kv));
  return `{${withField(text, '"prev_kv":', pairOf(prevKv))}}`;
}

/** Go leaves out empty fields. */
function withField(text: string, label: string, json: string | number | bigint | false): string {
  return json ? `${text}${text === "" ? "" : ","}${label}${json}` : text;
}
