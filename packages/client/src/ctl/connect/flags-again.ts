/** Makes a printed command reach the servers of the running one. It must never print a password or a token. */
import { shellWord } from "../frame/as-typed.js";
import type { Lookup } from "./lookup.js";
import { splitUser } from "./options.js";

const SERVERS = ["endpoints", "discovery-srv", "discovery-srv-name", "insecure-discovery"];
const TLS = ["cacert", "cert", "key", "insecure-transport", "insecure-skip-tls-verify"];

/** The flags for the connection that `lookup` finds, each after a space. A command with them asks for the password. */
export function flagsAgain(lookup: Lookup): string {
  const user = lookup("user")?.text ?? "";
  const values = [
    ...[...SERVERS, ...TLS].map((name) => [name, lookup(name)?.text] as const),
    ["user", lookup("password")?.text ? user : splitUser(user)[0]] as const,
    // A token in a variable is found again.
    ["auth-jwt-token", lookup("auth-jwt-token")?.where.startsWith("--") ? "TOKEN" : ""] as const,
  ];
  return values.map(([name, text]) => (text ? ` --${name}=${shellWord(text)}` : "")).join("");
}
