/**
 * The names of a server at the prompt of `synod up`. Its number is that of its directory and its ports. Its id, which STATUS shows, is the
 * same until it joins anew, as after `synod recover`.
 */

import type { ServerRow } from "../../api/operator/gather.ts";
import { badInput } from "../../terminal/errors.ts";
import type { UpPlan } from "./plan.ts";

/** The number of the server that `text` names: by its number, an address, its id, or as the coordinator. Throws `CliError`. */
export async function findServer(text: string, plan: UpPlan, ask: () => Promise<readonly ServerRow[]>): Promise<number> {
  const numeric = /^[0-9]+$/.test(text) ? Number(text) : -1;
  const planned = plan.servers.find((one) => one.number === numeric || one.clientAddress === text || one.paxosAddress === text);
  if (planned !== undefined) {
    return planned.number;
  }
  if (/^(coordinator|leader)$/i.test(text)) {
    // One that was cut off may still take itself for the coordinator, but it is blocked.
    const claiming = (await ask()).filter(({ status }) => status?.role === "coordinator");
    const number = numberOf(plan, claiming.find(({ status }) => status?.blocked === "") ?? claiming[0]);
    if (number === undefined) {
      throw badInput("no server is the coordinator now", "STATUS");
    }
    return number;
  }
  const number =
    numeric > 0
      ? numberOf(
          plan,
          (await ask()).find(({ replicaId }) => replicaId === numeric),
        )
      : undefined;
  if (number === undefined) {
    throw badInput(`'${text}' is not a server; servers are numbered from 1 to ${plan.servers.length}`, "SERVERS");
  }
  return number;
}

/** A line for STATUS if ids differ from numbers; else empty. */
export function describeNumbers(plan: UpPlan, rows: readonly ServerRow[]): string {
  const differing = rows.flatMap((row) => {
    const number = numberOf(plan, row);
    return number === undefined || row.replicaId === 0 || row.replicaId === number ? [] : `id ${row.replicaId} is server ${number}`;
  });
  return differing.length === 0 ? "" : `For KILL, STOP, START and the logs, ${differing.join(", ")}.\n`;
}

function numberOf({ servers }: UpPlan, row: ServerRow | undefined): number | undefined {
  return servers.find(({ paxosAddress }) => paxosAddress === row?.paxosAddress)?.number;
}
