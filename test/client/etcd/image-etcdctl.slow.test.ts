// Only in a full run.
/**
 * The image's etcdctl on Synod beside etcdctl 3.7 on etcd: each command in each format, in a pipe and on a terminal. Output and exit status
 * must be the same, but for etcdctl-changes.ts and DIFFERING. docs/reference/commands.md has those that matter to scripts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Host } from "../../support/host.ts";
import { comparable, LACKS_RECENT_ETCDCTL } from "./etcdctl.ts";
import { asSynodctlPrints } from "./etcdctl-changes.ts";
import { LACKS_ETCD_35, play, type StoreName } from "./runbooks/play.ts";

const FORMATS = ["simple", "json", "fields", "table", "protobuf"];
const LEASE = "$($REAL/etcdctl lease grant 600 | cut -d' ' -f2)";
const NOW = `$($REAL/etcdctl put w 1 -w fields | sed -n 's/"Revision" : //p')`;
const LEARNER = "$($REAL/etcdctl member list | grep unstarted | cut -d, -f1)";
/** Each leaves the store fit for the next. A command that `watch` runs ends it by its status. */
const COMMANDS = [
  ...["put k v", "put k w --prev-kv", "get k", "get absent", "get absent --print-value-only", "get k --count-only", "txn < txn"],
  ...["del k --prev-kv", `watch w --rev ${NOW} -- false`, `compaction ${NOW}`, "watch w --rev 1"],
  ...["lease grant 600", `lease timetolive ${LEASE}`, `lease keep-alive --once ${LEASE}`, `lease revoke ${LEASE}`, "lease list"],
  ...["endpoint health", "endpoint status", "endpoint hashkv", "alarm list", "alarm disarm", "defrag", "snapshot save saved.db"],
  ...["member list", "move-leader $($REAL/etcdctl member list | cut -d, -f1)", "member add n1 --learner --peer-urls http://127.0.0.1:$P1"],
  ...[`member update ${LEARNER} --peer-urls http://127.0.0.1:$P2`, `member promote ${LEARNER}`, `member remove ${LEARNER}`],
  ...["role add r", "role grant-permission r read k", "role get r", "role list", "user add u --interactive=false < empty", "user add :pw"],
  ...["user grant-role u r", "user get u", "user list", "user passwd u --interactive=false < empty", "user revoke-role u r"],
  ...["role revoke-permission r k", "role delete r", "user delete u", "auth status", "auth enable", "auth disable", "lock hall true"],
];

/** By format and command. */
const DIFFERING: readonly RegExp[] = [
  /^(?!fields)\w+ get k --count-only/,
  /^(simple|table) endpoint hashkv/,
  /^fields (endpoint status|alarm disarm)/,
  /^\w+ snapshot save/,
  /^(fields|table|protobuf) member promote/,
  /^table (lock|compaction)/, // the revision lacks the refused txn
  /^protobuf (lease|alarm|role|user|auth status|move-leader|member (add|update|remove))/,
];

/** The stores differ in their numbers, and so in the widths of columns and the order of members. */
function withoutNumbers(command: string, shown: string): string {
  const text = shown.replace(/\bID\b|\b[0-9a-f]*\d[\w.µ]*( k?B)?(?!\])/g, "N").replace(/([ -])\1+/g, "$1");
  return command.startsWith("member")
    ? text
        .split(/[,"[\]]/)
        .sort()
        .join()
    : command.startsWith("endpoint")
      ? text
      : shown;
}

/** The text of an error is our own, and protobuf has ids in it. */
async function shownBy(host: Host, format: string, command: string, isTerminal: boolean): Promise<string> {
  const LINE = `etcdctl ${format === "simple" ? "" : `-w ${format}`} ${command}`;
  const { status, stdout } = await host.attempt(isTerminal ? 'script -qec "$LINE" /dev/null' : LINE, { LINE });
  const text = status !== 0 && isTerminal ? "" : stdout.replaceAll("\r\n", "\n");
  return `${format === "protobuf" ? text !== "" : comparable(text)}[${status}]`;
}

async function session(store: StoreName, format: string, isTerminal: boolean): Promise<readonly string[]> {
  const shown: string[] = [];
  await play(store, async (host) => {
    await host.serve("etcd $N0 --initial-cluster n0=http://127.0.0.1:$P0 --bcrypt-cost 4");
    await host.run(String.raw`echo > empty; printf '\nput t 1\nget t\ndel absent\n\n\n' > txn`);
    for (const command of COMMANDS) {
      shown.push(await shownBy(host, format, command, isTerminal));
    }
  });
  return shown;
}

for (const format of FORMATS) {
  for (const isTerminal of [false, true]) {
    test(`-w ${format} ${isTerminal ? "on a terminal" : "in a pipe"}`, { skip: LACKS_RECENT_ETCDCTL || LACKS_ETCD_35 }, async () => {
      const [ours, theirs] = await Promise.all([session("Synod", format, isTerminal), session("etcd", format, isTerminal)]);
      const found = COMMANDS.flatMap((command, at) => {
        const expected = asSynodctlPrints(theirs[at] ?? "");
        // etcdctl carries a command out before it finds that it lacks the format. Ours refuses it first, or has the format.
        const isKnown = expected.endsWith("[4]") || DIFFERING.some((one) => one.test(`${format} ${command}`));
        return withoutNumbers(command, ours[at] ?? "") === withoutNumbers(command, expected) || isKnown
          ? []
          : [`${command}\n  ours   ${JSON.stringify(ours[at])}\n  theirs ${JSON.stringify(expected)}`];
      });
      assert.ok(found.length === 0, found.join("\n"));
    });
  }
}
