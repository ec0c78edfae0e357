/** The authorities that Go, and so etcdctl, trusts on Linux. Node brings its own list, and reads none of these. */

import { PEM_CERTIFICATE } from "../grpc/tls/chain.ts";
import { readKeyText } from "../terminal/input/file.ts";

const { readdirSync } = process.getBuiltinModule("node:fs");

const BUNDLES = ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"];
const FOLDERS = "/etc/ssl/certs:/etc/pki/tls/certs";

let found: readonly string[] | undefined;

/** Together with Node's, each in PEM form. */
export function systemAuthorities(): readonly string[] {
  const { SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS = "" } = process.env;
  const filesIn = (folder: string): readonly string[] => orNone(() => readdirSync(folder)).map((name) => `${folder}/${name}`);
  const paths = (): readonly string[] =>
    [SSL_CERT_FILE || BUNDLES, (SSL_CERT_DIR || FOLDERS).split(":").flatMap(filesIn), NODE_EXTRA_CA_CERTS].flat();
  const inFile = (path: string) => orNone(() => readKeyText(path, "certificates").match(PEM_CERTIFICATE) ?? []);
  const { getCACertificates } = process.getBuiltinModule("node:tls");
  found ??= [...new Set([...getCACertificates(), ...paths().flatMap(inFile)])];
  return found;
}

function orNone(read: () => readonly string[]): readonly string[] {
  try {
    return read();
  } catch {
    return []; // each system has only some of these places
  }
}
