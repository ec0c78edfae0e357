/** No command of either program can be left out of the runbooks' tests: it is among the lasting ones, or named here. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { type Command, commandsOf, type Group } from "../../../src/tools/frame/command.ts";
import { member } from "../../../src/tools/member/etcdctl-member.ts";
import { SYNOD } from "../../../src/tools/programs/program.ts";
import { COMMANDS } from "../../../src/tools/programs/shared-commands.ts";
import { LASTING } from "./lasting.ts";

/** These end by themselves, but for `server`, on which the runbooks are followed. */
const OTHERS = `
  server, down, get, put, del, txn, ls, tree, history, diff, revert, edit, export, import, status, du, console, config show
  lease grant, lease revoke, lease timetolive, lease list
  queue status, queue failed, queue retry, queue discard
  member list, member add, member remove, member promote, member replace, member update, handover, move-leader, upgrade finish
  migrate, backup, restore, recover, snapshot save, snapshot restore, snapshot status, hashkv, fence, compare
  archive list, archive changes, archive verify, archive extract, archive revert
  endpoint health, endpoint status, endpoint hashkv, alarm list, alarm disarm, compaction, defrag
  auth enable, auth disable, auth status, auth export, auth import, quota set, quota list, quota remove
  user add, user delete, user get, user list, user passwd, user grant-role, user revoke-role
  role add, role delete, role get, role list, role grant-permission, role revoke-permission
  bench, check perf, check datascale, check-history, sim
  certs, context add, context use, context list, context remove, completion, __complete, __mark-bootstrapped, version`;

function namesOf(one: Command | Group): readonly string[] {
  return "run" in one ? [one.name] : one.commands.map(({ name }) => `${one.name} ${name}`);
}

test("each command is kept connected through the runbooks, or ends by itself", () => {
  const listed = [...commandsOf(SYNOD), member, ...Object.values(COMMANDS).flat()].flatMap(namesOf);
  const known = [...LASTING.map(({ command }) => command), ...OTHERS.trim().split(/\s*[,\n]\s*/)];
  deepEqual(new Set(known), new Set(listed));
});
