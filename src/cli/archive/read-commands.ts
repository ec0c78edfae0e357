/** The commands that only read an archive. */
import type { Command } from "#ctl";
import { IDENTITY_FLAG, POINT_FLAGS, TIME_HELP, TIMELINE_FLAG, URL_ARG } from "./terms.js";

const FORMATS = ["simple", "json"];

export const READ_COMMANDS: readonly Command[] = [
  {
    name: "list",
    summary: "show which revisions and times can be restored",
    args: URL_ARG,
    flags: { "--stale-after <duration>": "exit with status 5 if the archive is older than this, or never with forever (default 5m)" },
    formats: FORMATS,
    notes:
      "It needs no key, and goes by names, sizes and manifests: verify reads the objects.\nThe status is 6 if an object is known to be missing or damaged.",
    run: async ({ args, flags }) => (await import("./list.js")).runList(args, flags),
  },
  {
    name: "changes",
    summary: "show a line for each revision, to find a bad one",
    args: { ...URL_ARG, "[prefix]": "count only keys that begin with this" },
    flags: {
      "--since <time>": "only revisions that may have been written at or after this time",
      "--until <time>": "only revisions that may have been written by this time",
      "--min-keys <count>": "only revisions that put or deleted at least this many keys",
      ...TIMELINE_FLAG,
      ...IDENTITY_FLAG,
    },
    formats: FORMATS,
    notes: `To go back to just before revision N, give --rev N-1 to extract or revert.\n${TIME_HELP}`,
    run: async ({ args, flags }) => (await import("./changes.js")).runChanges(args, flags),
  },
  {
    name: "verify",
    summary: "read the whole archive, and report what is damaged or missing",
    args: URL_ARG,
    flags: { ...TIMELINE_FLAG, ...IDENTITY_FLAG },
    formats: FORMATS,
    notes: `It checks every checksum, and that the log has no gap. Unless it lacks the key, it also rebuilds each base from the
one before plus the log, and compares all keys. The status is 6 if anything is wrong.`,
    run: async ({ args, flags }) => (await import("./verify.js")).runVerify(args, flags),
  },
  {
    name: "extract",
    summary: "write the state at a time or a revision as a snapshot file",
    args: { ...URL_ARG, "<file>": "a new file, for synod restore or etcdutl snapshot restore; - is stdout" },
    flags: {
      ...POINT_FLAGS,
      ...IDENTITY_FLAG,
      "--allow-no-auth": "write the file even if authentication was on, and no base has its users",
    },
    formats: FORMATS,
    notes: `Without --at or --rev it takes the newest revision. It unpacks a base in TMPDIR, and holds the live keys in memory.\n${TIME_HELP}`,
    run: async ({ args, flags }) => (await import("./extract.js")).runExtract(args, flags),
  },
];
