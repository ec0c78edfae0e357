/** The words of `synod recover`. */

import type { Command } from "../frame/command.ts";
import { NEW_SERVER_FLAGS } from "../restore/command.ts";

export const recover: Command = {
  name: "recover",
  needsUnix: true,
  summary: "rebuild a cluster after most of its disks are permanently lost",
  args: { "[dirs...]": "" }, // in `--from a b c`, the flag takes the first directory and these are the others
  flags: {
    "--from <dirs...>": "data directories that are left; they are not changed",
    ...NEW_SERVER_FLAGS,
    "--salvage": "use what is sound in damaged directories, instead of refusing them",
    "--yes": "do not ask for confirmation",
  },
  run: async (job) => (await import("./recover.ts")).runRecover(job),
};
