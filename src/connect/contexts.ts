/** The file of named clusters: `~/.config/synod/contexts.json`. It must never hold a password. */

import { dirname, join } from "node:path";
import { decodeFile } from "../base/encoding.ts";
import { shellWord } from "../terminal/as-typed.ts";
import { badArgument, CliError, fileFailure, readingHint, reasonOf, refusal } from "../terminal/errors.ts";
import { type Environment, variable } from "../terminal/flags.ts";
import { readInput } from "../terminal/input/file.ts";
import { homeDirectory } from "../terminal/input/path.ts";
import { writeWholeSync } from "../terminal/output/whole-file.ts";

const { existsSync, mkdirSync, rmdirSync } = process.getBuiltinModule("node:fs");

/** Others hold the lock only while they write the file. */
const LOCK_WAIT_MS = 10_000;
const LOCK_POLL_MS = 20;

/** The flags whose values a context keeps. */
export const CONTEXT_SETTINGS = ["endpoints", "cacert", "cert", "key", "insecure-skip-tls-verify", "user"];

/** The values of `CONTEXT_SETTINGS` for one cluster. */
export type Context = Readonly<Record<string, string | undefined>>;
/** The content of the file. `current` names the context for commands that name no servers. */
export type Contexts = { readonly current?: string | undefined; readonly contexts: ReadonlyMap<string, Context> };

/** Without a file there are no contexts. Throws a `CliError` if the file is damaged. */
export function readContexts(environment: Environment): Contexts {
  const path = pathOf(environment);
  if (!existsSync(path)) {
    return { contexts: new Map() };
  }
  try {
    const file = JSON.parse(decodeFile(readInput(path, "settings"))) as { current?: string; contexts: Record<string, Context> };
    if (Object.values(file.contexts).some((context) => typeof context["endpoints"] !== "string")) {
      throw new Error("a context has no endpoints");
    }
    return { current: file.current, contexts: new Map(Object.entries(file.contexts)) };
  } catch (error) {
    throw fileFailure(`${path} cannot be read`, error, readingHint(error, "correct the file, or delete it"));
  }
}

/** Reads and replaces the file under a lock, so that no other command's change is lost. */
export async function changeContexts(environment: Environment, change: (saved: Contexts) => Contexts, signal: AbortSignal): Promise<void> {
  const path = pathOf(environment);
  try {
    mkdirSync(dirname(path), { recursive: true });
    await takeLock(`${path}.lock`, signal);
    try {
      const { current, contexts } = change(readContexts(environment));
      writeWholeSync(path, `${JSON.stringify({ current, contexts: Object.fromEntries(contexts) }, null, 2)}\n`);
    } finally {
      rmdirSync(`${path}.lock`);
    }
  } catch (error) {
    const hint = "XDG_CONFIG_HOME with a directory that has room, and that you may write to";
    throw error instanceof CliError ? error : fileFailure(`${path} cannot be written`, error, hint);
  }
}

/** The lock is a directory, which every system lets only one process make. */
async function takeLock(lock: string, signal: AbortSignal): Promise<void> {
  for (let waitedMs = 0; waitedMs < LOCK_WAIT_MS; waitedMs += LOCK_POLL_MS) {
    signal.throwIfAborted();
    try {
      return mkdirSync(lock);
    } catch (error) {
      if (reasonOf(error) !== "EEXIST") {
        throw error;
      }
    }
    await process.getBuiltinModule("node:timers/promises").setTimeout(LOCK_POLL_MS);
  }
  throw refusal("another command is changing the contexts, or was killed while it did", `rmdir ${shellWord(lock)}\nif none runs`);
}

/** Throws a `CliError` if there is no such context. */
export function contextNamed({ contexts }: Contexts, name: string): Context {
  const context = contexts.get(name);
  if (context === undefined) {
    throw badArgument(`there is no context '${name}'`, "synod context list");
  }
  return context;
}

function pathOf(environment: Environment): string {
  const folder = variable(environment, "XDG_CONFIG_HOME") ?? join(homeDirectory(), ".config");
  return join(folder, "synod", "contexts.json");
}
