/** The words of `synod status`. */
import type { Command } from "../frame/command.ts";

const STATUS_HELP = `
Columns:
  PAXOS    address for traffic between servers
  BALLOT   the election, like a term in Raft: 2.4 is round 2, started by server 4
  DECIDED  the log is agreed up to this slot (position), like Raft's commit index
  APPLIED  the last slot applied to the keys
  LAG      how many slots the server is behind
  LIVE     the servers that answer its heartbeats
  VOTERS   the servers that count towards a quorum; the others are observers

A quorum is a majority of the voters, or exactly half of them including the one marked *.
A configuration is one version of the member list. It is settled once the live voters have it on disk.
The exit status is 5 if the cluster is not healthy.
`;

export const status: Command = {
  name: "status",
  summary: "show every server and whether the cluster is healthy",
  notes: STATUS_HELP,
  formats: ["table", "simple", "json"],
  needs: "admin",
  run: async (job) => (await import("./status.ts")).runStatus(job),
};
