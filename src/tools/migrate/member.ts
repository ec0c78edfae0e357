/** The member that is moved: its old service, its new one, and its files. */
import { existsSync, realpathSync } from "node:fs";
import { join, resolve } from "node:path";
import { messageOf } from "../../client/checks.ts";
import { SECRET_VARIABLE } from "../../main/settings/secret-file.ts";
import { SETTINGS, variableOf } from "../../main/settings/settings.ts";
import { etcdFlags, etcdVariables } from "../../main/settings/sources/etcd/given.ts";
import { shellWord } from "../../terminal/as-typed.ts";
import { badArgument } from "../../terminal/errors.ts";
import { type Environment, type Flags, textFlag } from "../../terminal/flags.ts";
import { readPath } from "../../terminal/input/path.ts";
import { warn } from "../../terminal/output/print.ts";
import { namesIn } from "./files.ts";
import { Folders } from "./folders.ts";
import { Move, type Plan } from "./move.ts";
import { dataDirsOf, type RunningServer, serverWith, sharesPath, type User } from "./running-server.ts";
import { etcdFileOf, type Reading, readAs, type Service, type Start, type StoreName } from "./service.ts";

/** The reading is that of the new service. */
export type Member = Reading & {
  readonly start: Start;
  readonly old: Service;
  /** How the running server was started, if this process can see that. */
  readonly running: Start | undefined;
  /** The user of the service, as its process has told `check`, or tells now. */
  readonly user: User | undefined;
  /** The differences that an earlier step has accepted. */
  readonly accepted: readonly string[];
  /** The flags of this command. */
  readonly flags: Flags;
  readonly folders: Folders;
};

export type Request = {
  readonly flags: Flags;
  /** The flags after the two dashes. */
  readonly serverFlags: Flags;
  /** Reads the words of a server. */
  readonly parse: (words: readonly string[]) => Pick<Start, "flags" | "text">;
  readonly from: StoreName;
  readonly to: StoreName;
  /** Whether to go on from the last check: of any move, or only of one that has not switched. */
  readonly remembers: "any" | "unswitched" | "none";
};

/** They can hold a login or a token, and mean nothing to a member that has data. */
const SECRET_FLAG = /^(ETCD_)?(discovery(?!.?srv)|initial.?cluster.?token)/i;

/**
 * The old service is the one that runs. The new one is started in the same way, but for what the operator gives: flags replace all flags,
 * and each variable replaces its own. If the process cannot be seen, what is given describes both.
 */
export function readMember(request: Request): Member {
  const { flags, serverFlags, from, to, remembers } = request;
  const typed: Start = { flags: serverFlags, variables: variablesOf(process.env), workingDir: process.cwd() };
  const named = textFlag(flags, "dataDir");
  const dataDir = named === undefined ? readAs(from, withSettings(typed, from)).config.dataDir : resolve(readPath(named, "--data-dir"));
  const place = new Folders(dataDir, undefined);
  const server = serverWith([place.database, ...namesIn(place.store).map((name) => join(place.store, name))]);
  const running = server && readRunning(server, place, request);
  const move = Move.latest(place);
  const kept = remembers === "any" || (remembers === "unswitched" && move.orNext() === move) ? move.planFor(to) : undefined;
  const known = kept?.plan.start ?? running?.start ?? typed;
  const hasFlags = Object.keys(serverFlags).length > 0;
  const start: Start = {
    ...(hasFlags ? typed : known),
    variables: {
      ...withoutTwins({ ...running?.start.variables, ...known.variables }, hasFlags ? serverFlags : known.flags),
      ...typed.variables,
    },
    workingDir: (hasFlags && named === undefined ? typed : known).workingDir,
  };
  const next = (server?.store === to ? running : undefined) ?? readAs(to, withSettings(start));
  const old = (server?.store === from ? running?.service : undefined) ?? kept?.plan.old ?? readAs(from, start).service;
  if (next.config.forceNewCluster === "true") {
    throw badArgument("--force-new-cluster would make this member a cluster of its own", "taking it out of the service's flags");
  }
  const folders = new Folders(dataDir, (from === "etcd" ? old : next.service).walDir);
  // By a link, the service's user can make any of root's processes seem to have one of its files open.
  const user = running !== undefined || server?.user.uid !== 0 ? server?.user : undefined;
  return {
    ...next,
    start,
    old,
    running: running?.start,
    user: kept?.user === undefined || kept.user.uid === user?.uid ? user : kept.user,
    accepted: kept?.plan.accepted ?? [],
    flags,
    folders,
  };
}

/** What later steps need of a member, without its secrets. */
export function planOf({ start, old, folders }: Member, accepted: readonly string[]): Plan {
  const harmless = <T>(entries: ReadonlyArray<readonly [string, T]>) =>
    Object.fromEntries(entries.filter(([name]) => !SECRET_FLAG.test(name)));
  const variables = harmless(Object.entries(start.variables).filter(([name, text]) => text === "" || isSetting(name)));
  return { dataDir: folders.dataDir, old, start: { ...start, flags: harmless(Object.entries(start.flags)), variables }, accepted };
}

/** What the operator has given this command, and the running service lacks. */
export function changesOf({ start, running = start }: Member): readonly string[] {
  const textOf = ({ flags, text }: Start): string => JSON.stringify([text, Object.entries(flags).sort()]);
  const variables = Object.keys(start.variables).filter(
    (name) => (isSetting(name) || name === SECRET_VARIABLE) && start.variables[name] !== (running.variables[name] ?? ""),
  );
  return [...(textOf(start) === textOf(running) ? [] : ["the flags"]), ...variables];
}

/** A script may give as flags what the service has in variables. etcd would refuse to get a setting in both ways. */
function withoutTwins(variables: Start["variables"], flags: Flags): Start["variables"] {
  const given = etcdFlags(flags);
  const twins = [...etcdVariables(variables)].flatMap(([name, { text, origin }]) => (given.get(name)?.text === text ? origin.where : []));
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !twins.includes(name)));
}

function isSetting(name: string): boolean {
  return name === "SYNOD_CONFIG" || SETTINGS.some((setting) => variableOf(setting) === name) || etcdVariables({ [name]: "set" }).size > 0;
}

function variablesOf(environment: Environment): Start["variables"] {
  return Object.fromEntries(
    Object.entries(environment).flatMap(([name, text = ""]) => (/^(ETCD|SYNOD)_/.test(name) ? [[name, text]] : [])),
  );
}

/** Throws unless `start` has a flag or a variable of etcd. The error offers the running servers of `store`. */
function withSettings(start: Start, store?: StoreName): Start {
  if (etcdFlags(start.flags).size + etcdVariables(start.variables).size > 0) {
    return start;
  }
  const offers = (store === undefined ? [] : dataDirsOf(store)).map((path) => `--data-dir ${shellWord(path)}`);
  const typed = "-- FLAGS, with the flags of this member's etcd or its --config-file";
  throw badArgument(
    "the member's flags are missing",
    [...offers, offers.length > 0 ? `for a server that runs here, or ${typed}` : typed].join("\n"),
  );
}

/** Undefined, with a warning, if the server's settings cannot be read here. */
function readRunning(server: RunningServer, place: Folders, { parse }: Request): (Reading & { readonly start: Start }) | undefined {
  try {
    const start: Start = { ...parse(server.words), variables: variablesOf(server.environment), workingDir: server.workingDir };
    const reading = readAs(server.store, start);
    const { dataDir, walDir, cert, clientCa, clientCrl, peerCa, peerCrl, jwtKey } = reading.service;
    const paths = [dataDir, walDir, cert, clientCa, clientCrl, peerCa, peerCrl, jwtKey, etcdFileOf(start)];
    const foreign = paths.find((path) => path !== undefined && !sharesPath(server, real(resolve(start.workingDir, path))));
    if (foreign !== undefined || dataDir !== place.dataDir) {
      throw new Error(`${foreign ?? dataDir} is another path there than here`);
    }
    return { ...reading, start };
  } catch (error) {
    warn(`the settings of the running ${server.store} (process ${server.pid}) are not used: ${messageOf(error)}`);
    return undefined;
  }
}

function real(path: string): string {
  return existsSync(path) ? realpathSync(path) : path;
}
