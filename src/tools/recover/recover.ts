/**
 * `synod recover`: builds one new data directory from the remaining ones, when a majority of the voters is lost for good. It warns of
 * possible losses, and must never write before the user or --yes has confirmed.
 */
import { realpathSync } from "node:fs";
import { basename, dirname, join, resolve, sep } from "node:path";
import { prepare } from "../../main/files/offline.ts";
import { asTyped } from "../../terminal/as-typed.ts";
import { confirm } from "../../terminal/confirm.ts";
import { badArgument } from "../../terminal/errors.ts";
import { isSet, listFlag } from "../../terminal/flags.ts";
import { print } from "../../terminal/output/print.ts";
import { progressLine } from "../../terminal/output/progress.ts";
import { interruption } from "../../terminal/signals.ts";
import type { Job } from "../frame/command.ts";
import { bumpOf, target } from "../restore/target.ts";

export async function runRecover(job: Job): Promise<void> {
  const { flags } = job;
  const from = directories(job);
  const { to: asked, address } = target(flags);
  const bump = bumpOf(flags);
  const to = realPath(asked);
  const above = from.find((path) => to === path || to.startsWith(`${path}${sep}`));
  if (above !== undefined) {
    const where = to === above ? "is" : "lies in";
    throw badArgument(
      `--to ${to} ${where} one of the directories to recover from, which are never written to`,
      "a new directory elsewhere",
    );
  }
  const watching = { onRead: progressLine("Reading"), onWritten: progressLine("Writing"), catchSignals: interruption };
  const recovery = await prepare(from, to, address, { ...watching, bump, salvages: isSet(flags, "salvage") });
  try {
    await print(recovery.report);
    await confirm(flags, { word: "recover", purpose: "make it", otherwise: "nothing was made" });
    await recovery.carryOut();
  } finally {
    await recovery.release();
  }
  await print([asTyped(nextSteps(recovery.replica, to, address))]);
}

function directories({ args, flags }: Job): readonly string[] {
  const from = listFlag(flags, "from");
  if (from.length === 0) {
    throw badArgument("--from is missing: the data directories that are left", "synod recover --help");
  }
  const paths = [...from, ...args].map(realPath);
  const twice = paths.find((path, i) => paths.indexOf(path) !== i);
  if (twice !== undefined) {
    throw badArgument(`--from names ${twice} twice`, "each directory once");
  }
  return paths;
}

/** The canonical path: absolute, with links resolved as far as the path exists. */
function realPath(text: string): string {
  const path = resolve(text);
  try {
    return realpathSync(path);
  } catch {
    const parent = dirname(path);
    return parent === path ? path : join(realPath(parent), basename(path));
  }
}

function nextSteps(replica: number, to: string, address: string): string {
  return `Made ${to}: replica ${replica}, the only voter. Now:
  1. Start it: synod server with data_dir:'${to}', my_paxos:'${address}', and the list of replicas as before (with ${address} in it).
     Keep all its other settings, above all those for TLS.
  2. Set the data directories of all other servers aside, and start those servers with empty ones: they join by themselves.`;
}
