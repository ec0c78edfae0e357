/** Words the servers' log lines for `synod up --trace`, where servers go by their numbers. */
import type { UpPlan } from "./plan.js";

/** The addresses that end a line. One inside a key is followed by a quote, and stays as it is. */
const PEERS = /( [^\s"]+:\d+)+$/;

/** `server 1: sends inform 1.1 decided=7 to servers 2 3`. */
export function traceLine({ servers }: UpPlan, number: number, text: string): string {
  const named = text.replace(PEERS, (addresses) => {
    const peers = addresses.trim().split(" ");
    const numbers = peers.map((peer) => servers.find(({ paxosAddress }) => paxosAddress === peer)?.number ?? peer);
    return ` ${peers.length === 1 ? "server" : "servers"} ${numbers.join(" ")}`;
  });
  return `server ${number}: ${named}`;
}
