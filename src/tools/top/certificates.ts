/** The callers' certificates in `synod top --by caller`. */
import { stillUsed, type Use } from "../../api/operator/certificates.ts";
import { formatDuration } from "../../base/quantities.ts";
import { renderTextTable } from "../../terminal/output/table.ts";
import { printable } from "../../terminal/output/text.ts";
import type { Sample } from "./source.ts";

/** Four bytes tell two CAs of one name apart. */
const FINGERPRINT_CHARACTERS = 11;
const NAME_CHARACTERS_MAX = 32;

export function certificatesJson(sample: Sample): readonly object[] {
  return usedIn(sample).map(({ commonName, host, issuer, serial, authority, expiresMs, lastMs, connections }) => ({
    user: commonName,
    address: host,
    issuer,
    serial,
    ca: authority,
    expires: new Date(Number(expiresMs)),
    lastConnected: new Date(Number(lastMs)),
    connections,
  }));
}

/** A table of at most `rowsMax` certificates, after an empty line. Nothing if there are none. */
export async function certificateLines(sample: Sample, rowsMax: number): Promise<readonly string[]> {
  const uses = usedIn(sample);
  const rows = uses
    .slice(0, rowsMax)
    .map(({ commonName, expiresMs, authority, host, connections, lastMs, issuer }) => [
      printable(commonName.slice(0, NAME_CHARACTERS_MAX)),
      new Date(Number(expiresMs)).toISOString().slice(0, 10),
      authority.slice(0, FINGERPRINT_CHARACTERS),
      printable(host),
      connections > 0 ? "now" : `${formatDuration(Math.max(0, Date.now() - Number(lastMs)))} ago`,
      printable(issuer),
    ]);
  const table = await renderTextTable(["CERTIFICATE", "EXPIRES", "CA", "FROM", "CONNECTED", "ISSUER"], rows, []);
  const rest = uses.length > rows.length ? [`${uses.length - rows.length} more expire later; -n 1 prints all.`] : [];
  return uses.length === 0 ? [] : ["", ...table.trimEnd().split("\n"), ...rest];
}

export function certificateNotes({ uses = [] }: Sample): readonly string[] {
  return uses.some(({ moreCertificates }) => moreCertificates) ? ["There are too many certificates and hosts to list them all."] : [];
}

function usedIn({ uses = [] }: Sample): readonly Use[] {
  return stillUsed(uses.flatMap(({ certificates }) => certificates));
}
