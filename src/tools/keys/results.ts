/** The answers to get, put, del, txn and watch in etcdctl's formats. The format `simple` must print keys and values byte for byte. */
import {
  DeleteRangeResponse,
  EVENT_TYPE,
  type Event,
  type KeyValue,
  PutResponse,
  RangeResponse,
  TxnResponse,
  WatchResponse,
} from "../../client/wire/etcd.js";
import { encode } from "../../client/wire/protobuf.js";
import { type Flags, isSet } from "../../terminal/flags.js";
import { fieldLines, goMessage, headerLines } from "../../terminal/output/go.js";
import type { Line, Result } from "../../terminal/output/print.js";
import { renderTextTable } from "../../terminal/output/table.js";
import { hexOf, printable, textOf } from "../../terminal/output/text.js";

/** The formats of every result in this file. */
export const FORMATS = ["simple", "json", "fields", "protobuf"];
/** The flag of commands that print keys and values. */
export const HEX_FLAG = { "--hex": "print keys and values as \\x41\\x42" };

/** Also has the format `table`, which etcdctl lacks. */
export function rangeResult(response: RangeResponse, flags: Flags): Result {
  const { header, kvs, more, count } = response;
  const cell = (bytes: Uint8Array): string => (isSet(flags, "hex") ? hexOf(bytes) : printable(textOf(bytes)));
  const rows = (): string[][] => kvs.map(({ key, value }) => [cell(key), cell(value)]);
  return {
    simple: () => (isSet(flags, "countOnly") ? [String(count)] : pairLines(kvs, flags)),
    json: () => goMessage(response),
    fields: () => [...headerLines(header), ...pairFields(kvs), ...fieldLines({ More: more, Count: count })],
    table: async () => [isSet(flags, "countOnly") ? String(count) : (await renderTextTable(["KEY", "VALUE"], rows())).trimEnd()],
    protobuf: () => encode(RangeResponse, response),
  };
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
export function deleteResult(response: DeleteRangeResponse, flags: Flags): Result {
  const { header, deleted, prevKvs } = response;
  return {
    simple: () => [String(deleted), ...pairLines(prevKvs, flags)],
    json: () => goMessage(response),
    fields: () => [...headerLines(header, { Deleted: deleted }), ...pairFields(prevKvs, "Prev")],
    protobuf: () => encode(DeleteRangeResponse, response),
  };
}

/** Gives the result of a write the format `table`, which etcdctl lacks. */
export function withTable(result: Result, endpoint: string): Result {
  return { ...result, table: async () => [(await renderTextTable(["RESULT", "ENDPOINT"], [["OK", endpoint]])).trimEnd()] };
}

/** SUCCESS or FAILURE, then the result of each request that ran. */
export function txnResult(response: TxnResponse, flags: Flags): Result {
  const { header, succeeded, responses } = response;
  const results = responses.flatMap(
    ({ responseRange: range, responsePut: put, responseDeleteRange: deletion }) =>
      (range && rangeResult(range, flags)) ?? (put && putResult(put, flags)) ?? (deletion && deleteResult(deletion, flags)) ?? [],
  );
  return {
    simple: () => [succeeded ? "SUCCESS" : "FAILURE", ...results.flatMap((result) => ["", ...result.simple()])],
    json: () => goMessage({ ...response, responses: responses.map((one) => ({ Response: { ...one, ...withLaterNames(one) } })) }),
    fields: () => [...headerLines(header, { Succeeded: succeeded }), ...results.flatMap((result) => result.fields?.() ?? [])],
    protobuf: () => encode(TxnResponse, response),
  };
}

/** etcdctl 3.5 prints `ResponsePut`, and 3.7 `response_put`. With both, the parsers of either find their field. */
function withLaterNames({ responseRange, responsePut, responseDeleteRange }: TxnResponse["responses"][number]): object {
  return Object.fromEntries([
    ["response_range", responseRange],
    ["response_put", responsePut],
    ["response_delete_range", responseDeleteRange],
  ]);
}

/** The events of one response. */
export function watchResult({ header, events, compactRevision, canceled }: WatchResponse, flags: Flags): Result {
  const fieldsOf = (event: Event): string[] => [
    ...fieldLines({ Type: typeOf(event) }),
    ...pairFields([event.prevKv], "Prev"),
    ...pairFields([event.kv]),
  ];
  return {
    simple: () => events.flatMap((event) => [typeOf(event), ...pairLines([event.prevKv, event.kv], flags)]),
    json: () => ({
      ...goMessage({ Header: header, Events: events }),
      ...(events.length === 0 && { Events: null }),
      CompactRevision: compactRevision,
      Canceled: canceled,
      Created: false,
      CancelReason: "",
    }),
    fields: () => [...headerLines(header), ...events.flatMap(fieldsOf)],
    protobuf: () => encode(WatchResponse, { header, events, compactRevision, canceled }),
  };
}

/** The name of an event's type. */
export function typeOf({ type }: Event): "PUT" | "DELETE" {
  return type === EVENT_TYPE.put ? "PUT" : "DELETE";
}

function pairLines(pairs: ReadonlyArray<KeyValue | undefined>, flags: Flags): Line[] {
  return pairs
    .filter((pair) => pair !== undefined)
    .flatMap(({ key, value }) => (isSet(flags, "printValueOnly") ? [value] : [key, value]))
    .map((bytes) => (isSet(flags, "hex") ? hexOf(bytes) : bytes));
}

function pairFields(pairs: ReadonlyArray<KeyValue | undefined>, prefix = ""): string[] {
  return pairs
    .filter((pair) => pair !== undefined)
    .flatMap(({ key, createRevision, modRevision, version, value, lease }) =>
      fieldLines(
        { Key: key, CreateRevision: createRevision, ModRevision: modRevision, Version: version, Value: value, Lease: lease },
        prefix,
      ),
    );
}
