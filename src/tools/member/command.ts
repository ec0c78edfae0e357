/** The words of `synod member` and `synod handover`. */
import type { Command, Group, Terms } from "../frame/command.ts";

const MEMBER_HELP = `
A member is named by its id, its name, or its address for servers (my_paxos) or clients (my_addr).
The id is the short one of \`synod member list\`, or the long one of etcdctl.
The name 'self' means the server that this command connects to.
The command returns when all live voters have the change on disk.

Exit status:
  4  refused: the change would leave no quorum, or another reason that the message names
  5  decided, but not yet on all disks within --wait

docs/operate/members.md has examples.
`;

const waitFlag = (usual: string): Terms => ({ "--wait <duration>": `how long to wait until the change is complete (default ${usual})` });
const CHANGE = { formats: ["simple", "json"] };
const ONE_MEMBER = { ...CHANGE, args: { "<member>": "its id or address" }, flags: waitFlag("30s") };

export const member: Group = {
  name: "member",
  summary: "list, add, remove and replace servers of a running cluster",
  notes: MEMBER_HELP,
  commands: [
    {
      name: "list",
      summary: "show the members: voters, observers (such as etcd's learners), and missing servers",
      formats: ["table", "simple", "json"],
      needs: "admin",
      run: async (job) => (await import("./member.ts")).runMemberList(job),
    },
    {
      ...CHANGE,
      name: "add",
      summary: "add a server: print its start command, then wait until it votes",
      args: { "[address]": "address of the new server (my_paxos); without it, only print the start command" },
      flags: { "--observer": "add it as an observer, without a vote", ...waitFlag("10m") },
      needs: "admin",
      run: async (job) => (await import("./member.ts")).runMemberAdd(job),
    },
    {
      ...ONE_MEMBER,
      name: "remove",
      summary: "remove a server for good; its process ends",
      needs: "admin",
      run: async (job) => (await import("./member.ts")).runMemberChange(job, "remove"),
    },
    {
      ...ONE_MEMBER,
      name: "promote",
      summary: "give an observer a vote",
      needs: "admin",
      run: async (job) => (await import("./member.ts")).runMemberChange(job, "promote"),
    },
    {
      ...ONE_MEMBER,
      name: "update",
      summary: "give a member a new address; then start its server there",
      args: { ...ONE_MEMBER.args, "<address>": "its new address (my_paxos)" },
      needs: "admin",
      run: async (job) => (await import("./member.ts")).runMemberUpdate(job),
    },
    {
      ...CHANGE,
      name: "replace",
      summary: "add a new server, wait until it votes, then remove the old one",
      args: { "<old>": "the member to remove", "<new>": "address of the new server (my_paxos)" },
      flags: waitFlag("10m"),
      needs: "admin",
      run: async (job) => (await import("./member.ts")).runMemberReplace(job),
    },
  ],
};

export const handover: Command = {
  ...CHANGE,
  name: "handover",
  summary: "make another server the coordinator (the leader)",
  args: { "[member]": "its id or address (default: the most up-to-date voter)" },
  needs: "admin",
  run: async (job) => (await import("./member.ts")).runHandover(job),
};
