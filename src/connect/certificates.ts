/** The files of --cacert, --cert and --key. A command keeps their paths, so that renewed files need no restart. */

import type { TlsOptions } from "../client/api.ts";
import { badArgument, reasonOf } from "../terminal/errors.ts";
import { readKeyText } from "../terminal/input/file.ts";
import { readPath } from "../terminal/input/path.ts";
import { isRereadable } from "../terminal/input/rereadable.ts";
import type { Given, Lookup } from "./lookup.ts";

type Certificates = Pick<TlsOptions, "ca" | "cert" | "key">;

/** Gives a function that reads the files which the settings name; undefined if they name none. Both throw a `CliError`. */
export function openCertificates(lookup: Lookup): (() => Certificates) | undefined {
  const [ca, cert, key] = ["cacert", "cert", "key"].map(lookup).map((given) => (given?.text ? openPem(given) : undefined));
  if ((cert === undefined) !== (key === undefined)) {
    const [given, missing] = cert === undefined ? ["--key", "--cert"] : ["--cert", "--key"];
    throw badArgument(`${given} is given without ${missing}; a certificate needs its private key`, `${missing} FILE`);
  }
  return ca === undefined && cert === undefined ? undefined : () => ({ ca: ca?.(), cert: cert?.(), key: key?.() });
}

function openPem({ text, where }: Given): () => string {
  const attempt = <T>(work: () => T): T => {
    try {
      return work();
    } catch (error) {
      throw badArgument(`the file '${text}' (${where}) cannot be read: ${reasonOf(error)}`, "a file in PEM form that this user may read");
    }
  };
  const path = attempt(() => readPath(text, where));
  const read = (): string => attempt(() => readKeyText(path, "certificates"));
  const first = read();
  const reread = (): string => {
    const pem = read();
    if (pem === "" && first !== "") {
      throw badArgument(`the file '${text}' (${where}) is empty`, "a file in PEM form");
    }
    return pem;
  };
  return isRereadable(path) ? reread : () => first;
}
