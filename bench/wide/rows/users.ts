/** Logins, calls by a user with 100 rights, and changes of users and roles. */
import assert from "node:assert/strict";
import { Permission_Type } from "../../../src/api/gen/etcd/auth_pb.ts";
import { Auth } from "../../../src/api/gen/etcd/rpc_pb.ts";
import { pemPath } from "../../../test/support/measured.ts";
import { eachOf } from "../../../test/support/wait.ts";
import type { System } from "../../common/systems.ts";
import { checkBytes, type Pair, putAll, under } from "../pairs.ts";
import { BOTH, type Case, casesOf, MANY, type Operation, type Place, type Scene, times } from "../row.ts";
import { gets } from "./ranges.ts";
import { puts } from "./writes.ts";

const { method } = Auth;
const USER = { name: "app", password: "the app's secret" };

/** The user may read and write under each of `prefixes`, and each has one of `pairs`. */
type Rights = { readonly prefixes: readonly string[]; readonly pairs: readonly Pair[] };

const rightTo = (prefix: string) => ({ name: USER.name, perm: { permType: Permission_Type.READWRITE, ...under(prefix) } });

/** Passwords have the default cost of both stores, bcrypt's 10. */
async function fill(place: Place): Promise<Rights> {
  const { grpc, input, servers } = place;
  const prefixes = input.keys("/teams/", input.sized(100)).map((key) => `${key}/`);
  const pairs = await putAll(
    place,
    prefixes.map((prefix) => Buffer.from(`${prefix}key`)),
  );
  await servers.addUser(USER.name, USER.password);
  await eachOf(prefixes, 64, async (prefix) => void (await grpc.call(method.roleGrantPermission, rightTo(prefix))));
  await servers.enableUsers();
  return { prefixes, pairs };
}

function withJwt(system: System): System {
  const flag = `--auth-token=jwt,priv-key=${pemPath("server-key")},sign-method=ES256,ttl=1h`;
  return { ...system, options: { ...system.options, byEtcdFlags: true, etcdFlags: [flag] } };
}

/** Does `work` as the user, and not as root. */
function asUser(work: (place: Place, rights: Rights) => Operation) {
  return async (place: Place, rights: Rights): Promise<Operation> => {
    place.api.token = (await place.grpc.call(method.authenticate, USER)).token;
    return work(place, rights);
  };
}

const userGets = asUser((place, { pairs }) => gets(place, pairs));
const userPuts = asUser((place, { prefixes }) =>
  puts(
    place,
    times(256, (at) => Buffer.from(`${place.input.pick(prefixes)}${at}`)),
    100,
  ),
);

async function logIn({ api }: Place, user: typeof USER): Promise<void> {
  api.token = "";
  assert.notEqual((await api.call(method.authenticate, user)).token, "", "the token");
}

/** A login with a password that the server has not checked before. */
function firstLogin(place: Place) {
  const { grpc, input, prefix } = place;
  let user = USER;
  return {
    before: () => {
      user = { name: `${prefix}${input.text(12)}`, password: input.text(16).toString() };
      return grpc.call(method.userAdd, user);
    },
    run: () => logIn(place, user),
  };
}

function roleGet({ api }: Place, { prefixes }: Rights): Operation {
  return api.read(method.roleGet, { role: USER.name }, ({ perm }) => {
    checkBytes(Buffer.concat(perm.map(({ key }) => key)), Buffer.from(prefixes.join("")), "the list of rights");
  });
}

function changeRights({ api, prefix }: Place): Operation {
  const grant = api.prepare(method.roleGrantPermission, rightTo(prefix));
  const revoke = api.prepare(method.roleRevokePermission, { role: USER.name, ...under(prefix) });
  return () => grant().then(revoke); // the revoke fails unless the grant took effect
}

function addAndDeleteUser(hasPassword: boolean) {
  return ({ api, input }: Place): Operation =>
    async (turn) => {
      const name = `user-${turn}`;
      await api.call(method.userAdd, hasPassword ? { name, password: input.text(16).toString() } : { name, options: { noPassword: true } });
      await api.call(method.userDelete, { name });
    };
}

/** Each of these calls fails unless the one before it took effect. */
function roleLife({ api }: Place): Operation {
  return async (turn) => {
    const role = `role-${turn}`;
    await api.call(method.roleAdd, { name: role });
    await api.call(method.userGrantRole, { user: USER.name, role });
    await api.call(method.userRevokeRole, { name: USER.name, role });
    await api.call(method.roleDelete, { role });
  };
}

function lists({ api }: Place): Operation {
  const reads = [
    api.read(method.authStatus, {}, ({ enabled }) => assert.ok(enabled, "users are on")),
    api.read(method.userList, {}, ({ users }) => assert.deepEqual(users, [USER.name, "root"])),
    api.read(method.roleList, {}, ({ roles }) => assert.deepEqual(roles, [USER.name, "root"])),
    api.read(method.userGet, { name: USER.name }, ({ roles }) => assert.deepEqual(roles, [USER.name])),
  ];
  return () => Promise.all(reads.map((read) => read()));
}

const WITH_JWT: Scene<Rights> = { fill, setUp: withJwt };

export const USERS: readonly Case[] = [
  ...casesOf({ fill }, [
    { name: "users/get", via: BOTH, width: MANY, work: userGets },
    { name: "users/put", width: MANY, work: userPuts },
    { name: "users/role-get", via: BOTH, width: 4, work: roleGet },
    { name: "users/lists", width: 4, isFixed: true, work: lists },
    { name: "users/change-rights", work: changeRights },
    { name: "users/role-add-grant-delete", work: roleLife },
    { name: "users/user-add", isFixed: true, work: addAndDeleteUser(true) },
    { name: "users/user-add-no-password", work: addAndDeleteUser(false) },
    { name: "users/login-again", via: BOTH, isFixed: true, work: (place) => () => logIn(place, USER) },
    { name: "users/login-first", isFixed: true, work: firstLogin },
  ]),
  ...casesOf(WITH_JWT, [
    { name: "users/jwt-get", width: MANY, work: userGets },
    { name: "users/jwt-put", width: MANY, work: userPuts },
    { name: "users/jwt-login-again", isFixed: true, work: (place) => () => logIn(place, USER) },
  ]),
];
