/** Checks the settings for TLS, and puts them together. One that has no effect must never pass without a warning. */
import { join } from "node:path";
import { hidePasswords } from "../../base/passwords.ts";
import { nearest } from "../../base/suggest.ts";
import type { CertificateFiles, ScalarSettings, ServerConfig } from "../../core/server/terms/config.ts";
import { SUITES, SUITES_OF_TLS_13 } from "../../grpc/tls/policy.ts";
import { type RawSettings, SettingError } from "./raw-settings.ts";
import { settingNamed } from "./settings.ts";

type TlsSettings = Pick<
  ServerConfig,
  "clientCertificate" | "peerCertificate" | "peerNames" | "plainText" | "isPlainTextChosen" | "selfSigned" | "cipherSuites" | "warnings"
>;

/** The absolute path that a setting was given; undefined where it was not. */
type PathOf = (name: string) => string | undefined;

/** The settings that have no effect without another. */
const NEEDS = {
  client_crl: "client_ca",
  client_cert_hosts: "client_ca",
  client_names: "client_ca",
  peer_crl: "peer_ca",
  peer_cert_hosts: "peer_ca",
  peer_names: "peer_ca",
  peer_client_cert: "peer_ca",
};

/** etcd's flags for the settings that name files. */
export const ETCD_FILE_FLAGS: Readonly<Record<string, string>> = {
  cert: "--cert-file",
  key: "--key-file",
  client_ca: "--trusted-ca-file",
  client_crl: "--client-crl-file",
  peer_cert: "--peer-cert-file",
  peer_key: "--peer-key-file",
  peer_ca: "--peer-trusted-ca-file",
  peer_crl: "--peer-crl-file",
  peer_client_cert: "--peer-client-cert-file",
  peer_client_key: "--peer-client-key-file",
};

/** Throws `SettingError`. */
export function tlsSettings(merged: RawSettings, scalars: ScalarSettings, path: PathOf, dataDir: string): TlsSettings {
  if (scalars.tlsMinVersion > scalars.tlsMaxVersion) {
    throw new SettingError(
      `${described(merged, "tls_min_version")} is above ${described(merged, "tls_max_version")}`,
      "leaving out one of them",
    );
  }
  const isSelfSigned = scalars.selfSigned === "true" && !merged.has("cert") && !merged.has("key");
  const made = (name: string): string | undefined =>
    name === "cert" || name === "key" ? join(dataDir, "fixtures", "client", `${name}.pem`) : path(name);
  const client = certificateFiles(merged, isSelfSigned ? made : path, ["cert", "key"], "client_ca");
  const peer = certificateFiles(merged, path, ["peer_cert", "peer_key", "peer_ca"], "peer_ca");
  const dialling = certificateFiles(merged, path, ["peer_client_cert", "peer_client_key"], "peer_client_cert");
  const restrictionsOf = (port: string): Partial<CertificateFiles> => {
    const [crl, hosts] = [path(`${port}_crl`), listOf(merged, `${port}_cert_hosts`)];
    return merged.has(`${port}_ca`) ? { ...(crl && { crl }), ...(hosts && { hosts }) } : {};
  };
  const { cipherSuites, warnings } = suitesOf(merged, scalars, (client ?? peer) !== null);
  const [names, gatewayCert] = [merged.has("client_ca") && listOf(merged, "client_names"), path("gateway_cert")];
  const idle = Object.entries(NEEDS).filter(([name, needed]) => merged.has(name) && !merged.has(needed));
  const lacksCa = ([name, needed]: readonly [string, string]): string =>
    `${described(merged, name)} has no effect without ${etcdNameOf(needed, merged, name) ?? needed}: no certificate is checked`;
  // Beside http URLs, etcd's flags for certificates do nothing, and manifests rely on that. Peers still need the secret.
  const dropped = idle.find(([name, needed]) => needed === "client_ca" && (client !== null || !isByEtcdName(merged, name)));
  if (dropped !== undefined) {
    throw new SettingError(lacksCa(dropped), "adding the CA that signs the certificates of clients, or removing this setting");
  }
  return {
    clientCertificate: client && { ...client, ...restrictionsOf("client"), ...(names && { names }), ...(gatewayCert && { gatewayCert }) },
    peerCertificate: peer && {
      ...peer,
      ...restrictionsOf("peer"),
      ...(dialling && { dialling: { cert: dialling.cert, key: dialling.key } }),
    },
    peerNames: listOf(merged, "peer_names"),
    plainText: allowsPlainText(scalars, client),
    isPlainTextChosen: scalars.plainText === "true",
    selfSigned: isSelfSigned ? "true" : "false",
    cipherSuites,
    warnings: [
      ...warnings,
      ...idle.map(lacksCa),
      ...(scalars.selfSigned === "true" && !isSelfSigned ? [`${described(merged, "self_signed")} has no effect, because cert is set`] : []),
    ],
  };
}

function described(merged: RawSettings, name: string): string {
  return `${name} (${merged.get(name)?.[0]?.origin.where})`;
}

/** etcd's flag or variable for `name`, if the user gave the setting `beside` by etcd's name. */
function etcdNameOf(name: string, merged: RawSettings, beside: string): string | undefined {
  const [flag, where = ""] = [ETCD_FILE_FLAGS[name], merged.get(beside)?.[0]?.origin.where];
  if (where.startsWith("ETCD_")) {
    return flag?.replace("--", "ETCD_").replaceAll("-", "_").toUpperCase();
  }
  return /(-file|allowed-cn|allowed-hostname)$/.test(where) ? flag : undefined;
}

function isByEtcdName(merged: RawSettings, name: string): boolean {
  return etcdNameOf("client_ca", merged, name) !== undefined || /crlfile$/i.test(merged.get(name)?.[0]?.origin.where ?? "");
}

/** The items of a setting with commas; null if it is not given. As in CSV, an item in double quotes may have commas, or be empty. */
export function listOf(merged: RawSettings, name: string): readonly string[] | null {
  const given = merged.get(name)?.[0];
  const items =
    given &&
    String(given.value)
      .replace(/,\s*$/, "")
      .split(/,(?=(?:[^"]*"[^"]*")*[^"]*$)/);
  if (items?.some((item) => item.trim() === "") === true) {
    throw new SettingError(
      `${name} '${given?.value}' (${given?.origin.where}) has an empty name`,
      settingNamed(name)?.example.slice(1, -1),
    );
  }
  return items?.map((item) => item.trim().replace(/^"(.*)"$/s, (_, inner: string) => inner.replaceAll('""', '"'))) ?? null;
}

/** A name that Synod lacks only narrows the list, so it is no reason to refuse the others. */
function suitesOf(
  merged: RawSettings,
  { tlsMinVersion }: ScalarSettings,
  hasCertificate: boolean,
): Pick<TlsSettings, "cipherSuites" | "warnings"> {
  const text = merged.get("cipher_suites")?.[0]?.value;
  if (text === undefined) {
    return { cipherSuites: null, warnings: [] };
  }
  const setting = described(merged, "cipher_suites");
  // Go also takes the suites of ChaCha20 without their hash.
  const names = (hidePasswords(String(text)).match(/[\w-]+/g) ?? []).map((name) => name.replace(/_POLY1305$/, "$&_SHA256"));
  const lacking = names.filter((name) => !SUITES.has(name) && !SUITES_OF_TLS_13.includes(name));
  if (hasCertificate && lacking.length === names.length) {
    const guess = [...SUITES].find(([, name]) => name === names[0])?.[0] ?? nearest(names[0] ?? "", [...SUITES.keys()]);
    throw new SettingError(`${setting} is '${text}', and has no suite that Synod offers`, guess ?? "the names in docs/reference/tls.md");
  }
  return {
    cipherSuites: names.filter((name) => SUITES.has(name)),
    warnings: [
      ...(lacking.length > 0 ? [`${setting} has suites that Synod does not offer: ${lacking.join(", ")}`] : []),
      ...(tlsMinVersion === "TLS1.3" ? [`${setting} has no effect: the suites of TLS 1.3 cannot be chosen`] : []),
    ],
  };
}

/** The files for TLS on one port: none, or at least the `needed` ones. */
function certificateFiles(merged: RawSettings, path: PathOf, needed: readonly string[], ca: string): CertificateFiles | null {
  const given = [...new Set([...needed, ca])].find((name) => path(name) !== undefined);
  if (given === undefined) {
    return null;
  }
  const lacking = needed.find((name) => path(name) === undefined);
  if (lacking !== undefined) {
    const setting = settingNamed(lacking);
    const flag = etcdNameOf(lacking, merged, given);
    if (flag !== undefined) {
      throw new SettingError(
        `${merged.get(given)?.[0]?.origin.where} is set and ${flag} is not`,
        `${flag}=${setting?.example.slice(1, -1)}`,
      );
    }
    throw new SettingError(`${given} is set and ${lacking} is not: ${setting?.summary}`, `${lacking}:${setting?.example}`);
  }
  const [cert = "", key = ""] = needed.map(path);
  return { cert, key, ca: path(ca) ?? null };
}

function allowsPlainText({ plainText }: ScalarSettings, certificate: CertificateFiles | null): boolean {
  if (plainText === "true" && typeof certificate?.ca === "string") {
    throw new SettingError(
      "plain_text is true and client_ca is set: without TLS no client can show a certificate",
      "leaving out one of them; plain_listen opens an address to clients without a certificate",
    );
  }
  return plainText === "auto" ? certificate === null : plainText === "true";
}
