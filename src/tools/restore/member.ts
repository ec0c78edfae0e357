/** The server that `synod restore` makes a directory for, and the members of its new cluster. */
import { REPLICAS_MAX } from "../../core/server/terms/config.ts";
import { resolveServerConfig } from "../../main/settings/server-config.ts";
import { readSources } from "../../main/settings/sources/read-sources.ts";
import { readVersion } from "../../package/root.ts";
import type { RosterEntry } from "../../paxos/terms/configuration.ts";
import { badArgument } from "../../terminal/errors.ts";
import { type Flags, listFlag, textFlag } from "../../terminal/flags.ts";
import { paxosAddress, target } from "./target.ts";

export type Member = {
  readonly to: string;
  readonly address: string;
  /** Missing if the flags name only a directory and an address. */
  readonly list?: List;
};

type List = {
  /** The peer addresses of the new cluster, sorted, with this server's. */
  readonly members: readonly string[];
  /** Where the list is from: the flag, or a setting of the file, which may be out of date. `join` may name only some members. */
  readonly listedBy: "--replica" | "replica" | "join";
};

const REPLICA_EXAMPLE = "--replica 10.0.0.1:9000,10.0.0.2:9000,10.0.0.3:9000";

export async function memberOf(flags: Flags): Promise<Member> {
  const config = textFlag(flags, "config");
  const listed = listedMembers(flags);
  if (config === undefined && flags["to"] === undefined) {
    throw badArgument("no server is named", "--config with its file of settings, or --to and --address");
  }
  if (config === undefined) {
    return listed === undefined ? target(flags) : withList(target(flags), { members: listed, listedBy: "--replica" });
  }
  if (flags["to"] !== undefined || flags["address"] !== undefined) {
    throw badArgument("the file of --config names the directory and the address", "leaving out --to and --address");
  }
  // Without this shell's variables, which would override the file, and which the server may not have.
  const { YAML_READERS } = await import("../../main/settings/sources/yaml.ts");
  const sources = { ...readSources(undefined, { config }, {}, YAML_READERS), version: readVersion(), workingDir: process.cwd() };
  const { dataDir: to, paxosAddress: address, replicas, join } = resolveServerConfig(sources).config;
  const listedBy = listed !== undefined ? "--replica" : join.length > 0 ? "join" : "replica";
  return withList({ to, address }, { members: listed ?? sortedOnce([...replicas, ...join]), listedBy });
}

/**
 * Files of settings often stay as they were when members come and go, so their lists may differ. They would then form no cluster, or
 * several. The backup tells which list is out of date, unless this server was no member, as on a new machine or in a drill.
 */
export function checkMembers({ address, list }: Member, roster: readonly RosterEntry[]): void {
  if (list === undefined || list.listedBy === "--replica") {
    return;
  }
  const { members, listedBy } = list;
  const former = sortedOnce(roster.flatMap((entry) => (entry.electable ? entry.address : [])));
  const wasMember = roster.some((entry) => entry.address === address);
  if ((listedBy === "replica" && !wasMember) || former.join() === members.join()) {
    return;
  }
  if (!wasMember) {
    throw badArgument(
      "the settings have join, and neither they nor the backup list the servers of the new cluster",
      `${REPLICA_EXAMPLE}\nwith all servers that you restore; give each of them the same list`,
    );
  }
  if (!former.includes(address)) {
    throw badArgument(
      `${address} was a learner, and a restore would give it a vote`,
      "restoring the other servers, and then starting this one with an empty data directory\n" +
        "To give it a vote, add --replica with all servers that you restore.",
    );
  }
  throw badArgument(
    `the settings list ${members.join(", ")}, but the backup's cluster had ${former.join(", ")}`,
    `--replica ${former.join()}\nor whichever servers you restore; give each of them the same list`,
  );
}

function listedMembers(flags: Flags): readonly string[] | undefined {
  const given = flags["replica"];
  const texts = listFlag(flags, "replica").flatMap((text) => text.match(/[^\s,]+/g) ?? []);
  const members = sortedOnce(texts.map((text) => paxosAddress(text, "--replica")));
  if (members.length < texts.length) {
    throw badArgument("--replica lists a server twice", REPLICA_EXAMPLE);
  }
  return given === undefined ? undefined : members;
}

function withList(member: Member, list: List): Member {
  if (!list.members.includes(member.address) || list.members.length > REPLICAS_MAX) {
    throw badArgument(`--replica must list ${member.address}, which is this server, and at most ${REPLICAS_MAX} in all`, REPLICA_EXAMPLE);
  }
  return { ...member, list };
}

function sortedOnce(addresses: readonly string[]): readonly string[] {
  return [...new Set(addresses)].sort();
}
