/** `get`, `put`, `del`, `txn` and `compaction`. In a pipe they must print nothing that etcdctl does not print. */
import type { Caller } from "../../client/calls/caller.ts";
import { streamFromAny } from "../../client/calls/read-stream.ts";
import { StoreError } from "../../client/error.ts";
import { KeyValue, KV, type RangeRequest } from "../../client/wire/etcd.ts";
import { LazyList } from "../../client/wire/protobuf.ts";
import { LazyKV, type LazyRange, rangeStream } from "../../connect/wire.ts";
import { badArgument } from "../../terminal/errors.ts";
import { isSet, textFlag, wholeNumber } from "../../terminal/flags.ts";
import { DRY_RUN_FLAG, showDryRun } from "../../terminal/output/change.ts";
import { note, print } from "../../terminal/output/print.ts";
import { isTerminal } from "../../terminal/output/screen.ts";
import { claimStdin, readLine, readStdin } from "../../terminal/stdin.ts";
import type { Command } from "../frame/command.ts";
import { readDeletions } from "./changes.ts";
import { DEL, deleteOf, GET, PUT, putOf, rangeOf, spanOf } from "./requests.ts";
import { deleteResult, FORMATS, HEX_FLAG, putResult, rangeResult, txnResult, withTable } from "./results.ts";
import { readTxn } from "./txn-text.ts";

/** A missing key is not an error. */
export const get: Command = {
  name: "get",
  needs: "store",
  summary: "print keys and their values",
  args: GET.args,
  flags: {
    ...GET.flags,
    "--print-value-only": "print only the values",
    "--stream": "read in parts, by RangeStream; not with sorting or filters",
    ...HEX_FLAG,
  },
  formats: [...FORMATS, "table"],
  async run({ args, flags, caller, connection, show }) {
    if (isSet(flags, "printValueOnly") && textFlag(flags, "writeOut") !== "simple") {
      throw badArgument("--print-value-only works only with --write-out simple", "the command with one of the two flags");
    }
    const request = rangeOf({ args, flags });
    const response = await (isSet(flags, "stream") ? readInParts(caller, request) : caller.read(LazyKV.range, request));
    await show(rangeResult(response, flags));
    if (response.count === 0 && isTerminal() && !connection.isEtcdctl && !isSet(flags, "countOnly")) {
      note("Key not found.");
    }
  },
};

/** The last part has all but the pairs of the others. */
async function readInParts(caller: Caller, request: RangeRequest): Promise<LazyRange> {
  const parts: LazyRange[] = [];
  for await (const { rangeResponse } of streamFromAny(caller, rangeStream, request, { silenceMs: caller.settings.timeoutMs })) {
    parts.push(rangeResponse);
  }
  const last = parts.at(-1);
  if (last === undefined) {
    throw new StoreError(`${caller.endpoint} ended the stream without an answer`, { code: "internal" });
  }
  const runs = parts.flatMap(({ kvs }) => kvs.runs);
  return { ...last, kvs: new LazyList(KeyValue, runs) };
}

/** A value from stdin keeps its trailing newline. */
export const put: Command = {
  name: "put",
  needs: "store",
  summary: "store a value",
  args: PUT.args,
  flags: { ...PUT.flags, ...HEX_FLAG },
  formats: [...FORMATS, "table"],
  async run({ args, flags, caller, show }) {
    const stdin = args.length === 1 && !isSet(flags, "ignoreValue") ? await readStdin("the value", "value") : undefined;
    await show(withTable(putResult(await caller.write(KV.put, putOf({ args, flags }, stdin)), flags), caller.endpoint));
  },
};

/** Deletes a whole range in one revision. */
export const del: Command = {
  name: "del",
  needs: "store",
  alias: "delete",
  summary: "delete keys and print how many were deleted",
  args: DEL.args,
  flags: { ...DEL.flags, ...DRY_RUN_FLAG, ...HEX_FLAG },
  formats: [...FORMATS, "table"],
  async run({ args, flags, caller, show }) {
    if (isSet(flags, "dryRun")) {
      await showDryRun(readDeletions(caller, spanOf({ args, flags })));
    } else {
      await show(withTable(deleteResult(await caller.write(LazyKV.deleteRange, deleteOf({ args, flags })), flags), caller.endpoint));
    }
  },
};

/** The exit status is 0 whether or not the comparisons hold. */
export const txn: Command = {
  name: "txn",
  needs: "store",
  summary: "run a transaction from stdin",
  isPatient: true,
  flags: { "-i, --interactive": "ask for each part", ...HEX_FLAG },
  formats: FORMATS,
  notes: `
Stdin has three parts, each followed by an empty line: comparisons (if), requests (then), requests (else).

Example:
  value("city") = "Paris"

  put city Rome

  get city

Comparisons: value, version, create, mod or lease of a key, with =, !=, < or >.
Requests: get, put and del with their flags.`,
  async run({ flags, caller, show }) {
    claimStdin("the transaction");
    const { isTTY } = process.stdin;
    const request = await readTxn(readLine, (heading) => (isSet(flags, "interactive") ? print([heading]) : isTTY && note(heading)), isTTY);
    await show(txnResult(await caller.write(LazyKV.txn, request), flags));
  },
};

/** etcdctl accepts any unambiguous beginning of a command, and many scripts say `compact`. */
export const compaction: Command = {
  name: "compaction",
  needs: "store",
  alias: "compact",
  summary: "discard the history before a revision",
  args: { "<revision>": "the oldest revision to keep" },
  flags: { "--physical": "wait until the old versions are removed" },
  async run({ args: [text = ""], flags, caller }) {
    const revision = wholeNumber(text, "the revision", "synod compaction 1000");
    await caller.write(KV.compact, { revision, physical: isSet(flags, "physical") });
    await print([`compacted revision ${revision}`]);
  },
};
