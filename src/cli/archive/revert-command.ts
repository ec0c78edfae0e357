/** The command that writes an earlier state of an archive into a running cluster. */
import type { Command } from "#ctl";
import { IDENTITY_FLAG, POINT_FLAGS, TIME_HELP, URL_ARG } from "./terms.js";

const NOTES = `
It shows its plan and asks. Then it restores deleted keys, gives changed keys their earlier values, and deletes newer keys.
  - A key that another client writes after the plan is left alone, and reported as a conflict. The status is then 1.
  - A key that had or has a lease is left alone. --live-leases would also bring back a lock that was released on purpose.
  - It writes in batches, so clients see it half done. If it is interrupted, run it again.

${TIME_HELP}

Example:
  synod archive revert s3://backups/prod app/ --at '10m ago' --only-deleted`;

export const revert: Command = {
  name: "revert",
  summary: "give keys of the running cluster their earlier values again",
  args: { ...URL_ARG, "[prefix]": "the beginning of the keys" },
  flags: {
    ...POINT_FLAGS,
    "--all": "all keys, in place of a prefix",
    "--only-deleted": "only restore deleted keys; overwrite and delete nothing",
    "--live-leases": "also restore deleted keys whose lease still lives, with that lease",
    "--dry-run": "list every key of the plan, and change nothing",
    "--yes": "do not ask for confirmation",
    "--new-cluster <id>": "the id of the running cluster, if the state is of another cluster or history, as after a restore",
    ...IDENTITY_FLAG,
  },
  connects: true,
  notes: NOTES,
  run: async ({ args: [url = "", prefix = ""], flags }) => (await import("./revert.js")).runRevert(url, prefix, flags),
};
