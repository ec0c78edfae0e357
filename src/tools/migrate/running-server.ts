/** Finds the servers that run on this machine, and how they were started. Only Linux tells, and only to their user and to root. */
import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { StoreName } from "./service.ts";

export type User = { readonly uid: number; readonly gid: number; readonly groups?: readonly number[] };

export type RunningServer = {
  readonly pid: string;
  readonly store: StoreName;
  readonly user: User;
  /** The words after `etcd` or `synod server`. */
  readonly words: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDir: string;
  /** Its open files, as paths that lead to them also from outside its container. */
  readonly descriptors: readonly string[];
};

/** The server that has one of these files open. */
export function serverWith(files: readonly string[]): RunningServer | undefined {
  const ids = files.flatMap((path) => idOf(path) ?? []);
  return runningServers().find(({ descriptors }) => descriptors.some((path) => ids.includes(idOf(path) ?? "")));
}

/** The data directories of a store's servers, as each server names its own. */
export function dataDirsOf(store: StoreName): readonly string[] {
  const held = runningServers().flatMap((server) => (server.store === store ? server.descriptors : []));
  const paths = held.flatMap((path) => ifPresent(() => readlinkSync(path)) ?? []);
  return paths.filter((path) => /\/(snap\/db|lock\.file)$/.test(path)).map((path) => dirname(path).replace(/\/member(\/snap)?$/, ""));
}

/** Whether an absolute path means the same file to a server as to this process. In a container it may not. */
export function sharesPath({ pid }: RunningServer, path: string): boolean {
  const root = `/proc/${pid}/root`;
  return idOf(path) === idOf(join(root, path));
}

function runningServers(): readonly RunningServer[] {
  const pids = (ifPresent(() => readdirSync("/proc")) ?? []).filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => ifPresent(() => serverOf(pid)) ?? []);
}

function serverOf(pid: string): RunningServer | undefined {
  const at = (name: string): string => `/proc/${pid}/${name}`;
  const itemsOf = (name: string): string[] => readFileSync(at(name), "utf8").split("\0").slice(0, -1);
  // A process chooses its own first word, but not the name of its program's file.
  const program = basename(readlinkSync(at("exe")));
  // The executable's file may have any name, even etcd's, but its process has ours.
  const isSynod = program.startsWith("node") || /^(synod\n|node-)/.test(readFileSync(at("comm"), "utf8"));
  const store = isSynod ? "Synod" : /^etcd(?!ctl|utl)/.test(program) ? "etcd" : undefined;
  const line = store === undefined ? [] : itemsOf("cmdline");
  const commandAt = store === "etcd" ? 0 : line.indexOf("server");
  if (store === undefined || commandAt < 0) {
    return undefined;
  }
  const status = readFileSync(at("status"), "utf8");
  const idsOf = (field: string): number[] => new RegExp(`^${field}:(.*)`, "m").exec(status)?.[1]?.match(/\d+/g)?.map(Number) ?? [];
  const [[uid], [gid]] = [idsOf("Uid"), idsOf("Gid")];
  return uid === undefined || gid === undefined
    ? undefined
    : {
        pid,
        store,
        user: { uid, gid, groups: idsOf("Groups") },
        words: line.slice(commandAt + 1),
        environment: Object.fromEntries(itemsOf("environ").map((item) => item.split(/=(.*)/s, 2))),
        workingDir: readlinkSync(at("cwd")),
        descriptors: readdirSync(at("fd")).map((name) => at(`fd/${name}`)),
      };
}

function idOf(path: string): string | undefined {
  const found = ifPresent(() => statSync(path, { bigint: true }));
  return found && `${found.dev}:${found.ino}`;
}

/** Processes end and close files at any moment, and those of other users cannot be read. */
function ifPresent<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
