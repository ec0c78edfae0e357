/** etcd's own programs on this machine: the tool that makes its files, and the server that they are for. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { flagOf, SETTINGS } from "../../main/settings/settings.ts";
import { ETCD_FLAGS } from "../../main/settings/sources/etcd/flags.ts";
import { etcdFlags, etcdVariables } from "../../main/settings/sources/etcd/given.ts";
import { shellWord } from "../../terminal/as-typed.ts";
import { refusal } from "../../terminal/errors.ts";
import { camelCase, type Flags, textFlag } from "../../terminal/flags.ts";
import { etcdFileOf, type Start } from "./service.ts";
import type { StartCheck } from "./task.ts";

const OWN_TOOL = "--etcdutl PROGRAM\nwith the etcdutl of the etcd that you will start, or its etcdctl before 3.5";

/** `minor` is the 5 of 3.5.30. */
export type Program = { readonly path: string; readonly version: string; readonly minor: number };

/** Runs `snapshot restore` with these words. */
export function restoreSnapshot(flags: Flags, words: readonly string[]): void {
  const { path } = findTool(flags);
  const { error, status, stderr } = run(path, ["snapshot", "restore", ...words]);
  if (status !== 0) {
    throw refusal(`${path} snapshot restore failed: ${error?.message ?? stderr.trim().split("\n").at(-1)}`, OWN_TOOL);
  }
}

/** Names the programs, and finds whether they fit each other. Gives `etcd` if there is one to try. */
export function checkPrograms(flags: Flags, start: Start): Omit<StartCheck, "shared"> & { readonly etcd?: Program } {
  checkFlagNames(start);
  const tool = findTool(flags);
  const etcd = [join(dirname(tool.path), "etcd"), ...onPath("etcd")].map((path) => programAt(path, "--version")).find(Boolean);
  const maker = `${tool.path} ${tool.version} makes the files`;
  if (etcd === undefined) {
    const releases = tool.minor < 5 ? "3.4 or 3.5" : `3.${tool.minor} or later`;
    return {
      differences: [],
      lines: [`${maker}, for etcd ${releases}. No etcd is beside it or on the PATH, so none has tried the flags.`],
    };
  }
  // The tool of 3.4 writes the members only into the v2 store, which etcd 3.6 does not read.
  if (tool.minor > etcd.minor || (tool.minor < 5 && etcd.minor > 5)) {
    const text = `${maker}, and ${etcd.path} ${etcd.version} may not start on them; name its own tool with --etcdutl`;
    return { etcd, differences: [{ name: "etcd-release", text }], lines: [] };
  }
  return { etcd, differences: [], lines: [`${maker}, for ${etcd.path} ${etcd.version}.`] };
}

/** What Synod takes, and no release of etcd does. This needs no etcd on the machine. */
function checkFlagNames(start: Start): void {
  const own = ["--config", ...SETTINGS.map(flagOf)].filter(
    (flag) => camelCase(flag.slice(2)) in start.flags && !ETCD_FLAGS.some(({ name }) => flag === `--${name}`),
  );
  if (own.length > 0 || start.text !== undefined) {
    throw refusal(
      `etcd would not start with ${own.join(", ") || "Synod's settings as an argument"}`,
      "-- FLAGS, with the flags that etcd will get, without Synod's own",
    );
  }
  if (etcdFileOf(start) !== undefined) {
    return;
  }
  const [flags, variables] = [etcdFlags(start.flags), etcdVariables(start.variables)];
  const twice = [...variables].flatMap(([name, { origin }]) => (flags.has(name) ? origin.where : []));
  if (twice.length > 0) {
    throw refusal(
      `etcd would not start with ${twice.join(", ")} beside the flag of the same name`,
      `${twice.map((name) => `${name}=`).join(" ")} before this command, and the flag in place of that variable in the service`,
    );
  }
  const isGiven = (name: string): boolean => flags.has(name) || variables.has(name);
  if (isGiven("listen-client-urls") && !isGiven("advertise-client-urls")) {
    throw refusal("etcd would not start with --listen-client-urls alone", "adding --advertise-client-urls");
  }
}

function findTool(flags: Flags): Program {
  const named = textFlag(flags, "etcdutl");
  const [path] = named === undefined ? ["etcdutl", "etcdctl"].flatMap(onPath) : named.includes("/") ? [resolve(named)] : onPath(named);
  if (path === undefined || !existsSync(path)) {
    throw refusal(`${named ?? "etcdutl"} was not found`, OWN_TOOL);
  }
  const tool = programAt(path, "version");
  if (tool === undefined) {
    throw refusal(`${path} does not run as a tool of etcd 3: it may be Synod under that name`, OWN_TOOL);
  }
  if (tool.minor < 5 && named === undefined) {
    throw refusal(
      `the only tool on the PATH is ${path} ${tool.version}, and etcd 3.6 and later do not start on its files`,
      `${OWN_TOOL}\nif that is etcd 3.4: --etcdutl ${shellWord(path)}`,
    );
  }
  return tool;
}

function onPath(name: string): readonly string[] {
  return (process.env["PATH"] ?? "").split(delimiter).flatMap((folder) => (existsSync(join(folder, name)) ? resolve(folder, name) : []));
}

function programAt(path: string, word: string): Program | undefined {
  const output = run(path, [word]).stdout ?? "";
  const [, version, minor] = /^etcd\w* version: (3\.(\d+)\S*)/i.exec(output) ?? [];
  return version === undefined || output.includes("Synod") ? undefined : { path, version, minor: Number(minor) };
}

/** etcd's programs read their flags from variables too, and refuse one that is given both ways. */
function run(path: string, words: readonly string[]) {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^ETCD(CTL)?_(?!UNSUPPORTED_ARCH)/.test(name)));
  return spawnSync(path, words, { env, encoding: "utf8" });
}
