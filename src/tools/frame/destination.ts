/** The second store of a command that uses two. */
import { splitAddress } from "../../base/address.ts";
import { isHandshakeRefused } from "../../client/calls/call-error.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { StoreError } from "../../client/error.ts";
import { explainRequest, hintsWith } from "../../connect/failures.ts";
import { type ConnectionOptions, connectionOptions, flagLookup, type Lookup } from "../../connect/options.ts";
import { isClusterRefusal } from "../../connect/refusals.ts";
import { CliError } from "../../terminal/errors.ts";
import type { StoreJob } from "./command.ts";

/** The flags of `destinationOf`. */
export const DESTINATION_FLAGS = {
  "--dest-cacert <file>": "--cacert for the destination",
  "--dest-cert <file>": "--cert for the destination",
  "--dest-key <file>": "--key for the destination",
  "--dest-user <name[:password]>": "--user for the destination",
  "--dest-password <password>": "--password for the destination",
  "--dest-insecure-transport": "",
};

/** Finds the destination's settings by the names of the source's. */
export function destinationLookup({ args: [text = ""], flags }: StoreJob): Lookup {
  return (name) => (name === "endpoints" ? { text, where: "the destination" } : flagLookup(flags, "dest-")(name));
}

/** The destination shares the timeouts of the source, but never its certificates or its login. */
export async function destinationOptions(job: StoreJob): Promise<ConnectionOptions> {
  const { timeoutMs, dialTimeoutMs, waitForStartMs } = job.connection;
  const options = await connectionOptions(destinationLookup(job), splitAddress(job.caller.endpoint).port);
  return { ...options, timeoutMs, dialTimeoutMs, waitForStartMs };
}

/** A caller with the `destinationOptions`. */
export async function destinationOf(job: StoreJob): Promise<Caller> {
  return job.dial(await destinationOptions(job));
}

/** If the destination has refused us, the remedy names its flags, and not those of the source. Any other error stays as it is. */
export function explainAtDestination(error: unknown): unknown {
  if (!(error instanceof StoreError && (isClusterRefusal(error) || isHandshakeRefused(error)))) {
    return error;
  }
  const failure = explainRequest(error, hintsWith("--dest-"));
  return new CliError(`the destination refuses: ${failure.message}`, failure);
}
