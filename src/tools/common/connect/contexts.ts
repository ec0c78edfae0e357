/** The file of named clusters: `~/.config/synod/contexts.json`. It must never hold a password. */

import { dirname, join } from "node:path";
import { badArgument, fileFailure } from "../../../terminal/errors.js";
import { type Environment, variable } from "../../../terminal/flags.js";
import { decodeText } from "../../../terminal/input/decode.js";
import { homeDirectory } from "../../../terminal/input/path.js";
import { writeWholeSync } from "../../../terminal/output/whole-file.js";

const { existsSync, mkdirSync, readFileSync } = process.getBuiltinModule("node:fs");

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
    const file = JSON.parse(decodeText(readFileSync(path), "the file")) as { current?: string; contexts: Record<string, Context> };
    if (Object.values(file.contexts).some((context) => typeof context["endpoints"] !== "string")) {
      throw new Error("a context has no endpoints");
    }
    return { current: file.current, contexts: new Map(Object.entries(file.contexts)) };
  } catch (error) {
    throw fileFailure(`${path} cannot be read`, error, "correct the file, or delete it");
  }
}

/** Replaces the file in one step, so that other commands never read half of it. */
export function writeContexts(environment: Environment, { current, contexts }: Contexts): void {
  const path = pathOf(environment);
  const draft = `${path}.${crypto.randomUUID()}`;
  try {
    mkdirSync(dirname(path), { recursive: true });
    writeWholeSync(path, `${JSON.stringify({ current, contexts: Object.fromEntries(contexts) }, null, 2)}\n`, { draft });
  } catch (error) {
    const hint = "XDG_CONFIG_HOME with a directory that you may write to";
    throw fileFailure(`${path} cannot be written`, error, hint);
  }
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
