/**
 * What every client command takes: endpoints, timeouts and proofs, from flags, then SYNOD_*, then ETCDCTL_* as users of etcdctl have them set.
 * It must never dial.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { TlsOptions } from "../../packages/client/src/api.js";
import { DEFAULT_DIAL_TIMEOUT_MS, DEFAULT_TIMEOUT_MS } from "../../packages/client/src/calls/settings.js";
import { asksForTls, parseAddress } from "../base/address.js";
import { parseDuration } from "../base/quantities.js";
import { AdminClient } from "./admin-client.js";
import { clientTls } from "./client-tls.js";
import { badArgument } from "./errors.js";
import { type Environment, type Flags, textFlag, variable } from "./flags.js";
import { operatorSecret } from "./secret.js";

/** Where a client looks when told nothing, and no `synod up` runs in its folder. */
export const DEFAULT_ENDPOINT = "localhost:8000";
/** The data directory of `synod up`, and the file in it that names the servers while they run. */
export const DEFAULT_DATA_DIR = "./synod-data";
export const ENDPOINTS_NAME = "endpoints";
/** The client port taken where an endpoint names none. */
export const DEFAULT_CLIENT_PORT = 8000;

/** The flag that a command needs to work on the data directory `shown`. */
export function dataDirFlag(shown: string): string {
  return shown === DEFAULT_DATA_DIR ? "" : ` --data-dir ${shown}`;
}

export type ClientOptions = {
  /** `host:port` each, as dialled, without repetition. */
  readonly endpoints: readonly string[];
  readonly timeoutMs: number;
  readonly dialTimeoutMs: number;
  /** The text of the cluster's secret file: for commands that operate servers, and where a command is told to use it. */
  readonly secret?: string | undefined;
  readonly tls?: TlsOptions | undefined;
};

/** Reads them. `address` (of `synod client`) stands in for `--endpoints`. Throws `CliError` with status 128. */
export function clientOptions(flags: Flags, environment: Environment, address?: string): ClientOptions {
  const local = localEndpoints();
  const [text, where] = first([
    [address ?? textFlag(flags, "endpoints"), address === undefined ? "--endpoints" : "the address"],
    [variable(environment, "SYNOD_ENDPOINTS"), "SYNOD_ENDPOINTS"],
    [variable(environment, "ETCDCTL_ENDPOINTS"), "ETCDCTL_ENDPOINTS"],
    [local, `${DEFAULT_DATA_DIR}/${ENDPOINTS_NAME}`],
    [DEFAULT_ENDPOINT, "default"],
  ]);
  const tls = clientTls(flags, environment);
  const wantsTls = text.split(",").some(asksForTls);
  // The servers of `synod up` have the secret of its user, whatever certificates they show to others.
  const usesSecret = textFlag(flags, "secretFile") !== undefined || (text === local && wantsTls && tls === undefined);
  return {
    endpoints: parseEndpoints(text, where),
    secret: usesSecret ? operatorSecret(flags, environment) : undefined,
    tls: wantsTls ? (tls ?? {}) : tls,
    timeoutMs: timeout(textFlag(flags, "commandTimeout"), environment, "command-timeout", DEFAULT_TIMEOUT_MS),
    dialTimeoutMs: timeout(textFlag(flags, "dialTimeout"), environment, "dial-timeout", DEFAULT_DIAL_TIMEOUT_MS),
  };
}

/** As clientOptions, with the secret that operators' calls need. */
export function operatorOptions(flags: Flags, environment: Environment): ClientOptions {
  return { ...clientOptions(flags, environment), secret: operatorSecret(flags, environment) };
}

/** The client that `options` describe. */
export function makeClient(options: ClientOptions): AdminClient {
  return new AdminClient(options);
}

/** All servers of the cluster that `synod up` runs here: one of them may be dead. */
function localEndpoints(): string | undefined {
  try {
    return readFileSync(join(DEFAULT_DATA_DIR, ENDPOINTS_NAME), "utf8");
  } catch {
    return undefined; // none runs
  }
}

function parseEndpoints(text: string, where: string): readonly string[] {
  const parts = text
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
  if (parts.length === 0) {
    throw badArgument(`${where} names no server; allowed is host:port, several with commas between them`, DEFAULT_ENDPOINT);
  }
  const endpoints = parts.map((part) => {
    const address = parseAddress(part, { defaultPort: DEFAULT_CLIENT_PORT, allowScheme: true });
    if ("problem" in address) {
      throw badArgument(`${where} '${part}' ${address.problem}; allowed is ${address.allowed}`, DEFAULT_ENDPOINT);
    }
    return address.canonical;
  });
  return [...new Set(endpoints)];
}

function timeout(flag: string | undefined, environment: Environment, name: string, usual: number): number {
  const upper = name.toUpperCase().replaceAll("-", "_");
  const [text, where] = first([
    [flag, `--${name}`],
    [variable(environment, `SYNOD_${upper}`), `SYNOD_${upper}`],
    [variable(environment, `ETCDCTL_${upper}`), `ETCDCTL_${upper}`],
    [`${usual}ms`, "default"],
  ]);
  return parseTimeout(text, where, usual, `--${name}`);
}

/** A duration above zero that stands at `where`. Throws `CliError` with status 128. */
export function parseTimeout(text: string, where: string, usual: number, flag = where): number {
  const ms = parseDuration(text, { bareIsMs: false });
  if (ms === undefined || ms <= 0) {
    throw badArgument(
      `${where} is '${text}'; allowed is a duration above zero with its unit, such as 5s or 500ms`,
      `${flag}=${usual / 1000}s`,
    );
  }
  return ms;
}

function first(candidates: ReadonlyArray<readonly [value: unknown, where: string]>): readonly [text: string, where: string] {
  for (const [value, where] of candidates) {
    if (typeof value === "string") {
      return [value, where];
    }
  }
  return ["", "default"];
}
