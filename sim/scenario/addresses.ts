/** The addresses of simulated servers. Nothing really listens there. */
import { type Address, address } from "../../src/paxos/terms/ids.ts";

/** The Paxos port of server 0. */
export const FIRST_PORT = 9000;

/** The Paxos addresses of this many servers, in the order of their numbers, which is the order of their ReplicaIds too. */
export function serverAddresses(servers: number): readonly Address[] {
  return Array.from({ length: servers }, (_, i) => address(`127.0.0.1:${FIRST_PORT + i}`));
}
