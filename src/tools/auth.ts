import { hasServerCode, type ServerCode } from "../client/calls/call-error.ts";
import type { ResponseHeader } from "../client/wire/etcd.ts";
import { FIRST_KEY, prefixSpan, type Span } from "../client/wire/keys.ts";
import { splitUser } from "../connect/options.ts";
import { Authentication, PERMISSION_TYPES, type Permission, Roles, Users } from "../connect/wire.ts";
import { shellWord } from "../terminal/as-typed.ts";
import { badArgument } from "../terminal/errors.ts";
import { type Flags, isSet, oneOf, textFlag } from "../terminal/flags.ts";
import { fieldLines, goMessage, headerLines } from "../terminal/output/go.ts";
import { print, type Result, warn } from "../terminal/output/print.ts";
import { quote, textOf } from "../terminal/output/text.ts";
import { readPassword } from "../terminal/stdin.ts";
import { exportAccess, importAccess } from "./access/command.ts";
import type { Command, Group, StoreCommand, StoreJob } from "./frame/command.ts";
import { SPAN, spanOf } from "./keys/requests.ts";

type Response = { readonly header: ResponseHeader };

const USER = { "<user>": "the name of the user" };
const ROLE = { "<role>": "the name of the role" };
const INTERACTIVE = { "--interactive": "ask for the password twice; with =false, read one line from stdin" };
const ROOT = "root";

/** Turns authentication on and off, and keeps its rules in a file. */
export const auth: Group = {
  name: "auth",
  summary: "turn authentication on or off; export and import users and roles",
  commands: [
    {
      name: "enable",
      needs: "store",
      summary: "require a login; the user root must exist, and gets the role root",
      async run({ caller }) {
        if (await failsWith(caller.writeOnce(Authentication.enable, {}), "root-role-missing")) {
          await failsWith(caller.writeOnce(Roles.add, { name: ROOT }), "role-exists");
          await caller.writeOnce(Users.grantRole, { name: ROOT, role: ROOT });
          await caller.writeOnce(Authentication.enable, {});
        }
        await print(["Authentication Enabled"]);
      },
    },
    {
      name: "disable",
      needs: "store",
      summary: "require no login; the servers' settings then say who is served",
      async run({ caller }) {
        await caller.writeOnce(Authentication.disable, {});
        await print(["Authentication Disabled"]);
      },
    },
    {
      name: "status",
      needs: "store",
      summary: "show whether a login is required",
      formats: ["simple", "json"],
      async run({ caller, show }) {
        const status = await caller.read(Authentication.status, {});
        await show({
          simple: () => [`Authentication Status: ${status.enabled}`, `AuthRevision: ${status.authRevision}`],
          json: () => goMessage(status),
        });
      },
    },
    exportAccess,
    importAccess,
  ],
};

const ADD_FLAGS = {
  "--new-user-password <password>": "the password",
  "--no-password": "the user logs in by certificate only",
  ...INTERACTIVE,
};
const DETAIL_FLAG = { "--detail": "show the permissions of each role" };

/** The commands for users. */
export const user: Group = {
  name: "user",
  summary: "manage users",
  commands: [
    command({ name: "add", summary: "create a user", args: { "<user>": "NAME or NAME:PASSWORD" }, flags: ADD_FLAGS }, addUser),
    command({ name: "delete", summary: "delete a user", args: USER }, async ({ args: [name], caller }) =>
      resultOf(await caller.writeOnce(Users.delete, { name }), [`User ${name} deleted`]),
    ),
    command({ name: "get", summary: "show the roles of a user", args: USER, flags: DETAIL_FLAG }, getUser),
    command({ name: "list", summary: "list all users" }, async ({ caller }) => {
      const response = await caller.read(Users.list, {});
      return resultOf(response, response.users, [listField("Users", response.users)]);
    }),
    command(
      { name: "passwd", summary: "change a password", args: USER, flags: INTERACTIVE },
      async ({ args: [name = ""], flags, caller }) =>
        resultOf(await caller.writeOnce(Users.changePassword, { name, password: await newPassword(name, flags) }), ["Password updated"]),
    ),
    command({ name: "grant-role", summary: "give a user a role", args: { ...USER, ...ROLE } }, async ({ args: [name, role], caller }) =>
      resultOf(await caller.writeOnce(Users.grantRole, { name, role }), [`Role ${role} is granted to user ${name}`]),
    ),
    command({ name: "revoke-role", summary: "take a role away", args: { ...USER, ...ROLE } }, async ({ args: [name, role], caller }) =>
      resultOf(await caller.writeOnce(Users.revokeRole, { name, role }), [`Role ${role} is revoked from user ${name}`]),
    ),
  ],
};

const GRANT_ARGS = { ...ROLE, "<type>": "read, write or readwrite", ...SPAN.args };

/** The commands for roles. */
export const role: Group = {
  name: "role",
  summary: "manage roles and their permissions",
  commands: [
    command({ name: "add", summary: "create a role", args: ROLE }, async ({ args: [name], caller }) =>
      resultOf(await caller.writeOnce(Roles.add, { name }), [`Role ${name} created`]),
    ),
    command({ name: "delete", summary: "delete a role", args: ROLE }, async ({ args: [name], caller }) =>
      resultOf(await caller.writeOnce(Roles.delete, { name }), [`Role ${name} deleted`]),
    ),
    command({ name: "get", summary: "show the permissions of a role", args: ROLE }, async ({ args: [name = ""], caller }) => {
      const response = await caller.read(Roles.get, { name });
      return resultOf(response, roleLines(name, response.perm), response.perm.flatMap(permissionFields));
    }),
    command({ name: "list", summary: "list all roles" }, async ({ caller }) => {
      const response = await caller.read(Roles.list, {});
      return resultOf(response, response.roles, [listField("Roles", response.roles)]);
    }),
    command({ name: "grant-permission", summary: "let a role read or write keys", ...SPAN, args: GRANT_ARGS }, grantPermission),
    command({ name: "revoke-permission", summary: "take a permission away", ...SPAN, args: { ...ROLE, ...SPAN.args } }, revokePermission),
  ],
};

function command(syntax: Omit<StoreCommand, "run" | "needs">, ask: (job: StoreJob) => Promise<Result>): Command {
  return {
    needs: "store",
    ...syntax,
    isPatient: true,
    formats: ["simple", "json", "fields"],
    run: async (job) => job.show(await ask(job)),
  };
}

function resultOf(response: Response, simple: readonly string[], fields: readonly string[] = []): Result {
  return { simple: () => simple, json: () => goMessage(response), fields: () => [...headerLines(response.header), ...fields] };
}

/** Whether the server refuses `call` with this code. Any other failure is thrown. */
function failsWith(call: Promise<unknown>, code: ServerCode): Promise<boolean> {
  return call.then(
    () => false,
    (error: unknown) => hasServerCode(error, code) || Promise.reject(error),
  );
}

async function addUser({ args: [text = ""], flags, caller }: StoreJob): Promise<Result> {
  const noPassword = isSet(flags, "noPassword");
  const separate = noPassword ? "" : textFlag(flags, "newUserPassword") || undefined;
  const [name, given] = separate === undefined ? splitUser(text) : [text, separate];
  if (name === "") {
    throw badArgument("the user name is empty", "NAME, or NAME:PASSWORD");
  }
  const password = given ?? (await newPassword(name, flags));
  return resultOf(await caller.writeOnce(Users.add, { name, password, options: { noPassword } }), [`User ${name} created`]);
}

async function newPassword(name: string, flags: Flags): Promise<string> {
  const password = await readPassword(`Password of ${name}: `, { mayBeEmpty: flags["interactive"] === false });
  if (flags["interactive"] !== false && password !== (await readPassword("The same password again: "))) {
    throw badArgument("the two passwords differ", "the same command again");
  }
  return password;
}

async function getUser({ args: [name], flags, caller }: StoreJob): Promise<Result> {
  const response = await caller.read(Users.get, { name });
  const detail = async (role: string): Promise<string[]> => ["", ...roleLines(role, (await caller.read(Roles.get, { name: role })).perm)];
  const lines = isSet(flags, "detail") ? (await Promise.all(response.roles.map(detail))).flat() : [["Roles:", ...response.roles].join(" ")];
  return resultOf(response, [`User: ${name}`, ...lines], [listField("Roles", response.roles)]);
}

async function grantPermission({ args: [name, type = "", ...args], flags, caller }: StoreJob): Promise<Result> {
  const perm = { permType: PERMISSION_TYPES.indexOf(oneOf(type, "the type", PERMISSION_TYPES)), ...permissionSpan({ args, flags }) };
  const response = await caller.writeOnce(Roles.grantPermission, { name, perm });
  const [key = ""] = args;
  const meant = `${shellWord(key.replace(/\*+$/, ""))} --prefix`;
  if (perm.rangeEnd.length === 0 && /[*/]$/.test(key)) {
    warn(`this grants the one key '${key}'. For all keys below it, grant ${meant}`);
  } else if (isSet(flags, "prefix") && key.endsWith("*")) {
    warn(`the * in '${key}' is part of the prefix, not a wildcard. For all keys below it, grant ${meant}`);
  }
  return resultOf(response, [`Role ${name} updated`]);
}

async function revokePermission({ args: [name, ...args], flags, caller }: StoreJob): Promise<Result> {
  const span = permissionSpan({ args, flags });
  const line = `Permission of ${span.rangeEnd.length === 0 ? "key" : "range"} ${spanText(span, args[0])} is revoked from role ${name}`;
  return resultOf(await caller.writeOnce(Roles.revokePermission, { name, ...span }), [line]);
}

/** No key is empty, so etcdctl takes that for the first key. */
function permissionSpan(words: Pick<StoreJob, "args" | "flags">): Required<Span> {
  const span = spanOf(words);
  return span.key.length === 0 ? { ...span, key: FIRST_KEY } : span;
}

function roleLines(name: string, permissions: readonly Permission[]): string[] {
  const linesOf = (right: string): string[] =>
    permissions
      .filter(({ permType }) => PERMISSION_TYPES[permType]?.includes(right))
      .map(({ key, rangeEnd }) => {
        const isPrefix = key.length > 0 && Buffer.compare(prefixSpan(key).rangeEnd, rangeEnd) === 0;
        return `\t${spanText({ key, rangeEnd })}${isPrefix ? ` (prefix ${textOf(key)})` : ""}`;
      });
  return [`Role ${name}`, "KV Read:", ...linesOf("read"), "KV Write:", ...linesOf("write")];
}

function spanText({ key, rangeEnd }: Required<Span>, from = textOf(key)): string {
  const end = textOf(rangeEnd);
  return end === "" ? from : end === "\0" ? `[${from}, <open ended>` : `[${from}, ${end})`;
}

/** etcdctl prints two spaces before the type. */
function permissionFields({ permType, key, rangeEnd }: Permission): string[] {
  return fieldLines({ PermType: ` ${PERMISSION_TYPES[permType]?.toUpperCase()}`, Key: key, RangeEnd: rangeEnd });
}

function listField(name: string, items: readonly string[]): string {
  return [`"${name}" :`, ...items.map(quote)].join(" ");
}
