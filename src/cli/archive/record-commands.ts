/** The commands that write an archive. */
import type { Command } from "#ctl";
import { URL_ARG } from "./terms.js";

const run: Command = {
  name: "run",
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
  notes: `It only reads from the cluster, as root if there are users. It waits for servers or a bucket that are down, and resumes
after a crash. It exits on what waiting cannot mend, such as missing rights or another cluster's archive.
At SIGTERM it writes what is left; status 0 then means that the archive has every write and user from before the signal.`,
  connects: true,
  run: async ({ args: [url = ""], flags }) => (await import("./run.js")).runArchive(url, flags),
};

export const RECORD_COMMANDS: readonly Command[] = [run];
