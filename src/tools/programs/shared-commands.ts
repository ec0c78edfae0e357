/** The commands that `synodctl` and `synod` share, in the order of --help. They must work on etcd as well as on Synod. */

import { EXIT } from "../../terminal/errors.js";
import { print } from "../../terminal/output/print.js";
import { alarm, defrag } from "../alarm-defrag.js";
import { auth, role, user } from "../auth.js";
import { bench, check } from "../bench/bench.js";
import type { Command } from "../common/frame/command.js";
import { compare } from "../compare/compare.js";
import { complete, completion } from "../completion.js";
import { context } from "../context.js";
import { endpoint } from "../endpoint.js";
import { fence } from "../fence.js";
import { ls, tree } from "../keys/browse.js";
import { edit } from "../keys/edit.js";
import { diff, history } from "../keys/history.js";
import { compaction, del, get, put, txn } from "../keys/kv.js";
import { revert } from "../keys/revert.js";
import { exportKeys, importKeys } from "../keys/transfer.js";
import { watch } from "../keys/watch.js";
import { lease } from "../lease.js";
import { elect, lock } from "../lock.js";
import { moveLeader } from "../member/etcdctl-member.js";
import { makeMirror } from "../mirror/make-mirror.js";
import { snapshot } from "../snapshot/save.js";

/** The release of etcdctl whose flags the commands take. */
const API_VERSION = "3.7";

const version: Command = {
  name: "version",
  summary: "print the version",
  isRaw: true, // scripts pass their connection flags to every command
  async run({ program }) {
    await print([`${program.name} version: ${program.version()}`, `API version: ${API_VERSION}`]);
    return EXIT.ok;
  },
};

/** Each program puts these lists under its headings, beside commands of its own. */
export const COMMANDS = {
  use: [get, put, del, watch, txn, lease, lock, elect],
  browse: [ls, tree, history, diff, revert, edit, exportKeys, importKeys],
  operate: [endpoint, moveLeader, alarm, compaction, defrag, snapshot, fence, makeMirror, compare, auth, user, role],
  test: [bench, check],
  setUp: [context, completion, complete, version],
};
