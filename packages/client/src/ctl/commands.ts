/** The commands that `synodctl` and `synod` share, in the order of --help. They must work on etcd as well as on Synod. */
import { auth, role, user } from "./etcdctl/auth.js";
import { endpoint } from "./etcdctl/cluster.js";
import { compaction, del, get, put, txn } from "./etcdctl/kv.js";
import { lease } from "./etcdctl/lease.js";
import { elect, lock } from "./etcdctl/lock.js";
import { moveLeader } from "./etcdctl/member.js";
import { makeMirror } from "./etcdctl/mirror.js";
import { snapshot } from "./etcdctl/snapshot.js";
import { alarm, defrag } from "./etcdctl/upkeep.js";
import { watch } from "./etcdctl/watch.js";
import type { Command } from "./frame/command.js";
import { EXIT } from "./frame/errors.js";
import { fence } from "./move/fence-command.js";
import { print } from "./output/print.js";
import { bench, check } from "./tools/bench.js";
import { ls, tree } from "./tools/browse.js";
import { compare } from "./tools/compare.js";
import { complete, completion } from "./tools/completion.js";
import { context } from "./tools/context.js";
import { edit } from "./tools/edit.js";
import { diff, history, revert } from "./tools/history.js";
import { exportKeys, importKeys } from "./tools/transfer.js";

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
