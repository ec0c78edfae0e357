/** etcd's flags for tokens, and for users that are known by their certificates. */
import { SettingError } from "../../raw-settings.ts";
import type { Translation } from "./translation.ts";

/** The options of `--auth-token jwt`, and their settings. */
const JWT_OPTIONS: ReadonlyMap<string, string> = new Map([
  ["sign-method", "jwt_method"],
  ["priv-key", "jwt_key"],
  ["pub-key", "jwt_public_key"],
  ["ttl", "token_ttl_ms"],
]);

export function translateUsers(to: Translation): void {
  to.set("cert_users", to.valueOr("client-cert-auth", "false"));
  const { text, origin } = to.valueOr("auth-token", "simple");
  if (text === "") {
    to.notes.push(`${origin.where} is empty, with which etcd takes no login by password. Synod does: use users without passwords.`);
  }
  const ttl = to.given.get("auth-token-ttl");
  const [kind, ...words] = (text || "simple").split(",");
  const options = new Map(words.map((word) => [word.split("=")[0] ?? "", word.slice(word.indexOf("=") + 1)]));
  const isWellFormed = options.size === words.length && words.every((word) => /^[^=]+=/.test(word));
  if (!isWellFormed || !(kind === "simple" || (kind === "jwt" && (options.get("sign-method") ?? "none") !== "none"))) {
    const example = `${origin.prefix}jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=5m`;
    throw new SettingError(`${origin.where} is '${text}'; expected simple, or jwt with a sign-method and each option once`, example);
  }
  for (const [option, value] of options) {
    const setting = kind === "jwt" ? JWT_OPTIONS.get(option) : undefined;
    const given = { text: value, origin: { ...origin, where: `${origin.where} ${option}` } };
    if (setting === undefined) {
      to.ignore([given], `because ${kind} tokens have no such option`);
    } else if (value !== "") {
      to.set(setting, given);
    }
  }
  if (ttl !== undefined && kind === "jwt") {
    to.ignore([ttl], "because JWTs have their own option ttl");
  } else if (ttl !== undefined && ttl.text !== "0") {
    to.set("token_ttl_ms", { ...ttl, text: ttl.text.replace(/^\d+$/, "$&s") });
  }
}
