/**
 * The settings that protect the cluster of `synod up`. A later `up` keeps those that it is not given, so the same data is never served
 * with less protection by accident. It must never save a secret or a password, only the paths of their files.
 */
import type { ShownSetting } from "../../main/settings/server-config.ts";
import { SETTINGS, variableOf } from "../../main/settings/settings.ts";

/** Values by their variables, such as SYNOD_CERT. Paths are absolute. */
export type Protection = Readonly<Record<string, string>>;

const PROTECTING = [
  "cert",
  "key",
  "self_signed",
  "client_ca",
  "client_crl",
  "client_names",
  "client_cert_hosts",
  "plain_text",
  "peer_cert",
  "peer_key",
  "peer_ca",
  "peer_names",
  "peer_cert_hosts",
  "peer_crl",
  "peer_client_cert",
  "peer_client_key",
  "tls_min_version",
  "cipher_suites",
  "root_password_file",
  "bcrypt_cost",
  "token_ttl_ms",
  "jwt_method",
  "jwt_key",
  "jwt_public_key",
  "cert_users",
  "audit_log",
  "audit_writes",
  "audit_prefixes",
];

/** The protecting settings that were given. */
export function protectionOf(shown: readonly ShownSetting[]): Protection {
  const given = shown
    .filter(({ setting, origin }) => PROTECTING.includes(setting.name) && origin.layer !== "default")
    .filter(({ setting, value }) => setting.name !== "plain_text" || value === "false");
  return Object.fromEntries(given.map(({ setting, value }) => [variableOf(setting), String(value)]));
}

/** The protecting settings of `saved` that `given` lacks. A file may name any variable, and these go into the servers' environment. */
export function lackingIn(given: Protection, saved: Protection = {}): Protection {
  const variables = SETTINGS.filter(({ name }) => PROTECTING.includes(name)).map(variableOf);
  return Object.fromEntries(Object.entries(saved).filter(([name]) => variables.includes(name) && !(name in given)));
}

/** `cert, key, client_ca`; empty if there are none. */
export function namesOf(protection: Protection): string {
  return Object.keys(protection)
    .map((name) => name.replace("SYNOD_", "").toLowerCase())
    .join(", ");
}
