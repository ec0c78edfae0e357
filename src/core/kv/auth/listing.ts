/** Users and roles on their way from and to other systems. */
import { assert } from "../../../base/assert.ts";
import { compareBytes } from "../../../base/bytes.ts";
import type { Auth, AuthTable } from "./auth-table.ts";
import { type Caller, ROOT, type UserListing } from "./model.ts";

/** Orders names by their UTF-8 bytes, as etcd does. Strings compare by UTF-16, which puts emoji before some letters. */
export function compareNames(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a[at] === b[at]) {
    at++;
  }
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}

const byName = (a: { readonly name: string }, b: { readonly name: string }): number => compareNames(a.name, b.name);

/** Sorted by name. */
export function listUsers({ isEnabled, revision, users, roles }: Auth): UserListing {
  const accounts = [...users.values()].map(({ name, passwordHash, noPassword, roles }) => ({ name, passwordHash, noPassword, roles }));
  return { isEnabled, revision, users: accounts.sort(byName), roles: [...roles.values()].sort(byName) };
}

/** The users of a new cluster with a root password: what adding the user and the role, granting it and enabling would leave. */
export function onlyRoot(passwordHash: Uint8Array): UserListing {
  const root = { name: ROOT, passwordHash, noPassword: false, roles: [ROOT] };
  return { isEnabled: true, revision: 4, users: [root], roles: [{ name: ROOT, permissions: [] }] };
}

/** Why `listing` cannot be loaded; undefined if it can. */
export function listingProblem({ isEnabled, revision, users, roles }: UserListing): string | undefined {
  if (!Number.isSafeInteger(revision) || revision < 0) {
    return `the auth revision is ${revision}`;
  }
  if ([users, roles].some((items) => new Set(items.map(({ name }) => name)).size < items.length)) {
    return "a user or a role is listed twice";
  }
  const hasRoot = users.some((user) => user.name === ROOT && user.roles.includes(ROOT));
  return isEnabled && !hasRoot ? "authentication is enabled, but there is no user root with the role root" : undefined;
}

/** Fills a table that never had users. Keeps the listing's bytes. */
export function loadUsers(auth: AuthTable, listing: UserListing): void {
  assert(auth.isUnused, "users are loaded into a store that never had any");
  assert(listingProblem(listing) === undefined, "a listing is checked before it is loaded");
  auth.isEnabled = listing.isEnabled;
  auth.revision = Math.max(1, listing.revision);
  for (const { name, permissions } of listing.roles) {
    auth.setRole({ name, permissions: permissions.toSorted((a, b) => compareBytes(a.key, b.key)) });
  }
  for (const { name, passwordHash, noPassword, roles } of listing.users) {
    const id = auth.nextUser++ as Caller;
    auth.setUser({ id, name, passwordHash, noPassword, passwordRevision: auth.revision, roles: [...new Set(roles)].sort(compareNames) });
  }
}
