/**
 * The settings of etcd's service, changed so that it runs alone, on scratch files and free loopback ports. Each value stays in its flag,
 * variable or key, and keeps its form, so that etcd objects to whatever it would in the service. No written path and no address may be left.
 */

import { accessSync, constants, existsSync, mkdtempSync, writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { basename, dirname, join, resolve } from "node:path";
import { parseAllDocuments, stringify } from "yaml";
import { ETCD_FLAGS, spellingsOf } from "../../main/settings/sources/etcd/flags.ts";
import { FreePorts } from "../../main/settings/sources/etcd/free-ports.ts";
import { variableOf } from "../../main/settings/sources/etcd/given.ts";
import { readConfigFile } from "../../main/settings/sources/files.ts";
import { refusal } from "../../terminal/errors.ts";
import { camelCase } from "../../terminal/flags.ts";
import { readInput } from "../../terminal/input/file.ts";
import type { Member } from "./member.ts";
import { etcdFileOf } from "./service.ts";

/** Values by the names of their flags. Those of a file have YAML's types. */
type Values = Readonly<Record<string, unknown>>;

export type TrialSettings = {
  readonly words: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  /** Where it listens for gRPC, for HTTP alone, and for peers. */
  readonly clientUrls: readonly string[];
  readonly httpUrls: readonly string[];
  readonly peerUrls: readonly string[];
  /** Puts the service's addresses back into a message of etcd. */
  readonly restored: (message: string) => string;
};

/** The file in the scratch folder that stands in for each log file. */
export const TRIAL_LOG = "etcd.log";

const [USUAL_CLIENT, USUAL_PEER] = ["http://localhost:2379", "http://localhost:2380"];
const YAML = { version: "1.1", uniqueKeys: false, intAsBigInt: true } as const;
/** What only leads to other members. A file can also give URLs by the names of Go's fields. */
const LEFT_OUT = /^(discovery-(endpoints|token|config)|(listen|advertise)\w+urls)$/;
const UNWRITABLE = "unwritable";
const SKIP_SAN = "peer-skip-client-san-verification";

/** With `callsPeerPort`, a peer may call from another address than its certificate names. `authority` is trusted too, in PEM form. */
type Changes = { readonly folder: string; readonly callsPeerPort: boolean; readonly authority: string };
type Scratch = Changes & { readonly ports: Ports; readonly workingDir: string };

export function trialSettings({ start, given }: Pick<Member, "start" | "given">, changes: Changes): TrialSettings {
  const { folder, callsPeerPort } = changes;
  using ports = new Ports([...given].flatMap(([name, { text }]) => (name.startsWith("listen-") ? text : [])).join());
  const scratch = { ...changes, ports, workingDir: start.workingDir };
  const changed = (values: Values): Values => withStandIns(values, scratch);
  const textOf = (name: string, usual: string): string => given.get(name)?.text ?? usual;
  const clientUrls = ports.urls(textOf("listen-client-urls", USUAL_CLIENT), true);
  const peerUrls = ports.urls(textOf("listen-peer-urls", USUAL_PEER), true);
  const advertised = ports.urls(textOf("initial-advertise-peer-urls", USUAL_PEER), false);
  // These are set also where the service leaves them to etcd's defaults.
  const alone: Values = {
    name: "trial",
    "data-dir": join(folder, "data"),
    ...(given.has("wal-dir") && { "wal-dir": join(folder, "wal") }),
    ...(!given.has("listen-client-urls") && { "listen-client-urls": clientUrls }),
    ...(!given.has("listen-client-urls") && !given.has("advertise-client-urls") && { "advertise-client-urls": clientUrls }),
    ...(!given.has("listen-peer-urls") && { "listen-peer-urls": peerUrls }),
    ...(!given.has("initial-advertise-peer-urls") && { "initial-advertise-peer-urls": advertised }),
    "initial-cluster": advertised.replace(/^|,/g, "$&trial="),
  };
  const httpUrls = ports.urls(textOf("listen-client-http-urls", ""), true).match(/[^,]+/g) ?? [];
  const restored = (message: string): string => ports.restored(message).replaceAll(join(folder, UNWRITABLE), "");
  const common = { clientUrls: clientUrls.split(","), httpUrls, peerUrls: peerUrls.split(","), restored };
  const path = etcdFileOf(start);
  const flags = changed(valuesBy((name) => start.flags[camelCase(name)]));
  if (path !== undefined) {
    const file = changed(readFile(resolve(start.workingDir, path)));
    const peers = { "peer-transport-security": { ...Object(file["peer-transport-security"]), "skip-client-san-verification": true } };
    const copy = join(folder, "etcd.yaml");
    writeFileSync(copy, stringify({ ...file, ...alone, ...(callsPeerPort && peers) }, YAML));
    return { ...common, words: wordsOf({ ...flags, "config-file": copy }), variables: {} };
  }
  const variables = Object.entries(changed(valuesBy((name) => (name in alone ? undefined : start.variables[variableOf(name)]))));
  return {
    ...common,
    words: wordsOf({ ...flags, ...alone, ...(callsPeerPort && !given.has(SKIP_SAN) && { [SKIP_SAN]: true }) }),
    variables: Object.fromEntries(variables.map(([name, value]) => [variableOf(name), String(value)])),
  };
}

function withStandIns(values: Values, scratch: Scratch): Values {
  const entries = Object.entries(values).filter(([name]) => !LEFT_OUT.test(name));
  return Object.fromEntries(
    entries.map(([name, value]) => {
      if (name.endsWith("-transport-security") && value instanceof Object) {
        return [name, withStandIns({ ...value }, scratch)];
      }
      const change = (item: unknown): unknown =>
        typeof item === "string" && item !== "" ? standIn(name.toLowerCase(), item, scratch) : item;
      // Traces would go to the operator's collector, also at its default address.
      return [name, name.endsWith("enable-distributed-tracing") ? false : Array.isArray(value) ? value.map(change) : change(value)];
    }),
  );
}

/** A file that the service could not write stands in a missing folder, so that etcd decides whether that stops it. */
function logFileFor(path: string, folder: string): string {
  try {
    accessSync(existsSync(path) ? path : dirname(path), constants.W_OK);
    return join(folder, TRIAL_LOG);
  } catch {
    return join(folder, UNWRITABLE, path);
  }
}

function standIn(name: string, text: string, { folder, ports, workingDir, authority }: Scratch): string {
  if (name.endsWith("trusted-ca-file") && existsSync(resolve(workingDir, text))) {
    const copy = join(mkdtempSync(join(folder, "ca-")), basename(text));
    writeFileSync(copy, Buffer.concat([readInput(resolve(workingDir, text), "certificates"), Buffer.from(`\n${authority}`)]));
    return copy;
  }
  if (name.endsWith("-urls")) {
    return ports.urls(text, name.startsWith("listen-"));
  }
  switch (name.replace(/^experimental-/, "")) {
    case "log-output":
    case "log-outputs":
      return text.replace(/[^,]+/g, (one) =>
        /^(default|stderr|stdout)$/.test(one) ? one : one === "systemd/journal" ? "stdout" : logFileFor(resolve(workingDir, one), folder),
      );
    case "initial-cluster-state":
      return "new";
    case "discovery":
    case "discovery-srv":
    case "discovery-srv-name":
      return ""; // the flag stays, since a release may not know it
    default:
      return text;
  }
}

function valuesBy(find: (name: string) => unknown): Values {
  return Object.fromEntries(ETCD_FLAGS.flatMap(spellingsOf).flatMap((name) => (find(name) === undefined ? [] : [[name, find(name)]])));
}

function wordsOf(flags: Values): readonly string[] {
  return Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
}

/** etcd takes keys in any letter case. */
function readFile(path: string): Values {
  const text = readConfigFile(path, "--config-file");
  const [document] = parseAllDocuments(text, YAML);
  const problem = document?.errors[0]?.message.split("\n")[0];
  if (problem !== undefined) {
    throw refusal(`etcd would not read ${path}: ${problem}`, "correcting the file");
  }
  return Object.fromEntries(Object.entries(document?.toJS() ?? {}).map(([key, value]) => [key.toLowerCase(), value]));
}

/** Gives each address a free port. It holds them all until it is disposed of. */
class Ports {
  private readonly free = new FreePorts();
  private readonly bound: string;
  private readonly originals = new Map<string, string>();

  /** `bound`: all URLs on which the service listens. */
  constructor(bound: string) {
    this.bound = bound;
  }

  /** etcd refuses an empty host, and to listen on a name. For a listener, either becomes a name that cannot exist. */
  urls(list: string, isBound: boolean): string {
    return list.replace(/unix(s?):\/\/([^,]*)|(?<=:\/\/)([^,/]*):\d+/gi, (whole, tls?: string, path?: string, host = "") => {
      const original = path ?? whole;
      const port = this.free.portFor(isBound && path === undefined ? this.socketOf(original) : original);
      // etcd binds each spelling of an address, and so fails at the second.
      const loopback = isBound && (this.originals.get(`127.0.0.1:${port}`) ?? original) !== original ? "localhost" : "127.0.0.1";
      const isName = path === undefined && (host === "" || (isBound && !/^(localhost|\[.*)$/.test(host) && isIP(host) === 0));
      const address = `${isName ? (isBound ? "name.invalid" : "") : loopback}:${port}`;
      this.originals.set(address, this.originals.get(address) ?? original);
      return path === undefined ? address : `http${tls}://${address}`;
    });
  }

  readonly restored = (message: string): string => message.replace(/[\w.]*:\d+/g, (address) => this.originals.get(address) ?? address);

  [Symbol.dispose](): void {
    this.free[Symbol.dispose]();
  }

  /** The same for addresses that cannot be bound together. */
  private socketOf(address: string): string {
    const port = address.slice(address.lastIndexOf(":"));
    return `bound ${new RegExp(String.raw`//(0\.0\.0\.0|\[::])${port}\b`).test(this.bound) ? port : address.replace(/^localhost:/, "127.0.0.1:")}`;
  }
}
