/** The way into the library. The environment counts only if no endpoints are given: its password must never go to another cluster. */
import { INPUT_BYTES_MAX, readWithin } from "../base/limited-input.ts";
import { ambiguityNote, parseDuration } from "../base/quantities.ts";
import type { Client, ConnectOptions, TlsOptions } from "./api.ts";
import { Caller } from "./calls/caller.ts";
import { invalid } from "./checks.ts";
import { StoreClient } from "./client.ts";
import { StoreError } from "./error.ts";
import { CONNECT, CONNECT_BY_DEFAULT, checked } from "./fields.ts";

const DEFAULT_ENDPOINT = "localhost:2379";
const DEFAULT_ADVICE = "; for another address, set SYNOD_ENDPOINTS or pass it to connect()";

/**
 * Returns at once and connects with the first request. Throws only if an argument is wrong.
 * Endpoints are `host:port` or URLs, in a list or separated by commas; `https://` turns TLS on.
 *
 * Without endpoints it reads SYNOD_ENDPOINTS, else ETCDCTL_ENDPOINTS, else it dials localhost:2379. It then also reads these variables of
 * etcdctl, which `options` override: ETCDCTL_CACERT, _CERT, _KEY, _INSECURE_SKIP_TLS_VERIFY, _USER, _PASSWORD, _COMMAND_TIMEOUT and
 * _DIAL_TIMEOUT.
 * @example
 * await using db = connect("localhost:8000", { login: { user: "ada", password: "secret" } });
 * await db.put("city", "Paris");
 */
export function connect(endpoints?: string | readonly string[], options: ConnectOptions = {}): Client {
  checked(endpoints === undefined ? CONNECT_BY_DEFAULT : CONNECT, options);
  if (endpoints !== undefined) {
    return new StoreClient(new Caller(endpoints, options));
  }
  const { timeoutMs = duration("COMMAND_TIMEOUT"), dialTimeoutMs = duration("DIAL_TIMEOUT"), tls = tlsFiles(), login = user() } = options;
  const found = process.env["SYNOD_ENDPOINTS"] || variable("ENDPOINTS");
  if (found === undefined && variable("DISCOVERY_SRV") !== undefined) {
    // The default address may be another cluster's.
    const message = "ETCDCTL_DISCOVERY_SRV is set, but connect() reads no SRV records; set SYNOD_ENDPOINTS, or pass the endpoints";
    throw new StoreError(message, { code: "invalid-argument" });
  }
  const dialAdvice = found === undefined ? DEFAULT_ADVICE : undefined;
  return new StoreClient(new Caller(found ?? DEFAULT_ENDPOINT, { ...options, timeoutMs, dialTimeoutMs, tls, login, dialAdvice }));
}

function variable(name: string): string | undefined {
  return process.env[`ETCDCTL_${name}`] || undefined;
}

function duration(name: string): number | undefined {
  const text = variable(name);
  const ms = text === undefined ? undefined : parseDuration(text);
  if (text !== undefined && !ms) {
    throw invalid(`ETCDCTL_${name}`, text, `a duration with its unit, such as 5s${ambiguityNote(text)}`);
  }
  return ms;
}

/** A function, so that renewed files are picked up. */
function tlsFiles(): (() => TlsOptions) | undefined {
  const paths = ["CACERT", "CERT", "KEY"].map(variable);
  const insecureSkipVerify = /^(1|t|true)$/i.test(variable("INSECURE_SKIP_TLS_VERIFY") ?? "");
  if (!insecureSkipVerify && paths.every((path) => path === undefined)) {
    return undefined;
  }
  return () => {
    const [ca, cert, key] = paths.map(
      (path) => path && readWithin(process.getBuiltinModule("node:fs"), path, INPUT_BYTES_MAX.certificates),
    );
    return { ca, cert, key, insecureSkipVerify };
  };
}

function user(): ConnectOptions["login"] {
  const [name, password] = [variable("USER"), variable("PASSWORD")];
  if (name === undefined) {
    return undefined;
  }
  if (password !== undefined) {
    return { user: name, password };
  }
  const colon = name.indexOf(":");
  if (colon < 0) {
    throw invalid("ETCDCTL_USER", name, "NAME:PASSWORD, or the password in ETCDCTL_PASSWORD");
  }
  return { user: name.slice(0, colon), password: name.slice(colon + 1) };
}
