/** The syntax of get, put and del, and the requests that they stand for, alone or in a transaction. It must never ask a server. */
import type { DeleteRangeRequest, PutRequest, RangeRequest } from "../../client/wire/etcd.ts";
import { FIRST_KEY, prefixSpan, type Span } from "../../client/wire/keys.ts";
import { badArgument } from "../../terminal/errors.ts";
import { camelCase, type Flags, isSet, numberFlag, oneOf, textFlag } from "../../terminal/flags.ts";
import { bytesOf } from "../../terminal/output/text.ts";
import type { Input } from "../frame/command.ts";

type Words = Pick<Input, "args" | "flags">;

/** In the order of their numbers in the API. */
const ORDERS = ["NONE", "ASCEND", "DESCEND"];
const TARGETS = ["KEY", "VERSION", "CREATE", "MODIFY", "VALUE"];

/** The syntax that `spanOf` reads. */
export const SPAN = {
  args: { "<key>": "the key", "[range_end]": "all keys from <key> up to this one, which is not included" },
  flags: { "--prefix": "all keys that begin with <key>", "--from-key": "all keys from <key> on" },
};

/** The syntax that `rangeOf` reads. */
export const GET = {
  args: SPAN.args,
  flags: {
    ...SPAN.flags,
    "--rev <revision>": "read the store as it was at this revision",
    "--limit <n>": "print at most this many keys",
    "--order <order>": "ASCEND or DESCEND",
    "--sort-by <field>": "KEY, VERSION, CREATE, MODIFY or VALUE",
    "--min-mod-rev <revision>": "only keys that were last changed at this revision or later",
    "--max-mod-rev <revision>": "only keys that were last changed at this revision or earlier",
    "--min-create-rev <revision>": "only keys that were created at this revision or later",
    "--max-create-rev <revision>": "only keys that were created at this revision or earlier",
    "--keys-only": "leave out the values",
    "--count-only": "print only the number of keys",
    "--consistency <level>": "l: linearizable (default); s: from one server, possibly stale",
  },
};

/** The syntax that `putOf` reads. */
export const PUT = {
  args: { "<key>": "the key", "[value]": "the value (default: read from stdin)" },
  flags: {
    "--lease <id>": "delete the key when this lease ends",
    "--prev-kv": "also print the previous value",
    "--ignore-value": "keep the value and change the lease",
    "--ignore-lease": "keep the lease and change the value",
  },
};

/** The syntax that `deleteOf` reads. */
export const DEL = { args: SPAN.args, flags: { ...SPAN.flags, "--prev-kv": "also print the deleted keys and values", "--range": "" } };

/** The keys that a command is about. */
export function spanOf({ args: [key = "", rangeEnd], flags }: Words): Required<Span> {
  const ends = [rangeEnd !== undefined && "range_end", isSet(flags, "prefix") && "--prefix", isSet(flags, "fromKey") && "--from-key"];
  const [end, another] = ends.filter((name) => name !== false);
  if (another !== undefined) {
    throw badArgument(`${end} and ${another} exclude each other`, "the command with one of them");
  }
  if (end === undefined || end === "range_end") {
    return { key: bytesOf(key), rangeEnd: bytesOf(rangeEnd ?? "") };
  }
  const span = prefixSpan(bytesOf(key));
  return end === "--prefix" ? span : { ...span, rangeEnd: FIRST_KEY };
}

/** To etcd, a negative revision or limit means none. */
function boundOf(flags: Flags, name: string): number | undefined {
  return /^-\d+$/.test(textFlag(flags, camelCase(name)) ?? "") ? undefined : numberFlag(flags, name);
}

/** The two ends of a filter by revisions. 0 means none. */
function filterOf(flags: Flags, kind: "mod" | "create"): readonly [min: number, max: number] {
  const [min = 0, max = 0] = ["min", "max"].map((end) => boundOf(flags, `${end}-${kind}-rev`));
  if (max > 0 && min > max) {
    throw badArgument(`--min-${kind}-rev is above --max-${kind}-rev, so no key can match`, "the command with the two numbers swapped");
  }
  return [min, max];
}

/** The request of a `get`. */
export function rangeOf({ args, flags }: Words): RangeRequest {
  const [minModRevision, maxModRevision] = filterOf(flags, "mod");
  const [minCreateRevision, maxCreateRevision] = filterOf(flags, "create");
  return {
    ...spanOf({ args, flags }),
    revision: boundOf(flags, "rev"),
    limit: boundOf(flags, "limit"),
    sortOrder: choiceIndex(flags, "order", ORDERS),
    sortTarget: choiceIndex(flags, "sort-by", TARGETS),
    serializable: choiceIndex(flags, "consistency", ["l", "s"]) === 1,
    keysOnly: isSet(flags, "keysOnly"),
    countOnly: isSet(flags, "countOnly"),
    minModRevision,
    maxModRevision,
    minCreateRevision,
    maxCreateRevision,
  };
}

/** The request of a `put`. An empty `stdin` is not a value: the program before the pipe has probably failed. */
export function putOf({ args: [key = "", text], flags }: Words, stdin?: Uint8Array): PutRequest {
  const ignoreValue = isSet(flags, "ignoreValue");
  if (ignoreValue && text !== undefined) {
    throw badArgument("a value and --ignore-value exclude each other", "the command with one of them");
  }
  if (!ignoreValue && text === undefined && !stdin?.length) {
    throw badArgument("the value is missing", "synod put KEY VALUE\nan empty value is written as ''");
  }
  return {
    key: bytesOf(key),
    value: text === undefined ? stdin : bytesOf(text),
    lease: leaseOf(textFlag(flags, "lease") ?? "0"),
    prevKv: isSet(flags, "prevKv"),
    ignoreValue,
    ignoreLease: isSet(flags, "ignoreLease"),
  };
}

/** The request of a `del`. */
export function deleteOf(words: Words): DeleteRangeRequest {
  return { ...spanOf(words), prevKv: isSet(words.flags, "prevKv") };
}

/** Reads the id of a lease, which is typed in hexadecimal. */
export function leaseOf(text = ""): bigint {
  if (!/^[0-9a-f]{1,16}$/i.test(text)) {
    throw badArgument(`the lease '${text}' is not an id; expected up to 16 hexadecimal digits`, "synod lease list");
  }
  return BigInt.asIntN(64, BigInt(`0x${text}`));
}

function choiceIndex(flags: Flags, name: string, choices: readonly string[]): number {
  const text = textFlag(flags, camelCase(name));
  return text ? choices.indexOf(oneOf(text, `--${name}`, choices)) : 0;
}
