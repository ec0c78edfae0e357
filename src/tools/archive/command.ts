/** The commands of `synod archive`. Every start of `synod` loads these tables, so they import their code only when they run. */
import type { Command, Group, Terms } from "../frame/command.ts";

const URL_ARG: Terms = { "<url>": "the archive: a directory, or s3://bucket/path" };

const IDENTITY_FLAG: Terms = { "--identity <files...>": "the private age key of an encrypted archive; may be repeated" };

const TIMELINE_FLAG: Terms = { "--timeline <name>": "only this timeline, by its name or number, as list shows them" };

const POINT_FLAGS: Terms = {
  "--at <time>": "the last revision that the archiver had seen by this time",
  "--rev <revision>": "this revision",
  ...TIMELINE_FLAG,
};

const TIME_HELP = `A time is '10m ago', '14:05', 'yesterday 14:05', '2026-03-01 14:05:30', '2026-03-01T13:05:30Z', or as date
prints it. Without a zone it is local time.`;

const run: Command = {
  name: "run",
  needsUnix: true,
  summary: "record every change of a cluster, until it is stopped",
  args: URL_ARG,
  flags: {
    "--every <duration>": "how often to write the changes: about what a disaster can lose (default 10s)",
    "--keep <duration>": "how far back a restore can go, or forever; the archive stores it (a new one has 7d)",
    "--base-every <duration>": "how often to save a whole snapshot; sooner if the log outgrows it (default 24h)",
    "--recipient <keys...>": "encrypt to this public key of age (age1...); may be repeated",
    "--metrics <address>": "serve Prometheus metrics at HOST:PORT/metrics",
    "--new-cluster <id>": "admit another cluster or history, as after a restore; the refusal prints the value",
    "--end-timeline <names...>": "let the last state of this ended timeline expire after --keep; may be repeated",
  },
  notes: `It only reads from the cluster, as root if authentication is enabled. It waits for servers or a bucket that are down, and
resumes after a crash. It exits on what waiting cannot mend, such as a wrong login or another cluster's archive.
At SIGTERM it writes what is left; status 0 then means that the archive has every write and user from before the signal.`,
  needs: "servers",
  run: async (job) => (await import("./run.ts")).runArchive(job),
};

const FORMATS = ["simple", "json"];

const READ_COMMANDS: readonly Command[] = [
  {
    name: "list",
    summary: "show which revisions and times can be restored",
    args: URL_ARG,
    flags: { "--stale-after <duration>": "exit with status 5 if the archive is older than this, or never with forever (default 5m)" },
    formats: FORMATS,
    notes:
      "It needs no key, and goes by names, sizes and manifests: verify reads the objects.\nThe status is 6 if an object is known to be missing or damaged.",
    run: async (job) => (await import("./list.ts")).runList(job),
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
    run: async (job) => (await import("./changes.ts")).runChanges(job),
  },
  {
    name: "verify",
    summary: "read the whole archive, and report what is damaged or missing",
    args: URL_ARG,
    flags: { ...TIMELINE_FLAG, ...IDENTITY_FLAG },
    formats: FORMATS,
    notes: `It checks every checksum, and that the log has no gap. Unless it lacks the key, it also rebuilds each base from the
one before plus the log, and compares all keys. The status is 6 if anything is wrong.`,
    run: async (job) => (await import("./verify.ts")).runVerify(job),
  },
  {
    name: "extract",
    summary: "write the state at a time or a revision as a snapshot file",
    args: { ...URL_ARG, "<file>": "a new file, for synod restore or etcdutl snapshot restore; - is stdout" },
    flags: {
      ...POINT_FLAGS,
      ...IDENTITY_FLAG,
      "--allow-no-auth": "write the file even if authentication was on, and no base has its users",
      "--allow-old-users": "write the file even if it lacks changes of users, roles or quotas",
    },
    formats: FORMATS,
    notes: `Without --at or --rev it takes the newest revision. It unpacks a base in TMPDIR, and holds the live keys in memory.\n${TIME_HELP}`,
    run: async (job) => (await import("./extract.ts")).runExtract(job),
  },
];

const REVERT_NOTES = `
It shows its plan and asks. Then it restores deleted keys, gives changed keys their earlier values, and deletes newer keys.
  - A key that another client writes after the plan is left alone, and reported as a conflict. The status is then 1.
  - A key that had or has a lease is left alone. --live-leases would also bring back a lock that was released on purpose.
  - It writes in batches, so clients see it half done. If it is interrupted, run it again.

${TIME_HELP}

Example:
  synod archive revert s3://backups/prod app/ --at '10m ago' --only-deleted`;

const revert: Command = {
  name: "revert",
  summary: "give keys of the running cluster their earlier values again",
  args: { ...URL_ARG, "[prefix]": "the beginning of the keys" },
  flags: {
    ...POINT_FLAGS,
    "--all": "all keys, in place of a prefix",
    "--only-deleted": "only restore deleted keys; overwrite and delete nothing",
    "--live-leases": "also restore deleted keys whose lease has not ended, with that lease",
    "--dry-run": "list every key of the plan, and change nothing",
    "--yes": "do not ask for confirmation",
    "--new-cluster <id>": "the id of the running cluster, if the state is of another cluster or history, as after a restore",
    ...IDENTITY_FLAG,
  },
  needs: "store",
  notes: REVERT_NOTES,
  run: async (job) => (await import("./revert.ts")).runRevert(job),
};

export const archive: Group = {
  name: "archive",
  summary: "back up continuously, restore to any second, and undo mistakes",
  notes: "An archive is a directory or s3://bucket/path. The commands work on Synod and on etcd. See docs/operate/continuous-backup.md.",
  commands: [run, ...READ_COMMANDS, revert],
};
