/** The commands of `synod archive`. Every start of `synod` loads these tables, so they import their code only when they run. */
import type { Group } from "#ctl";
import { READ_COMMANDS } from "./read-commands.js";
import { RECORD_COMMANDS } from "./record-commands.js";
import { revert } from "./revert-command.js";

export const archive: Group = {
  name: "archive",
  summary: "back up continuously, restore to any second, and undo mistakes",
  notes: "An archive is a directory or s3://bucket/path. The commands work on Synod and on etcd. See docs/operate/continuous-backup.md.",
  commands: [...RECORD_COMMANDS, ...READ_COMMANDS, revert],
};
