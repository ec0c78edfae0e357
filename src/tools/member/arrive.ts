/**
 * Waits until a new server has joined, has caught up and votes. The server requests its membership itself, because members are identified
 * by their disks. Nothing is written for a server that never starts.
 */

import type { Member, StatusResponse } from "../../api/gen/admin_pb.ts";
import { joinCommand, joinNeeds, withAllRestrictions } from "../../api/operator/join-command.ts";
import { membersOf, newestAt } from "../../api/operator/members.ts";
import { parseAddress } from "../../base/address.ts";
import { formatDuration } from "../../base/quantities.ts";
import { StoreError } from "../../client/error.ts";
import type { AdminClient } from "../../connect/admin-client.ts";
import { allAnswers, waitUntil } from "../../connect/coordinator.ts";
import { badInput, refusal } from "../../terminal/errors.ts";

export type Arrival = {
  /** Paxos address of the new server. */
  readonly address: string;
  readonly waitMs: number;
  /** The server stays an observer, so the wait ends when it has caught up. */
  readonly staysObserver: boolean;
  /** Reports progress to the user, each line once. */
  readonly say: (line: string) => void;
};

/** The Paxos address of a new server. Throws `CliError` if `text` is not an address, or is a member's client address. */
export function newAddress(view: StatusResponse, text: string): string {
  const parsed = parseAddress(text);
  if ("problem" in parsed) {
    throw badInput(
      `the new server's address '${text}' ${parsed.problem}; expected ${parsed.allowed}`,
      "its my_paxos, such as 10.0.0.4:9000",
    );
  }
  const wrong = membersOf(view).find((member) => member.clientAddress === parsed.canonical && member.paxosAddress !== parsed.canonical);
  if (wrong !== undefined) {
    throw badInput(
      `${parsed.canonical} is where clients reach server ${wrong.replicaId}; expected the new server's address for servers (my_paxos)`,
      "a my_paxos that is not taken, such as 10.0.0.4:9000",
    );
  }
  return parsed.canonical;
}

/** Waits until the server has joined and, unless it stays an observer, votes. Throws `CliError` at the timeout. */
export async function arrive(admin: AdminClient, arrival: Arrival): Promise<{ readonly member: Member; readonly slot: number }> {
  const { address, waitMs, staysObserver } = arrival;
  const say = onceEach(arrival.say);
  let done: { readonly member: Member; readonly slot: number } | undefined;
  let hasAdvised = false;
  let last = "it has not joined";
  const { isReached } = await waitUntil(admin, waitMs, async (view) => {
    const listed = newestAt(view, address);
    const member = listed?.kind === "unstarted" ? undefined : listed;
    if (member === undefined || (member.kind === "voter" && !member.live)) {
      if (member === undefined && !hasAdvised) {
        hasAdvised = true;
        const all = withAllRestrictions(view, await allAnswers(admin));
        say(`${address} is not a member yet. On its machine, run:\n  ${joinCommand(all, address, staysObserver)}\n${joinNeeds(all)}`);
      }
      last = member === undefined ? "it has not joined" : `it is server ${member.replicaId}, and does not answer`;
      return false;
    }
    say(`${address} has joined as server ${member.replicaId}.`);
    const missing = member.lag === undefined ? "has not reported its progress yet" : `lacks ${member.lag} slots`;
    if (member.kind === "voter") {
      done = { member, slot: 0 };
      return true;
    }
    if (staysObserver) {
      done = { member, slot: 0 };
      last = `server ${member.replicaId} ${missing}`;
      return member.live && member.lag === 0n;
    }
    try {
      done = { member, slot: await admin.changeMembers({ kind: "promote", replica: Number(member.replicaId) }, { seen: view }) };
      return true;
    } catch (error) {
      if (!(error instanceof StoreError) || (error.code !== "refused" && error.code !== "unavailable")) {
        throw error;
      }
      last = error.message;
      say(`Server ${member.replicaId} does not vote yet: it ${missing}.`);
      return false;
    }
  });
  if (isReached && done !== undefined) {
    return done;
  }
  throw refusal(
    `${address} has not arrived within ${formatDuration(waitMs)}: ${last}`,
    "the log of the new server; then the same command again, which continues the change",
  );
}

/** Drops repeated lines. */
function onceEach(say: (line: string) => void): (line: string) => void {
  const said = new Set<string>();
  return (line) => {
    if (!said.has(line)) {
      said.add(line);
      say(line);
    }
  };
}
