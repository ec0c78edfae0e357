/** `auth export` and `auth import`. An import must never change anything before the whole file was checked against the store. */
import { counted } from "../../base/quantities.ts";
import { hasServerCode } from "../../client/calls/call-error.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { commonName } from "../../client/calls/denial.ts";
import { Roles, Users } from "../../connect/wire.ts";
import { badInput, EXIT, refusal } from "../../terminal/errors.ts";
import { isSet } from "../../terminal/flags.ts";
import { changeLine, showDryRun } from "../../terminal/output/change.ts";
import { note, print, printEach } from "../../terminal/output/print.ts";
import { printable } from "../../terminal/output/text.ts";
import type { StoreJob } from "../frame/command.ts";
import { documentText } from "../keys/document.ts";
import { readWanted } from "../keys/transfer.ts";
import { type Access, accessLines, type Rights, ROOT, rightsByRange, settingsOf } from "./access.ts";
import { parseAccess } from "./file.ts";
import { deposed, onlyIn, stagesBetween } from "./plan.ts";

/** Few, because the server hashes a password for each new user, and other clients' logins wait for that. */
const CALLS_AT_ONCE = 8;

export async function runExport({ caller }: StoreJob): Promise<void> {
  await print(accessLines(await readAccess(caller)));
}

export async function runImport({ args: [file = "-"], flags, caller }: StoreJob): Promise<number> {
  const prunes = isSet(flags, "prune");
  const text = await readWanted(file, flags, documentText);
  const before = await readAccess(caller);
  const wanted = parseAccess(text, prunes ? [] : before.roles.keys());
  const after = prunes ? wanted : merged(before, wanted);
  const [old, settings] = [settingsOf(before), settingsOf(after)];
  if (settings.size === 0 && old.size > 0) {
    throw badInput("the input has no entries, so --prune would delete all users, roles and quotas", "synod auth export");
  }
  checkRoot(caller, before, after);
  const changes = [...settings.keys(), ...onlyIn(old, settings)]
    .map((key) => ({ key, before: old.get(key), after: settings.get(key) }))
    .filter((change) => change.before !== change.after);
  if (isSet(flags, "dryRun")) {
    await showDryRun(changes, "setting");
    return isSet(flags, "exitCode") && changes.length > 0 ? EXIT.differs : EXIT.ok;
  }
  await carryOut(caller, before, after);
  await printEach(changes, changeLine);
  const writes = changes.filter((change) => change.after !== undefined).length;
  note(`${counted(writes, "setting")} written, ${changes.length - writes} deleted, ${settings.size - writes} unchanged.`);
  if (onlyIn(after.users, before.users).length > 0) {
    note("A new user can log in with a certificate, or after: synod user passwd NAME");
  }
  return EXIT.ok;
}

function merged(before: Access, wanted: Access): Access {
  return {
    users: new Map([...before.users, ...wanted.users]),
    roles: new Map([...before.roles, ...wanted.roles]),
    quotas: new Map([...before.quotas, ...wanted.quotas]),
  };
}

function checkRoot({ login, proofs }: Caller, before: Access, after: Access): void {
  if (after.users.has(ROOT) && !before.users.has(ROOT)) {
    throw refusal("the store has no user root, and an import could give it no password", "synod user add root");
  }
  const losers = deposed(before, after);
  if (losers.includes(ROOT) || (before.users.has(ROOT) && !after.users.has(ROOT))) {
    throw badInput("the file would lock root out; it may have been cut off", "root: [root]\namong its users");
  }
  // A token does not tell whose it is.
  const own = login?.hasPassword === false ? losers[0] : (proofs.user ?? commonName(proofs.security));
  if (own !== undefined && losers.includes(own)) {
    throw refusal(`the file takes the role root from '${printable(own)}', so that user cannot import it`, "the same with --user root");
  }
}

async function readAccess(caller: Caller): Promise<Access> {
  const users = new Map<string, readonly string[]>();
  const roles = new Map<string, Rights>();
  await forEach((await caller.read(Users.list, {})).users, async (name) => {
    users.set(name, (await caller.read(Users.get, { name })).roles);
  });
  await forEach((await caller.read(Roles.list, {})).roles, async (name) => {
    roles.set(name, rightsByRange((await caller.read(Roles.get, { name })).perm));
  });
  roles.delete(ROOT);
  return { users, roles, quotas: new Map() };
}

async function carryOut(caller: Caller, before: Access, after: Access): Promise<void> {
  try {
    // The role root can be granted before it exists, but `user get --detail` would fail on it.
    if (deposed(after, before).length > 0) {
      await caller.writeOnce(Roles.add, { name: ROOT }).catch((error) => hasServerCode(error, "role-exists") || Promise.reject(error));
    }
    for (const steps of stagesBetween(before, after)) {
      await forEach(steps, ([method, request]) => caller.writeOnce(method, request));
    }
  } catch (error) {
    note("The import may be half done. --dry-run shows what is left, and a second run completes it.");
    throw error;
  }
}

/** The first failure closes the shared iterator, so no further call begins. */
async function forEach<T>(items: readonly T[], call: (item: T) => Promise<unknown>): Promise<void> {
  const calls = items.values().map((item) => call(item));
  const work = async (): Promise<void> => {
    for (const running of calls) {
      await running;
    }
  };
  await Promise.all(Array.from({ length: CALLS_AT_ONCE }, work));
}
