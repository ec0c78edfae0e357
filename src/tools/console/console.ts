/** `synod console`: prints the address of the web page with a fresh token. It must never print the secret that the token is made from. */

import { DEFAULT_TIMEOUT_MS } from "../../client/calls/settings.ts";
import { MISDIRECTED, NOT_FOUND } from "../../main/http/answers.ts";
import { browserNeeds, newWebAddress } from "../../main/web-address.ts";
import { badInput, CliError, EXIT, refusal } from "../../terminal/errors.ts";
import { note, print } from "../../terminal/output/print.ts";
import type { AdminJob } from "../frame/command.ts";

/** The address alone goes to stdout, so that other commands can take it. */
export async function runConsole(job: AdminJob): Promise<void> {
  const admin = await job.admin("secret");
  const { secret, timeoutMs = DEFAULT_TIMEOUT_MS } = admin.options;
  if (secret === undefined) {
    throw badInput(
      "the link is made from the cluster's secret, which this user does not have",
      "--secret-file with the file of a server's user, or a copy of it",
    );
  }
  const { clientAddress, clusterId, access } = await admin.status();
  const origin = await originOf(clientAddress, access["allowed_hosts"]?.split(",")[0], timeoutMs);
  await print([await newWebAddress(origin, secret, clusterId)]);
  note(`Open it in a browser. For 12 hours, everybody who has this address can change the cluster.\n${browserNeeds(access)}`.trimEnd());
  if (clusterId === "") {
    note("This server belongs to no cluster yet. Once it does, the page needs a new address to change anything.");
  }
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
