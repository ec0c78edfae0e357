/** Makes a printed command reach the servers of the running one. It must never print a password or a token. */
import { shellWord } from "../terminal/as-typed.ts";
import { type Environment, variable } from "../terminal/flags.ts";
import type { Lookup } from "./lookup.ts";
import { splitUser } from "./options.ts";

const SERVERS = ["endpoints", "discovery-srv", "discovery-srv-name", "insecure-discovery"];
const TLS = ["cacert", "cert", "key", "insecure-transport", "insecure-skip-tls-verify"];
/** The values that turn a switch off. Other settings are off when they are empty. */
const OFF: Readonly<Record<string, string>> = {
  "insecure-discovery": "true",
  "insecure-transport": "true",
  "insecure-skip-tls-verify": "false",
};

/**
 * The flags for the connection that `lookup` finds, each after a space. A command with them asks for the password. They turn off each
 * variable that `lookup` does not use, because it belongs to another cluster.
 */
export function flagsAgain(lookup: Lookup, environment: Environment = process.env): string {
  const values = [
    ...[...SERVERS, ...TLS].map((name) => [name, lookup(name)?.text] as const),
    ["user", splitUser(lookup("user")?.text ?? "")[0]] as const,
    // A password or a token in a variable is found again.
    ["password", ""] as const,
    ["auth-jwt-token", lookup("auth-jwt-token")?.text && lookup("auth-jwt-token")?.where.startsWith("--") ? "TOKEN" : ""] as const,
  ];
  const isForeign = (name: string): boolean => {
    const where = `ETCDCTL_${name.toUpperCase().replaceAll("-", "_")}`;
    return variable(environment, where) !== undefined && lookup(name)?.where !== where;
  };
  return values.map(([name, text]) => (text || isForeign(name) ? ` --${name}=${shellWord(text || (OFF[name] ?? ""))}` : "")).join("");
}
