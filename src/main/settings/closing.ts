/**
 * The settings whose absence admits more callers. Each is obeyed, or the start is refused: an empty variable does not unset it, and a
 * stronger source does not take it back. Only `open_to_all` and `plain_text` do, because opening is all that they are for.
 */
import type { ScalarSettings, ServerConfig } from "../../core/server/terms/config.ts";
import { type Origin, type RawSettings, type RawValue, SettingError } from "./raw-settings.ts";

/** The switches among them that no other source may turn, with the value that closes. */
const CLOSING_VALUES: Readonly<Record<string, string>> = {
  gateway: "false",
  strict_hosts: "true",
  self_signed: "true",
  tls_min_version: "tls1.3",
};

/** All but the root password, whose rules are those of etcd's images (`read-sources.ts`). */
export const CLOSING_SETTINGS: readonly string[] = [
  ...Object.keys(CLOSING_VALUES),
  ...["client_listen", "paxos_listen", "open_to_all", "plain_text", "admin_from", "cert_users", "cipher_suites"],
  ...["cert", "key", "client_ca", "client_crl", "client_names", "client_cert_hosts", "gateway_cert"],
  ...["peer_cert", "peer_key", "peer_ca", "peer_crl", "peer_names", "peer_cert_hosts"],
];

/** The error for an empty value of such a setting. */
export function emptyError(where: string): SettingError {
  return new SettingError(`${where} is empty, and without it the server may admit more callers`, "giving it a value, or removing it");
}

/** Refuses a server without data whose root password is empty: it would found a store without users. */
export function refuseEmptyPassword({ emptyRootPassword: where }: ServerConfig): void {
  if (where !== undefined) {
    const remedy = "giving it a value\nfor a cluster without authentication, remove it";
    throw new SettingError(`${where} is empty, so a new cluster would have no authentication`, remedy);
  }
}

/** The error for a source that would open what a weaker one closes. */
export function contradiction(closing: Origin, opening: Origin, hint = "removing the one that is wrong"): SettingError {
  return new SettingError(`${opening.where} would override ${closing.where}, and admit more callers`, hint);
}

/** Throws if `winner` takes back what `loser` closes. Both are values of the setting `name`. */
export function checkOverride(name: string, loser: RawValue | undefined, winner: RawValue | undefined): void {
  const closes = ({ value }: RawValue): boolean => String(value).toLowerCase() === CLOSING_VALUES[name];
  if (loser !== undefined && winner !== undefined && closes(loser) && !closes(winner)) {
    throw contradiction(loser.origin, winner.origin);
  }
}

/** Throws if one of `layers` closes what `merged` leaves open. */
export function checkLayers(layers: readonly RawSettings[], merged: RawSettings): void {
  for (const [name, [value]] of layers.flatMap((layer) => [...layer])) {
    checkOverride(name, value, merged.get(name)?.[0]);
  }
}

type Protection = Pick<ScalarSettings, "openToAll" | "openDespitePassword"> &
  Pick<ServerConfig, "rootPassword" | "rootPasswordFile" | "clientCertificate">;

/** Whom a server serves while users are off. The clients of a server with etcd's flags have no login, so that one stays open. */
export function audienceOf(config: Protection, hasEtcdFlags: boolean): ServerConfig["audience"] {
  const { openToAll, openDespitePassword, rootPassword, rootPasswordFile, clientCertificate } = config;
  const hasPassword = (rootPassword ?? rootPasswordFile) !== null;
  // Whoever adds a password wants the store closed, and may have overlooked an older `open_to_all`.
  if (openToAll === "true" && (!hasPassword || openDespitePassword === "true")) {
    return "everybody";
  }
  if (hasPassword) {
    return "operators";
  }
  return openToAll === "auto" && (hasEtcdFlags || typeof clientCertificate?.ca === "string") ? "everybody" : "machine";
}
