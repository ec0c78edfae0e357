/** The words of `synod up` and `synod down`. */
import { DEFAULT_DATA_DIR } from "../../connect/local-cluster.ts";
import type { Command } from "../frame/command.ts";

export const up: Command = {
  name: "up",
  needsUnix: true,
  summary: "start a cluster on this machine and open a prompt",
  args: { "[servers]": "number of servers (default: 5, or as many as the data directory has)" },
  flags: {
    "--fail-rate <p>": "for tests: share of messages that servers refuse, such as 0.3",
    "--trace": "show each Prepare, Propose and Inform, their answers, and the Pings that bring news",
    "--data-dir <dir>": `directory for data and logs (default ${DEFAULT_DATA_DIR})`,
    "--host <host>": "address to listen on (default 127.0.0.1); other machines need a login, or SYNOD_OPEN_TO_ALL=true",
    "--port <port>": "first port for clients; the next servers use the ports after it (default 8000)",
    "--etcd": "default to --port 2379, where clients of etcd connect, and to --quorum majority",
    "--quorum <policy>": "shrinking: dead servers lose their vote (default); majority: any majority serves",
    "--paxos-port <port>": "first port for traffic between servers (default 9000)",
    "--forget": "do not keep the last start's settings for TLS, logins and the audit log",
  },
  run: async (job) => (await import("./up.ts")).runUp(job),
};

export const down: Command = {
  name: "down",
  needsUnix: true,
  summary: "stop the cluster that synod up started",
  flags: { "--data-dir <dir>": `the data directory of synod up (default ${DEFAULT_DATA_DIR})`, "--wipe": "also remove its data and logs" },
  run: async (job) => (await import("./down.ts")).runDown(job),
};
