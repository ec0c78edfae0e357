/** The certificates of a client command, under the names of etcdctl: flags, then ETCDCTL_* variables. SYNOD_CERT and SYNOD_KEY are those of a server. */
import { readFileSync } from "node:fs";
import type { TlsOptions } from "../../packages/client/src/api.js";
import { badArgument } from "./errors.js";
import { type Environment, type Flags, isSet, textFlag, variable } from "./flags.js";

/** Undefined where none of them is given. Throws `CliError` with status 128 where a file cannot be read. */
export function clientTls(flags: Flags, environment: Environment): TlsOptions | undefined {
  const read = (name: string): string | undefined => {
    const flag = textFlag(flags, name);
    const path = flag ?? variable(environment, `ETCDCTL_${name.toUpperCase()}`);
    return path === undefined ? undefined : readPem(path, flag === undefined ? `ETCDCTL_${name.toUpperCase()}` : `--${name}`);
  };
  const skips = isSet(flags, "insecureSkipTlsVerify") || variable(environment, "ETCDCTL_INSECURE_SKIP_TLS_VERIFY") === "true";
  const [ca, cert, key] = [read("cacert"), read("cert"), read("key")];
  if ((cert === undefined) !== (key === undefined)) {
    const [given, lacking] = cert === undefined ? ["--key", "--cert"] : ["--cert", "--key"];
    throw badArgument(`${given} is given without ${lacking}; allowed is a certificate with its private key`, `${lacking} FILE`);
  }
  return ca === undefined && cert === undefined && !skips ? undefined : { ca, cert, key, insecureSkipVerify: skips };
}

function readPem(path: string, where: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    const reason = error instanceof Error && "code" in error ? String(error.code) : String(error);
    throw badArgument(`the file '${path}' (${where}) cannot be read: ${reason}`, "a file in PEM form that this user may read");
  }
}
