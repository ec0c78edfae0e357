/**
 * Finds the cluster on this machine for commands that name no servers, even while its first server is dead.
 * It must never lead to another cluster that happens to listen nearby.
 */

import { once } from "node:events";
import { createConnection } from "node:net";
import { Caller } from "../client/calls/caller.ts";
import { type CallerOptions, dialled } from "../client/calls/settings.ts";
import { Cluster } from "../client/wire/etcd.ts";
import { readInput } from "../terminal/input/file.ts";
import type { Given } from "./options.ts";

/** The data directory of `synod up`. */
export const DEFAULT_DATA_DIR = "./synod-data";
/** The file in the data directory that lists the servers while they run. */
export const ENDPOINTS_NAME = "endpoints";
/** The client port of the first server, and of an endpoint that names none. */
export const DEFAULT_CLIENT_PORT = 8000;

const HOST = "127.0.0.1";
/** The ports that are asked after the first one. In a cluster of up to nine, a majority includes one of them. */
const NEIGHBOURS = 4;
const NEIGHBOUR_TIMEOUT_MS = 2000;

/** The flag that a command needs to work on the data directory `shown`. */
export function dataDirFlag(shown: string): string {
  return shown === DEFAULT_DATA_DIR ? "" : ` --data-dir ${shown}`;
}

/** All servers of the cluster that `synod up` runs in the working directory, if it does. */
export function endpointsOfUp(): Given | undefined {
  const where = `${DEFAULT_DATA_DIR}/${ENDPOINTS_NAME}`;
  try {
    return { text: readInput(where, "settings").toString(), where };
  } catch {
    return undefined; // no cluster runs here
  }
}

/** `clusterId` is known if a server was asked. */
type LocalServers = { readonly endpoints: readonly string[]; readonly clusterId?: bigint };

/** The server at `port`. If it is down, and a server on one of the next ports lists it as a member: all members of that cluster. */
export async function findLocalServers(port: number, options: CallerOptions): Promise<LocalServers> {
  const first = `${HOST}:${port}`;
  if (await isListening(port)) {
    return { endpoints: [first] };
  }
  // Without the login: a password must not go to a server that the user has not named.
  await using caller = new Caller(first, { ...options, login: undefined, timeoutMs: NEIGHBOUR_TIMEOUT_MS });
  const ask = async (neighbour: number): Promise<LocalServers> => {
    const { header, members } = await caller.at(`${HOST}:${neighbour}`, Cluster.memberList, {});
    const endpoints = members.flatMap(({ clientUrls }) => clientUrls.map(dialled));
    return endpoints.includes(first) ? { endpoints, clusterId: header.clusterId } : Promise.reject(new Error("another cluster"));
  };
  return await Promise.any(Array.from({ length: NEIGHBOURS }, (_, at) => ask(port + 1 + at))).catch(() => ({ endpoints: [first] }));
}

async function isListening(port: number): Promise<boolean> {
  const socket = createConnection(port, HOST);
  const [{ status }] = await Promise.allSettled([once(socket, "connect", { signal: AbortSignal.timeout(NEIGHBOUR_TIMEOUT_MS) })]);
  socket.destroy();
  return status === "fulfilled";
}
