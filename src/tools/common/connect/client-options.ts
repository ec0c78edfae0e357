/**
 * The connection of a `synod` command: that of `synodctl`, plus the cluster on this machine and the cluster's secret.
 * It must never look for local servers if the user has named any.
 */

import type { OperatorSecret } from "../../../main/settings/operator-secret.js";
import { type Flags, textFlag } from "../../../terminal/flags.js";
import { warn } from "../../../terminal/output/print.js";
import { DEFAULT_CLIENT_PORT, endpointsOfUp, findLocalServers } from "./local-cluster.js";
import { type ConnectionOptions, connectionOptions, settingLookup } from "./options.js";

/** `address` is the argument of `synod client`, and stands in for --endpoints. Throws a `CliError` with status 128. */
export async function clientOptions(flags: Flags, address?: string, isOperator = false): Promise<ConnectionOptions> {
  const ofUp = endpointsOfUp();
  const lookup = settingLookup({ ...flags, endpoints: address ?? flags["endpoints"] }, process.env, ofUp);
  const named = address === undefined ? lookup("endpoints") : { text: address, where: "the address" };
  const options = await connectionOptions((name) => (name === "endpoints" ? named : lookup(name)), DEFAULT_CLIENT_PORT);
  // If the servers of `synod up` demand TLS, its user's secret gets in without any certificate.
  const lacksCertificates = options.tls !== undefined && options.files === undefined;
  const isOfUp = ofUp !== undefined && named === ofUp;
  const usesSecret = isOperator || textFlag(flags, "secretFile") !== undefined || (isOfUp && lacksCertificates);
  const { secret, readSecret }: OperatorSecret = usesSecret ? await openSecret(flags) : {};
  const secured = { ...options, secret, files: { ...options.files, readSecret, warn } };
  if (options.typedEndpoints === undefined) {
    const { endpoints, clusterId } = await findLocalServers(DEFAULT_CLIENT_PORT, secured);
    return { ...secured, endpoints, follows: { clusterId } };
  }
  return isOfUp ? { ...secured, follows: {} } : secured;
}

/** As `clientOptions`, with the secret that operators' calls need. */
export function operatorOptions(flags: Flags): Promise<ConnectionOptions> {
  return clientOptions(flags, undefined, true);
}

async function openSecret(flags: Flags): Promise<OperatorSecret> {
  return (await import("../../../main/settings/operator-secret.js")).openOperatorSecret(flags, process.env);
}
