/** Checks that the ports are free before any server starts. It must never keep a port open. */
import { createServer } from "node:net";
import { splitAddress } from "../../base/address.ts";
import { refusal } from "../../terminal/errors.ts";
import type { UpPlan } from "./plan.ts";

/** Throws `CliError` that names every address in use. */
export async function checkPortsFree(plan: UpPlan): Promise<void> {
  const wanted = plan.servers.flatMap((server) => [
    { address: server.clientListen, what: `for clients of server ${server.number}` },
    { address: server.paxosAddress, what: `for traffic between servers, server ${server.number}` },
  ]);
  const found = await Promise.all(wanted.map(async (one) => ({ ...one, problem: await listenProblem(one.address) })));
  const busy = found.filter((one) => one.problem === "EADDRINUSE");
  if (busy.length > 0) {
    const names = busy.map((one) => `${one.address} (${one.what})`).join(", ");
    throw refusal(
      `already in use by another program: ${names}`,
      "synod up --port 8100 --paxos-port 9100 --data-dir ./synod-data-2\nuses other ports; if another cluster of yours has them, stop it: synod down",
    );
  }
  const wrong = found.find((one) => one.problem !== undefined);
  if (wrong !== undefined) {
    throw refusal(
      `cannot listen on ${wrong.address} (${wrong.what}): ${wrong.problem}`,
      wrong.problem === "EACCES" ? "ports above 1023" : "--host 127.0.0.1, or another address of this machine",
    );
  }
}

/** The error code of listening on the address; undefined if it is free. */
function listenProblem(address: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", (error) => resolve("code" in error ? String(error.code) : error.message));
    server.listen({ ...splitAddress(address), exclusive: true }, () => server.close(() => resolve(undefined)));
  });
}
