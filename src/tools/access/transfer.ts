/** `auth export` and `auth import`. An import must never change anything before the whole file was checked against the store. */
import { counted } from "../../base/quantities.ts";
import { hasServerCode } from "../../client/calls/call-error.ts";
import type { Caller } from "../../client/calls/caller.ts";
import { commonName } from "../../client/calls/denial.ts";
import { listQuotas, noQuotas, removeQuota, setQuota } from "../../connect/quotas.ts";
import { Roles, Users } from "../../connect/wire.ts";
import { PREFIX_QUOTAS_MAX } from "../../core/kv/limits.ts";
import { badInput, EXIT, refusal } from "../../terminal/errors.ts";
import { isSet } from "../../terminal/flags.ts";
import { changeLine, showDryRun } from "../../terminal/output/change.ts";
import { note, print, printEach } from "../../terminal/output/print.ts";
import { bytesOf, printable, textOf } from "../../terminal/output/text.ts";
import type { StoreJob } from "../frame/command.ts";
import { documentText } from "../keys/document.ts";
import { readWanted } from "../keys/transfer.ts";
import { type Access, accessLines, type Rights, ROOT, rightsByRange, settingsOf } from "./access.ts";
import { parseAccess } from "./file.ts";
import { deposed, onlyIn, stagesBetween, withoutSpares } from "./plan.ts";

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
  const after = withoutSpares(merged(before, wanted, prunes));
  const [old, settings] = [settingsOf(before), settingsOf(after)];
  if (prunes && settingsOf(wanted).size === 0 && old.size > 0) {
    throw badInput("the input has no entries, so --prune would delete all users, roles and quotas", "synod auth export");
  }
  checkRoot(caller, before, after);
  if (after.quotas.size > 0 && !before.knowsQuotas) {
    throw noQuotas();
  }
  if (after.quotas.size > PREFIX_QUOTAS_MAX) {
    throw badInput(`the store would have ${after.quotas.size} quotas; the limit is ${PREFIX_QUOTAS_MAX}`, "quotas on shorter prefixes");
  }
  if (prunes && !wanted.knowsQuotas && before.quotas.size > 0) {
    note(`Not pruned: ${counted(before.quotas.size, "quota")}, because the file has no line 'quotas:'.`);
  }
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
  return EXIT.ok;
}

/** A file from etcd cannot list quotas, so it prunes none. */
function merged(before: Access, wanted: Access, prunes: boolean): Access {
  return {
    users: prunes ? wanted.users : new Map([...before.users, ...wanted.users]),
    roles: prunes ? wanted.roles : new Map([...before.roles, ...wanted.roles]),
    quotas: prunes && wanted.knowsQuotas ? wanted.quotas : new Map([...before.quotas, ...wanted.quotas]),
    knowsQuotas: before.knowsQuotas,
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
  const list = await listQuotas(caller);
  const quotas = new Map(list?.quotas.map(({ prefix, limitBytes }) => [textOf(prefix), limitBytes]));
  return { users, roles, quotas, knowsQuotas: list !== undefined };
}

/** Quotas are set first, so a cluster that is not yet upgraded refuses before anything has changed. */
async function carryOut(caller: Caller, before: Access, after: Access): Promise<void> {
  const limits = [...after.quotas].filter(([prefix, bytes]) => before.quotas.get(prefix) !== bytes);
  const unwanted = onlyIn(before.quotas, after.quotas);
  const inTheWay = unwanted.splice(0, after.quotas.size + unwanted.length - PREFIX_QUOTAS_MAX);
  await forEach(inTheWay, (prefix) => removeQuota(caller, bytesOf(prefix)));
  await forEach(limits, ([prefix, bytes]) => setQuota(caller, bytesOf(prefix), bytes));
  const newUsers = onlyIn(after.users, before.users).length;
  if (newUsers > 0) {
    note(`Adding ${counted(newUsers, "user")}. A new user logs in with a certificate, or after: synod user passwd NAME`);
  }
  try {
    // The role root can be granted before it exists, but `user get --detail` would fail on it.
    if (deposed(after, before).length > 0) {
      await caller.writeOnce(Roles.add, { name: ROOT }).catch((error) => hasServerCode(error, "role-exists") || Promise.reject(error));
    }
    for (const steps of stagesBetween(before, after)) {
      await forEach(steps, ([method, request]) => caller.writeOnce(method, request));
    }
    await forEach(unwanted, (prefix) => removeQuota(caller, bytesOf(prefix)));
  } catch (error) {
    note("The import may be half done. A second run completes it.");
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
