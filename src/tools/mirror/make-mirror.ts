/** `make-mirror`: copies keys to another cluster, then follows their changes. It must never skip a change or reorder two revisions. */

import type { Caller } from "../../client/calls/caller.ts";
import { isOtherCluster } from "../../client/calls/own-cluster.ts";
import { hasCode, messageOf } from "../../client/checks.ts";
import type { StoreError } from "../../client/error.ts";
import { type Page, readPages } from "../../client/store/reads.ts";
import { insist, keepAlive, NEVER } from "../../client/waiting.ts";
import type { Event, KeyValue } from "../../client/wire/etcd.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import { explainRequest } from "../../connect/failures.ts";
import { blindTxn } from "../../connect/wire.ts";
import { isSameCluster } from "../../mirror/same-cluster.ts";
import { batchesOf } from "../../revert/batches.ts";
import { badArgument, refusal } from "../../terminal/errors.ts";
import { camelCase, type Flags, isSet, numberFlag, textFlag } from "../../terminal/flags.ts";
import { type Change, DRY_RUN_FLAG, showDryRun } from "../../terminal/output/change.ts";
import { note, print } from "../../terminal/output/print.ts";
import { ifStdoutFails } from "../../terminal/output/stdout.ts";
import { bytesOf, textOf } from "../../terminal/output/text.ts";
import type { Command } from "../frame/command.ts";
import { DESTINATION_FLAGS, destinationOf, explainAtDestination } from "../frame/destination.ts";
import { Copier, type Write } from "./copier.ts";

/** How often the number of written keys is printed, as in etcdctl. Milliseconds. */
const REPORT_MS = 30_000;

const ANEW = "deleting the copied keys, and then a new mirror without --rev";

const NOTES = `
Without --exact, leases are not copied, so keys that have one are left out. The number of written keys is printed
every 30 seconds.

With --exact it moves a running cluster. When the backlog is short, run synod fence, and stop the old servers when
the mirror says so. Exit status 0 means that the destination has everything, and that the old servers have stayed
down: switch the clients to it.`;

/** Without --exact it ends only by a signal or an error. */
export const makeMirror: Command = {
  name: "make-mirror",
  needs: "store",
  summary: "copy keys to another cluster and keep them up to date",
  isPatient: true,
  args: { "<destination>": "host:port of its servers, separated by commas" },
  flags: {
    "--exact": "keep revisions and leases too, in a destination that was restored from a snapshot",
    "--metrics <address>": "with --exact: serve /metrics at HOST:PORT",
    "--restart-wait <duration>": "with --exact: how long the old servers must stay down (default 5s)",
    "--prefix <prefix>": "mirror only the keys that begin with this",
    "--dest-prefix <prefix>": "replace --prefix by this at the destination",
    "--no-dest-prefix": "remove --prefix at the destination",
    "--with-leased": "copy keys with a lease too; those copies never expire once the mirror has ended",
    "--rev <revision>": "skip the first copy, and begin with the changes of this revision",
    "--max-txn-ops <n>": "write at most this many keys in one transaction (default 128)",
    ...DESTINATION_FLAGS,
    ...DRY_RUN_FLAG,
  },
  notes: NOTES,
  async run(job) {
    const { flags, caller, client } = job;
    if (isSet(flags, "exact")) {
      return await (await import("./exact-command.ts")).runExactMirror(job);
    }
    const exactOnly = ["metrics", "restart-wait"].find((name) => textFlag(flags, camelCase(name)) !== undefined);
    if (exactOnly !== undefined) {
      throw badArgument(`--${exactOnly} needs --exact`, "the command with both, or with neither");
    }
    const prefix = textFlag(flags, "prefix") ?? "";
    const newPrefix = destinationPrefix(flags) ?? prefix;
    const keysMax = numberFlag(flags, "max-txn-ops", 1);
    const [start, newStart] = [bytesOf(prefix), bytesOf(newPrefix)];
    const span = prefixSpan(start);
    const keyOf = ({ key }: KeyValue): Uint8Array => Buffer.concat([newStart, key.subarray(start.length)]);
    const copier = new Copier(keyOf, isSet(flags, "withLeased") || job.connection.isEtcdctl === true);
    if (isSet(flags, "dryRun")) {
      return await showDryRun(asChanges(readPages(caller, span, {}), copier));
    }
    const destination = await destinationOf(job);
    const probe: Pick<Caller, "write"> = { write: (method, request) => destination.write(method, request).catch(explain) };
    if (newPrefix.startsWith(prefix) && (await isSameCluster(caller, probe))) {
      throw badArgument(
        "the destination is this cluster, so every copy would be copied again",
        "another destination, or a --dest-prefix outside of --prefix",
      );
    }
    const writer = insisting(destination);
    const checkCluster = clusterCheck();
    let written = 0;
    const write = async (writes: readonly Write[], revision?: number): Promise<void> => {
      for (const batch of batchesOf(writes, ({ key, value }) => key.length + (value?.length ?? 0), keysMax)) {
        const { header } = await writer.write(blindTxn, {
          success: batch.map((one) => (one.value === undefined ? { requestDeleteRange: one } : { requestPut: one })),
        });
        checkCluster("destination", header, revision);
        written += batch.length;
      }
    };
    ifStdoutFails("the mirror has stopped");
    setInterval(() => print([String(written)]), REPORT_MS).unref();
    let startRevision = numberFlag(flags, "rev");
    if (!startRevision) {
      for await (const { pairs, revision, clusterId } of readPages(caller, span, {})) {
        checkCluster("source", { clusterId });
        await write(pairs.flatMap((pair) => copier.ofPair(pair)));
        startRevision = revision + 1;
      }
    }
    try {
      for await (const { header, events } of client.core.watches.follow({ ...span, startRevision }, { inParts: true })) {
        for (const changes of byRevision(events)) {
          const revision = changes[0]?.kv.modRevision;
          const writes = changes.flatMap((event) => copier.ofEvent(event));
          checkCluster("source", header, revision);
          await write(writes, revision);
        }
      }
    } catch (error) {
      // The usual hint, a later revision, would leave a wrong copy.
      throw hasCode(error, "compacted") ? explainRequest(error as StoreError).with({ hint: ANEW }) : error;
    }
  },
};

/**
 * Throws if a side answers as another cluster than before. A wiped destination lacks the first copy, and a wiped source has other keys.
 * `revision` is the one that is being copied, after the first copy.
 */
function clusterCheck(): (side: "source" | "destination", answer: { readonly clusterId: bigint }, revision?: number) => void {
  const known = { source: 0n, destination: 0n };
  return (side, answer, revision) => {
    known[side] ||= answer.clusterId;
    if (isOtherCluster(known[side], answer)) {
      const ifMoved = revision === undefined ? "" : `\nIf it was moved and has lost nothing, go on with --rev ${revision} instead.`;
      throw refusal(`the ${side} is another cluster now: it was wiped, restored or moved`, ANEW + ifMoved);
    }
  };
}

async function* asChanges(pages: AsyncIterable<Page>, copier: Copier): AsyncGenerator<readonly Change[], void> {
  for await (const { pairs } of pages) {
    yield pairs.flatMap((pair) => copier.ofPair(pair)).map(({ key, value }) => ({ key: textOf(key), after: value && textOf(value) }));
  }
}

/**
 * Repeats a write that timed out, since a proxy may have given it to a frozen server. That needs a session, which shuts the first
 * attempt out. At etcd it could still undo later changes.
 */
function insisting(destination: Caller): Pick<Caller, "write"> {
  const mayRepeat = (error: unknown): boolean => {
    const isSafe = hasCode(error, "timeout") && destination.hasSession;
    if (isSafe) {
      note(`Waiting for the destination: ${messageOf(error)}`);
    }
    return isSafe;
  };
  return {
    write: (method, request) => keepAlive(insist(() => destination.write(method, request), { endsAt: NEVER }, mayRepeat)).catch(explain),
  };
}

function explain(error: unknown): never {
  throw explainAtDestination(error);
}

function destinationPrefix(flags: Flags): string | undefined {
  const given = textFlag(flags, "destPrefix") || undefined;
  if (given !== undefined && isSet(flags, "noDestPrefix")) {
    throw badArgument("--dest-prefix and --no-dest-prefix exclude each other", "the command with one of them");
  }
  return isSet(flags, "noDestPrefix") ? "" : given;
}

function byRevision(events: readonly Event[]): ReadonlyArray<readonly Event[]> {
  const starts = events.flatMap(({ kv }, at) => (kv.modRevision === events[at - 1]?.kv.modRevision ? [] : at));
  return starts.map((start, at) => events.slice(start, starts[at + 1]));
}
