/** The words of `synod check-history`. */
import type { Command } from "../frame/command.ts";

const CHECK_HISTORY_HELP = `
A line: {"client":1,"start_ns":0,"end_ns":900,"op":"put","key":"k","input":"v","output":null,"outcome":"ok"}
op is get, put, delete or cas; outcome is ok, fail (never happened) or unknown (end_ns may be null). See docs/internals/histories.md.
Exit status: 0 linearizable, 1 not linearizable, 3 a line is wrong, 6 the file cannot be read, 7 undecided within the limits.
`;

export const checkHistory: Command = {
  name: "check-history",
  summary: "verify that a recorded history of requests is linearizable",
  args: { "<file>": "the history, one operation per line in JSON, or - for stdin" },
  flags: {
    "--svg <file>": "file for a picture of the violation, if any (default: named after the history)",
    "--steps <n>": "search steps per key before giving up (default 20000000)",
  },
  notes: CHECK_HISTORY_HELP,
  run: async (job) => (await import("./check-history.ts")).runCheckHistory(job),
};
