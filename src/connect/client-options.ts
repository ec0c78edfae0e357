/**
 * The connection of a `synod` command: that of `synodctl`, plus the cluster on this machine and the cluster's secret.
 * It must never look for local servers if the user has named any, nor prefer a secret that it has found to a proof that it was given.
 */

import type { OperatorSecret } from "../main/settings/operator-secret.ts";
import { type Flags, textFlag, variable } from "../terminal/flags.ts";
import { warn } from "../terminal/output/print.ts";
import type { AdminOptions } from "./admin-client.ts";
import { readContexts } from "./contexts.ts";
import { DEFAULT_CLIENT_PORT, DEFAULT_DATA_DIR, endpointsOfUp, findLocalServers } from "./local-cluster.ts";
import { type ConnectionOptions, connectionOptions, flagLookup, type Given, settingLookup } from "./options.ts";

/** What a command needs of the Admin service: a status, which any user gets; the rights of root; or the cluster's secret itself. */
export type AdminNeed = "status" | "root" | "secret";

/** The flags with which an operator says who calls. */
const PROOF_FLAGS = ["cert", "user", "auth-jwt-token"];

/** `address` is the argument of `synod client`, and stands in for --endpoints. Throws a `CliError` with status 128. */
export async function clientOptions(flags: Flags, address?: string, need?: AdminNeed): Promise<ConnectionOptions> {
  const given = { ...flags, endpoints: address ?? flags["endpoints"] };
  const ofUp = await nearbyServers(given);
  const lookup = settingLookup(given, process.env, ofUp);
  const named = address === undefined ? lookup("endpoints") : { text: address, where: "the address" };
  const options = await connectionOptions((name) => (name === "endpoints" ? named : lookup(name)), DEFAULT_CLIENT_PORT);
  // If the servers of `synod up` demand TLS, its user's secret gets in without any certificate.
  const lacksCertificates = options.tls !== undefined && options.files === undefined;
  const isOfUp = ofUp !== undefined && named === ofUp;
  const usesSecret = isSecretFirst(need, options, flags) || (isOfUp && lacksCertificates);
  const { secret, readSecret }: OperatorSecret = usesSecret ? (await secrets()).openOperatorSecret(flags, process.env) : {};
  const secured = { ...options, secret, files: { ...options.files, readSecret, warn } };
  if (options.typedEndpoints === undefined) {
    const { endpoints, clusterId } = await findLocalServers(DEFAULT_CLIENT_PORT, secured);
    return { ...secured, endpoints, follows: { clusterId } };
  }
  return isOfUp ? { ...secured, follows: {} } : secured;
}

/** The connection of a command that calls the Admin service. A secret that does not come first is the spare of `AdminClient`. */
export async function operatorOptions(flags: Flags, need: AdminNeed = "root"): Promise<ConnectionOptions & AdminOptions> {
  const options = await clientOptions(flags, undefined, need);
  const { spareSecret } = await secrets();
  return { ...options, spareSecret: options.secret === undefined ? spareSecret(flags, process.env) : undefined };
}

/**
 * Whether a command shows the secret before a server has refused it. One that needs root takes the proofs in the order of
 * docs/reference/access.md: flags, then variables, and at last the default file, which any server on this machine may have left.
 */
function isSecretFirst(need: AdminNeed | undefined, { tls, login }: ConnectionOptions, flags: Flags): boolean {
  if (need === "secret" || textFlag(flags, "secretFile") !== undefined) {
    return true;
  }
  if (need !== "root" || PROOF_FLAGS.some((name) => flagLookup(flags)(name)?.text)) {
    return false;
  }
  const isInVariable = ["SYNOD_SECRET", "SYNOD_SECRET_FILE"].some((name) => variable(process.env, name) !== undefined);
  return isInVariable || (tls === undefined && login === undefined);
}

/** The servers of `synod up` in the working directory. A killed `up` leaves their list behind, which must not hide the current context. */
async function nearbyServers(flags: Flags): Promise<Given | undefined> {
  const listed = endpointsOfUp();
  const isChosen = listed !== undefined && settingLookup(flags, process.env, listed)("endpoints") === listed;
  if (!isChosen || readContexts(process.env).current === undefined) {
    return listed;
  }
  const { readUpFile, stillRunning } = await import("./up-file.ts");
  const { up, servers } = stillRunning(readUpFile(DEFAULT_DATA_DIR));
  return up !== undefined || servers.length > 0 ? listed : undefined;
}

function secrets(): Promise<typeof import("../main/settings/operator-secret.ts")> {
  return import("../main/settings/operator-secret.ts");
}
