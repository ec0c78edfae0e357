/**
 * The names of a server at the prompt of `synod up`. Its number is that of its directory and its ports. Its id, which STATUS shows, is the
 * same until it joins anew, as after `synod recover`.
 */

import type { ServerRow } from "../../api/operator/gather.ts";
import { badInput } from "../../terminal/errors.ts";
import type { Cluster } from "./cluster.ts";

type Servers = Pick<Cluster, "plan" | "ids">;

/** The number of the server that `text` names: by its number, an address, its id, or as the coordinator. Throws `CliError`. */
export async function findServer(text: string, { plan, ids }: Servers, ask: () => Promise<readonly ServerRow[]>): Promise<number> {
  const numeric = /^0*[1-9][0-9]*$/.test(text) ? Number(text) : -1;
  const planned = plan.servers.find((one) => one.number === numeric || one.clientAddress === text || one.paxosAddress === text);
  if (planned !== undefined) {
    return planned.number;
  }
  const rows = await ask();
  const isCoordinator = /^(coordinator|leader)$/i.test(text);
  const named = rows.filter(({ replicaId, status }) => (isCoordinator ? status?.role === "coordinator" : replicaId === numeric));
  // One that was cut off may still take itself for the coordinator, but it is blocked.
  const row = named.find(({ status }) => status?.blocked === "") ?? named[0];
  if (row === undefined) {
    throw isCoordinator
      ? badInput("no server is the coordinator now", "STATUS")
      : badInput(`'${text}' is not a server; servers are numbered from 1 to ${plan.servers.length}`, "SERVERS");
  }
  const number = numberOf(ids, row);
  if (number === undefined) {
    throw badInput(`synod up did not start the server with id ${row.replicaId}`, "SERVERS");
  }
  return number;
}

/** A line for STATUS if ids differ from numbers; else empty. */
export function describeNumbers({ ids }: Servers, rows: readonly ServerRow[]): string {
  const differing = rows.flatMap((row) => {
    const number = numberOf(ids, row);
    return number === undefined || row.replicaId === number ? [] : `id ${row.replicaId} is server ${number}`;
  });
  return differing.length === 0 ? "" : `For KILL, STOP, START and the logs, ${differing.join(", ")}.\n`;
}

function numberOf(ids: Servers["ids"], { replicaId }: ServerRow): number | undefined {
  return ids.keys().find((number) => ids.get(number) === replicaId);
}
