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

/** The connection of a command that calls the Admin service. */
export type OperatorOptions = ConnectionOptions & AdminOptions;

/** Whether a command shows the cluster's secret from the start, although --secret-file does not name it. */
type SecretRule = (options: ConnectionOptions, flags: Flags) => boolean;

/** The flags with which an operator says who calls. */
const PROOF_FLAGS = ["cert", "user", "auth-jwt-token"];

const NEVER: SecretRule = () => false;

/** `address` is the argument of `synod client`, and stands in for --endpoints. Throws a `CliError` with status 128. */
export async function clientOptions(flags: Flags, address?: string, showsSecret = NEVER): Promise<ConnectionOptions> {
  const given = { ...flags, endpoints: address ?? flags["endpoints"] };
  const ofUp = await nearbyServers(given);
  const lookup = settingLookup(given, process.env, ofUp);
  const named = address === undefined ? lookup("endpoints") : { text: address, where: "the address" };
  const options = await connectionOptions((name) => (name === "endpoints" ? named : lookup(name)), DEFAULT_CLIENT_PORT);
  // If the servers of `synod up` demand TLS, its user's secret gets in without any certificate.
  const lacksCertificates = options.tls !== undefined && options.files === undefined;
  const isOfUp = ofUp !== undefined && named === ofUp;
  const usesSecret = textFlag(flags, "secretFile") !== undefined || showsSecret(options, flags) || (isOfUp && lacksCertificates);
  const { secret, readSecret }: OperatorSecret = usesSecret ? (await secrets()).openOperatorSecret(flags, process.env) : {};
  const secured = { ...options, secret, files: { ...options.files, readSecret, warn } };
  if (options.typedEndpoints === undefined) {
    const { endpoints, clusterId } = await findLocalServers(DEFAULT_CLIENT_PORT, secured);
    return { ...secured, endpoints, follows: { clusterId } };
  }
  return isOfUp ? { ...secured, follows: {} } : secured;
}

/** For calls that need root or the secret. A secret that does not come first is the spare. */
export function operatorOptions(flags: Flags): Promise<OperatorOptions> {
  return withSpareSecret(flags, isSecretFirst);
}

/** For a command that only asks for the status, which most servers tell without the secret. */
export function statusOptions(flags: Flags): Promise<OperatorOptions> {
  return withSpareSecret(flags, NEVER);
}

/** Flags win over variables, and both over the default file, which any server on this machine may have left. */
function isSecretFirst({ tls, login }: ConnectionOptions, flags: Flags): boolean {
  if (PROOF_FLAGS.some((name) => flagLookup(flags)(name)?.text)) {
    return false;
  }
  const isInVariable = ["SYNOD_SECRET", "SYNOD_SECRET_FILE"].some((name) => variable(process.env, name) !== undefined);
  return isInVariable || (tls === undefined && login === undefined);
}

async function withSpareSecret(flags: Flags, showsSecret: SecretRule): Promise<OperatorOptions> {
  const options = await clientOptions(flags, undefined, showsSecret);
  const { spareSecret } = await secrets();
  return { ...options, spareSecret: options.secret === undefined ? spareSecret(flags, process.env) : undefined };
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
