/**
 * Finds the servers of a command and the way to connect, from flags, a context and variables. It must never dial, and never use the
 * certificates or the user of the current context for servers that were named elsewhere.
 */

import { asksForTls, parseAddress, splitAddresses } from "../base/address.ts";
import { parseDuration } from "../base/quantities.ts";
import type { TlsOptions } from "../client/api.ts";
import { type CallerOptions, DEFAULT_DIAL_TIMEOUT_MS, DEFAULT_TIMEOUT_MS, SILENCE_MS_MIN } from "../client/calls/settings.ts";
import type { StoreError } from "../client/error.ts";
import { badArgument } from "../terminal/errors.ts";
import { camelCase, type Environment, type Flags, parseSwitch, parseTimeout, textFlag, variable, wholeNumber } from "../terminal/flags.ts";
import { note, warn } from "../terminal/output/print.ts";
import { printable } from "../terminal/output/text.ts";
import { readPassword } from "../terminal/stdin.ts";
import { openCertificates } from "./certificates.ts";
import { CONTEXT_SETTINGS, type Context, contextNamed, readContexts } from "./contexts.ts";
import { discover } from "./discovery.ts";
import type { Given, Lookup } from "./lookup.ts";

/** The flags of every command that talks to servers. All but --context are etcdctl's. */
export const CONNECTION_FLAGS = {
  "--endpoints <addresses...>": "host:port of the servers, separated by commas (SYNOD_ENDPOINTS)",
  "-c, --context <name>": "use a cluster that was saved by synod context add",
  "-d, --discovery-srv <domain>": "take the servers from the SRV records of this domain",
  "--discovery-srv-name <suffix>": "choose one of several clusters in that domain",
  "--insecure-discovery": "with =false, take only servers with a certificate of that domain",
  "--command-timeout <duration>": "how long to wait for a request, or for a server to start (default 5s)",
  "--dial-timeout <duration>": "how long to wait for a connection (default 2s)",
  "--cacert <file>": "use TLS, and verify the servers with this authority",
  "--cert <file>": "certificate of this client",
  "--key <file>": "private key of --cert",
  "--insecure-skip-tls-verify": "use TLS without verifying the servers, for tests",
  "--user <name[:password]>": "log in; asks for the password if none is given",
  "--password <password>": "password of --user",
  "--auth-jwt-token <token>": "log in with this token, in place of --user; it is not renewed",
  "--max-request-bytes <n>": "do not send a larger request",
  "--max-recv-bytes <n>": "do not accept a larger answer; a write is applied all the same",
  "--debug": "log connections and requests to stderr",
  "--insecure-transport": "",
  "--keepalive-time <duration>": "",
  "--keepalive-timeout <duration>": "",
};

/** Only these settings have a SYNOD_ variable: SYNOD_CERT and SYNOD_KEY belong to a server. */
const SYNOD_SETTINGS = ["endpoints", "command-timeout", "dial-timeout"];
/** The defaults of etcdctl. Milliseconds. */
const KEEPALIVE = { timeMs: 2000, timeoutMs: 6000 };

export type { Given, Lookup };

/** Everything that a `Caller` needs. */
export type ConnectionOptions = CallerOptions & {
  /** `host:port` as dialled, without repetition. */
  readonly endpoints: readonly string[];
  /** The endpoints as the user wrote them; undefined for the default. */
  readonly typedEndpoints?: readonly string[] | undefined;
  readonly timeoutMs: number;
  readonly dialTimeoutMs: number;
  /** The user has set neither a command timeout nor a login, for which etcdctl has the dial timeout. */
  readonly mayWaitForEver?: boolean;
  /** The program runs under the name `etcdctl`, and follows it also where scripts of `synodctl` would break. */
  readonly isEtcdctl?: boolean;
};

/** Looks in flags only. `prefix` comes before each name, as in `--dest-cert`. */
export function flagLookup(flags: Flags, prefix = ""): Lookup {
  return (name) => givenAt(`--${prefix}${name}`, flags[camelCase(prefix + name)]);
}

/** The servers come from the first of: flags, --context, variables, `nearby`, the current context. Within one, a domain wins. */
export function settingLookup(flags: Flags, environment: Environment, nearby?: Given): Lookup {
  const fromFlag = flagLookup(flags);
  const fromVariable: Lookup = (name) =>
    (SYNOD_SETTINGS.includes(name) ? ["SYNOD", "ETCDCTL"] : ["ETCDCTL"])
      .map((prefix) => `${prefix}_${name.toUpperCase().replaceAll("-", "_")}`)
      .map((where) => givenAt(where, variable(environment, where)))
      .find(Boolean);
  const domain = fromFlag("discovery-srv") ?? (fromFlag("endpoints") === undefined ? fromVariable("discovery-srv") : undefined);
  const hasDomain = Boolean(domain?.text);
  const direct: Lookup = (name) =>
    name === "discovery-srv" ? domain : (fromFlag(name) ?? fromVariable(name) ?? (name === "endpoints" && !hasDomain ? nearby : undefined));
  const chosen =
    textFlag(flags, "context") ?? (direct("endpoints") === undefined && !hasDomain ? readContexts(environment).current : undefined);
  if (chosen === undefined) {
    return direct;
  }
  const saved = contextNamed(readContexts(environment), chosen);
  // Whoever names an authority wants the servers verified.
  const context: Context = fromFlag("cacert")?.text ? { ...saved, "insecure-skip-tls-verify": undefined } : saved;
  // Beside ETCDCTL_USER, ETCDCTL_PASSWORD is part of the login to another cluster.
  const ofContext = [...CONTEXT_SETTINGS, "discovery-srv", "auth-jwt-token", ...(fromVariable("user") === undefined ? [] : ["password"])];
  return (name) => (ofContext.includes(name) ? (fromFlag(name) ?? givenAt(`the context '${chosen}'`, context[name])) : direct(name));
}

/** Checks the settings, and asks for a missing password. Without endpoints it takes `defaultPort` on this machine. */
export async function connectionOptions(lookup: Lookup, defaultPort: number): Promise<ConnectionOptions> {
  const domain = lookup("discovery-srv");
  const found = domain?.text ? await discover(domain, switchOf(lookup("insecure-discovery")) === false, lookup) : undefined;
  const named = found?.endpoints ?? lookup("endpoints");
  const endpoints = named ?? { text: "localhost", where: "the default" };
  const duration = (name: string, defaultMs: number): number => {
    const given = lookup(name);
    // etcdctl takes a zero as "not set".
    return given === undefined || parseDuration(given.text) === 0 ? defaultMs : parseTimeout(given.text, given.where, defaultMs);
  };
  const wantsTls = splitList(endpoints.text).some(asksForTls) || switchOf(lookup("insecure-transport")) === false;
  const [timeoutMs, dialTimeoutMs] = [duration("command-timeout", DEFAULT_TIMEOUT_MS), duration("dial-timeout", DEFAULT_DIAL_TIMEOUT_MS)];
  const logsIn = Boolean(lookup("user")?.text) && !lookup("auth-jwt-token")?.text;
  return {
    endpoints: parseEndpoints(endpoints, defaultPort),
    typedEndpoints: named && splitList(endpoints.text),
    timeoutMs,
    dialTimeoutMs,
    waitForStartMs: Math.max(timeoutMs, logsIn ? dialTimeoutMs : 0),
    mayWaitForEver: !logsIn && lookup("command-timeout") === undefined,
    onWait: waitNotes(),
    endsIfRefused: true,
    silenceMs: Math.max(SILENCE_MS_MIN, duration("keepalive-time", KEEPALIVE.timeMs) + duration("keepalive-timeout", KEEPALIVE.timeoutMs)),
    ...tlsOf(lookup, wantsTls, found?.tls),
    login: await loginOf(lookup),
    requestBytesMax: limitOf(lookup("max-request-bytes")),
    responseBytesMax: limitOf(lookup("max-recv-bytes")),
    observe: switchOf(lookup("debug")) ? (event) => process.stderr.write(`${JSON.stringify(event)}\n`) : undefined,
  };
}

/** etcdctl takes a zero as "not set". */
function limitOf(given: Given | undefined): number | undefined {
  return given && (wholeNumber(given.text, given.where, `${given.where}=1048576`) || undefined);
}

/** Tells each reason once: on a terminal at once, and in a log when the wait has become long. */
function waitNotes(): (error: StoreError) => void {
  const told = new Set<string>();
  let firstAt: number | undefined;
  return ({ endpoint, code, message }) => {
    firstAt ??= performance.now();
    const reason = `${endpoint} ${code}`;
    if (!told.has(reason) && (process.stderr.isTTY || performance.now() - firstAt > DEFAULT_TIMEOUT_MS)) {
      told.add(reason);
      note(`Waiting for the store: ${message}`);
    }
  };
}

/** The addresses in a list with commas, as they are dialled. */
export function parseEndpoints({ text, where }: Given, defaultPort?: number): readonly string[] {
  const parts = splitList(text);
  const example = `localhost:${defaultPort ?? "PORT"}`;
  if (parts.length === 0) {
    throw badArgument(`${where} names no server; expected host:port, or several with commas between them`, example);
  }
  const endpoints = parts.map((part) => {
    const address = parseAddress(part, { ...(defaultPort === undefined ? {} : { defaultPort }), allowScheme: true, allowSocket: true });
    if ("problem" in address) {
      throw badArgument(`${where} '${part}' ${address.problem}; expected ${address.allowed}`, example);
    }
    return address.canonical;
  });
  return [...new Set(endpoints)];
}

/** Splits `name:password` at its first colon. */
export function splitUser(text: string): readonly [name: string, password?: string] {
  const colon = text.indexOf(":");
  return colon < 0 ? [text] : [text.slice(0, colon), text.slice(colon + 1)];
}

/** The options for TLS with the certificates that the settings name. `discovered` is what the SRV records demand. */
function tlsOf(lookup: Lookup, wantsTls: boolean, discovered: TlsOptions | undefined): Pick<CallerOptions, "tls" | "files"> {
  const read = openCertificates(lookup);
  const insecureSkipVerify = switchOf(lookup("insecure-skip-tls-verify"));
  if (read === undefined && !insecureSkipVerify) {
    return { tls: discovered ?? (wantsTls ? {} : undefined) };
  }
  const readTls = (): TlsOptions => ({ ...read?.(), insecureSkipVerify, ...discovered });
  return { tls: readTls(), files: { readTls, warn } };
}

/** As in etcdctl, a token wins over a user. */
async function loginOf(lookup: Lookup): Promise<CallerOptions["login"]> {
  const token = lookup("auth-jwt-token");
  if (token?.text) {
    if (!/^[!-~]+$/.test(token.text)) {
      throw badArgument(`${token.where} is not a token; expected ASCII without spaces or line ends`, "the token alone, without 'Bearer'");
    }
    return { token: token.text };
  }
  const [name, separate] = [lookup("user")?.text, lookup("password")?.text];
  if (!name) {
    return undefined;
  }
  const [user, password] = separate ? [name, separate] : splitUser(name);
  return { user, password: password ?? (await readPassword(`Login as ${printable(user)}. Password: `)) };
}

/** As etcdctl does, it drops the quotes that a file of variables leaves around an endpoint, and the path of a URL. */
function splitList(text: string): readonly string[] {
  return splitAddresses(text).flatMap((part) => part.replace(/^"(.*)"$/, "$1").replace(/^(https?:\/\/[^/]+)\/[^@]+$/i, "$1") || []);
}

/** The value of a switch, if it was given. */
export function switchOf(given: Given | undefined): boolean | undefined {
  return given && parseSwitch(given.text, given.where);
}

/** The values of a repeated flag are joined by commas. */
function givenAt(where: string, value: unknown): Given | undefined {
  return value === undefined ? undefined : { text: String(value), where };
}
