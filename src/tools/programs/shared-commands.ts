/** The commands that `synodctl` and `synod` share, in the order of --help. They must work on etcd as well as on Synod. */

import { print } from "../../terminal/output/print.ts";
import { alarm, defrag } from "../alarm-defrag.ts";
import { auth, role, user } from "../auth.ts";
import { bench, check } from "../bench/bench.ts";
import { compare } from "../compare.ts";
import { complete, completion } from "../completion.ts";
import { context } from "../context.ts";
import { endpoint } from "../endpoint.ts";
import { fence } from "../fence.ts";
import type { Command } from "../frame/command.ts";
import { ls, tree } from "../keys/browse.ts";
import { edit } from "../keys/edit.ts";
import { diff, history } from "../keys/history.ts";
import { compaction, del, get, put, txn } from "../keys/kv.ts";
import { exportKeys, importKeys } from "../keys/transfer.ts";
import { watch } from "../keys/watch.ts";
import { lease } from "../lease.ts";
import { elect, lock } from "../lock.ts";
import { moveLeader } from "../member/etcdctl-member.ts";
import { makeMirror } from "../mirror/make-mirror.ts";
import { queue } from "../queue/command.ts";
import { revert } from "../revert/revert.ts";
import { snapshot } from "../snapshot/save.ts";

/** The release of etcdctl whose flags the commands take. */
const API_VERSION = "3.7";

const version: Command = {
  name: "version",
  summary: "print the version",
  isRaw: true, // scripts pass their connection flags to every command
  async run({ program }) {
    await print([`${program.name} version: ${program.version()}`, `API version: ${API_VERSION}`]);
  },
};

/** Each program puts these lists under its headings, beside commands of its own. */
export const COMMANDS = {
  use: [get, put, del, watch, txn, lease, lock, elect, queue],
  browse: [ls, tree, history, diff, revert, edit, exportKeys, importKeys],
  operate: [endpoint, moveLeader, alarm, compaction, defrag, snapshot, fence, makeMirror, compare, auth, user, role],
  test: [bench, check],
  setUp: [context, completion, complete, version],
};
