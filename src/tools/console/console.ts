/** `synod console`: prints the address of the web page with a fresh token. It must never print the secret that the token is made from. */

import { AdminClient } from "../../connect/admin-client.ts";
import { clientOptions } from "../../connect/client-options.ts";
import { MISDIRECTED, NOT_FOUND } from "../../main/http/answers.ts";
import { browserNeeds, newWebAddress } from "../../main/web-address.ts";
import { badInput, CliError, EXIT, refusal } from "../../terminal/errors.ts";
import type { Flags } from "../../terminal/flags.ts";

/** The address alone goes to stdout, so that other commands can take it. */
export async function runConsole(flags: Flags): Promise<number> {
  const options = await clientOptions(flags, undefined, () => true);
  const { secret } = options;
  if (secret === undefined) {
    throw badInput(
      "the link is made from the cluster's secret, which this user does not have",
      "--secret-file with the file of a server's user, or a copy of it",
    );
  }
  using client = new AdminClient({ ...options, login: undefined }); // the link needs only the secret, and a login needs a quorum
  const { clientAddress, clusterId, access } = await client.status();
  const origin = await originOf(clientAddress, access["allowed_hosts"]?.split(",")[0], options.timeoutMs);
  process.stdout.write(`${await newWebAddress(origin, secret, clusterId)}\n`);
  process.stderr.write("Open it in a browser. For 12 hours, everybody who has this address can change the cluster.\n");
  process.stderr.write(browserNeeds(access));
  if (clusterId === "") {
    process.stderr.write("This server belongs to no cluster yet. Once it does, the page needs a new address to change anything.\n");
  }
  return EXIT.ok;
}

/** Tries plain HTTP, which a TLS-only server refuses. Throws if the server's settings close the console there. */
async function originOf(address: string, listedHost: string | undefined, timeoutMs: number): Promise<string> {
  const answer = await fetch(`http://${address}/`, { signal: AbortSignal.timeout(timeoutMs) }).catch((cause: unknown) => {
    throw new CliError(`the server gives its address as ${address}, which does not answer from here`, {
      exitCode: EXIT.badConnection,
      hint: "the command on a machine that reaches this address",
      cause,
    });
  });
  const text = await answer.text();
  if (answer.status === MISDIRECTED && listedHost) {
    return `http://${listedHost}${/:\d+$/.test(listedHost) ? "" : address.slice(address.lastIndexOf(":"))}`;
  }
  if (answer.status === NOT_FOUND || answer.status === MISDIRECTED) {
    throw refusal(`${address} serves no console: ${JSON.stringify(text.trim())}`, "synod status");
  }
  return `${answer.ok ? "http" : "https"}://${address}`;
}
