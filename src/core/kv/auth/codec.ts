/** The bytes of changes, as commands have them, and of users, roles and tokens, as snapshots and the state hash have them. */
import { unreachable } from "../../../base/assert.ts";
import { type ByteReader, type ByteWriter, EMPTY_BYTES } from "../../../base/bytes.ts";
import { pick } from "../operations/operation-codec.ts";
import type { AuthChange, Caller, Permission, Role, Token, User } from "./model.ts";

/** Position is the number in the codec: only add at the end. */
const CHANGES: readonly AuthChange["kind"][] = [
  "enable",
  "disable",
  "addUser",
  "deleteUser",
  "changePassword",
  "grantRole",
  "revokeRole",
  "addRole",
  "deleteRole",
  "grantPermission",
  "revokePermission",
  "login",
  "endTokens",
  "renewTokens",
];

/** In the order of etcd's numbers. */
export const PERMISSION_TYPES: readonly Permission["type"][] = ["read", "write", "readwrite"];

function writeList<T>(writer: ByteWriter, items: readonly T[], write: (item: T) => void): void {
  writer.varint(items.length);
  items.forEach(write);
}

function readList<T>(reader: ByteReader, read: () => T): T[] {
  const items: T[] = [];
  for (let left = reader.varint(); left > 0; left--) {
    items.push(read());
  }
  return items;
}

/** The state keeps these bytes, so they must not be a view into a batch or a chunk. */
function readCopy(reader: ByteReader): Uint8Array {
  const bytes = reader.bytes();
  return bytes.length === 0 ? EMPTY_BYTES : new Uint8Array(bytes); // even an empty array takes 200 bytes
}

function writePermission(writer: ByteWriter, { type, key, rangeEnd }: Permission): void {
  writer.u8(PERMISSION_TYPES.indexOf(type)).bytes(key).bytes(rangeEnd);
}

function readPermission(reader: ByteReader): Permission {
  return { type: pick(PERMISSION_TYPES, reader.u8(), "permission of type"), key: readCopy(reader), rangeEnd: readCopy(reader) };
}

export function writeChange(writer: ByteWriter, change: AuthChange): unknown {
  writer.u8(CHANGES.indexOf(change.kind));
  switch (change.kind) {
    case "enable":
    case "disable":
      return;
    case "addUser":
      return writer.text(change.name).bytes(change.passwordHash).boolean(change.noPassword);
    case "deleteUser":
      return writer.text(change.name);
    case "changePassword":
      return writer.text(change.name).bytes(change.passwordHash);
    case "grantRole":
    case "revokeRole":
      return writer.text(change.name).text(change.role);
    case "addRole":
    case "deleteRole":
      return writer.text(change.role);
    case "grantPermission":
      return writePermission(writer.text(change.role), change.permission);
    case "revokePermission":
      return writer.text(change.role).bytes(change.key).bytes(change.rangeEnd);
    case "login":
      return writer.u32(change.user).varint(change.passwordRevision).text(change.digest);
    case "endTokens":
    case "renewTokens":
      return writeList(writer, change.digests, (digest) => writer.text(digest));
    default:
      return unreachable(change);
  }
}

export function readChange(reader: ByteReader): AuthChange {
  const kind = pick(CHANGES, reader.u8(), "change of users of kind");
  switch (kind) {
    case "enable":
    case "disable":
      return { kind };
    case "addUser":
      return { kind, name: reader.text(), passwordHash: readCopy(reader), noPassword: reader.boolean() };
    case "deleteUser":
      return { kind, name: reader.text() };
    case "changePassword":
      return { kind, name: reader.text(), passwordHash: readCopy(reader) };
    case "grantRole":
    case "revokeRole":
      return { kind, name: reader.text(), role: reader.text() };
    case "addRole":
    case "deleteRole":
      return { kind, role: reader.text() };
    case "grantPermission":
      return { kind, role: reader.text(), permission: readPermission(reader) };
    case "revokePermission":
      return { kind, role: reader.text(), key: readCopy(reader), rangeEnd: readCopy(reader) };
    case "login":
      return { kind, user: reader.u32() as Caller, passwordRevision: reader.varint(), digest: reader.text() };
    case "endTokens":
    case "renewTokens":
      return { kind, digests: readList(reader, () => reader.text()) };
  }
}

/** One item of the state. */
export type AuthItem =
  | { readonly kind: "role"; readonly role: Role }
  | { readonly kind: "user"; readonly user: User }
  | { readonly kind: "token"; readonly token: Token };

const ITEMS: readonly AuthItem["kind"][] = ["role", "user", "token"];

export function writeItem(writer: ByteWriter, item: AuthItem): void {
  writer.u8(ITEMS.indexOf(item.kind));
  if (item.kind === "role") {
    writeList(writer.text(item.role.name), item.role.permissions, (permission) => writePermission(writer, permission));
  } else if (item.kind === "user") {
    const { id, name, passwordHash, noPassword, passwordRevision, roles } = item.user;
    writer.u32(id).text(name).bytes(passwordHash).boolean(noPassword).varint(passwordRevision);
    writeList(writer, roles, (role) => writer.text(role));
  } else {
    writer.text(item.token.digest).u32(item.token.user).varint(item.token.slot);
  }
}

export function readItem(reader: ByteReader): AuthItem {
  const kind = pick(ITEMS, reader.u8(), "item of users of kind");
  switch (kind) {
    case "role":
      return { kind, role: { name: reader.text(), permissions: readList(reader, () => readPermission(reader)) } };
    case "user": {
      const head = { id: reader.u32() as Caller, name: reader.text(), passwordHash: readCopy(reader), noPassword: reader.boolean() };
      return { kind, user: { ...head, passwordRevision: reader.varint(), roles: readList(reader, () => reader.text()) } };
    }
    case "token":
      return { kind, token: { digest: reader.text(), user: reader.u32() as Caller, slot: reader.varint() } };
  }
}
