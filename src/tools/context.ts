/** `context`: named clusters. It must never save a password. */
import { resolve } from "node:path";
import { openCertificates } from "../connect/certificates.ts";
import { CONTEXT_SETTINGS, type Context, type Contexts, changeContexts, contextNamed, readContexts } from "../connect/contexts.ts";
import { CONNECTION_FLAGS, flagLookup, parseEndpoints, switchOf } from "../connect/options.ts";
import { badArgument, EXIT } from "../terminal/errors.ts";
import type { Flags } from "../terminal/flags.ts";
import { print } from "../terminal/output/print.ts";
import { renderTextTable } from "../terminal/output/table.ts";
import { interruption } from "../terminal/signals.ts";
import type { Command, Group } from "./frame/command.ts";

const FILES = ["cacert", "cert", "key"];

const add: Command = {
  name: "add",
  summary: "save a cluster under a name, or replace it",
  args: { "<name>": "such as prod" },
  flags: {
    "--endpoints <addresses...>": "host:port of the servers, separated by commas (required)",
    ...Object.fromEntries(Object.entries(CONNECTION_FLAGS).filter(([term]) => /<file>|tls/.test(term))),
    "--user <name>": "log in as this user",
  },
  run({ args: [name = ""], flags }) {
    const added = contextOf(flags);
    return save(({ current, contexts }) => ({ current, contexts: new Map(contexts).set(name, added) }), `Context ${name} saved.`);
  },
};

const use: Command = {
  name: "use",
  summary: "choose the context for commands that name no servers",
  args: { "[context]": "its name (default: use no context)" },
  run({ args: [name] }) {
    const saved = readContexts(process.env);
    const line = name === undefined ? "Using no context." : `Using ${name}: ${contextNamed(saved, name)["endpoints"]}`;
    return save(({ contexts }) => ({ contexts, current: name }), line);
  },
};

const list: Command = {
  name: "list",
  summary: "list the contexts; a star marks the current one",
  async run() {
    const { current, contexts } = readContexts(process.env);
    const rows = Array.from(contexts, ([name, { endpoints = "", user = "" }]) => [
      `${name === current ? "*" : " "} ${name}`,
      endpoints,
      user,
    ]);
    await print([(await renderTextTable(["  NAME", "ENDPOINTS", "USER"], rows)).trimEnd()]);
  },
};

const remove: Command = {
  name: "remove",
  summary: "forget a context",
  args: { "<context>": "its name" },
  run({ args: [name = ""] }) {
    const without = (saved: Contexts): Contexts => {
      const removed = contextNamed(saved, name);
      const contexts = new Map([...saved.contexts].filter(([, context]) => context !== removed));
      return { current: saved.current === name ? undefined : saved.current, contexts };
    };
    return save(without, `Context ${name} removed.`);
  },
};

/** The commands for contexts. */
export const context: Group = {
  name: "context",
  summary: "save connection flags under a name, to use with -c NAME",
  commands: [add, use, list, remove],
  notes: `
Contexts are kept in ~/.config/synod/contexts.json, or below XDG_CONFIG_HOME. They never hold a password.

Example:
  synod context add prod --endpoints https://db1:2379,https://db2:2379 --cacert ca.pem
  synod -c prod get city`,
};

/** Checks the settings now, and makes paths absolute so that they work from any directory. */
function contextOf(flags: Flags): Context {
  const lookup = flagLookup(flags);
  parseEndpoints(lookup("endpoints") ?? { text: "", where: "--endpoints" });
  openCertificates(lookup);
  switchOf(lookup("insecure-skip-tls-verify"));
  if (lookup("user")?.text.includes(":")) {
    throw badArgument("a context does not store a password", "--user NAME\ncommands then ask for the password, or read ETCDCTL_PASSWORD");
  }
  const settings = CONTEXT_SETTINGS.map((name) => [name, lookup(name)?.text] as const);
  return Object.fromEntries(settings.map(([name, text]) => [name, text && FILES.includes(name) ? resolve(text) : text]));
}

async function save(change: (saved: Contexts) => Contexts, line: string): Promise<number> {
  await changeContexts(process.env, change, interruption());
  await print([line]);
  return EXIT.ok;
}
