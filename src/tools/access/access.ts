/** Users, roles and quotas as a value, and their spelling in YAML. */
import { counted } from "../../base/quantities.ts";
import { formOf } from "../../client/calls/denial.ts";
import { PERMISSION_TYPES, type Permission } from "../../connect/wire.ts";
import { textOf } from "../../terminal/output/text.ts";
import { escapeJson } from "../keys/json-string.ts";

/** A role's rights by their `rangeText`. */
export type Rights = ReadonlyMap<string, Permission>;

export type Access = {
  /** The roles of each user. */
  readonly users: ReadonlyMap<string, readonly string[]>;
  /** Without the role root, whose rights are fixed. */
  readonly roles: ReadonlyMap<string, Rights>;
  /** Bytes by prefix. */
  readonly quotas: ReadonlyMap<string, number>;
  /** False for a store that knows no quotas, and for a file without their section. */
  readonly knowsQuotas: boolean;
};

export const ROOT = "root";
/** Text that every version of YAML reads as itself. */
const PLAIN = /^(?!(y|n|yes|no|on|off|true|false|null)$)[a-z_/][\w./@-]*$/i;
/** YAML needs a `?` before a longer key. */
const KEY_LENGTH_MAX = 1000;
const UNITS = { TiB: 2 ** 40, TB: 1e12, GiB: 2 ** 30, GB: 1e9, MiB: 2 ** 20, MB: 1e6, KiB: 2 ** 10, KB: 1e3 };

/** The lines of the file. The user root comes last and --prune requires it, so an export that was cut off deletes nothing. */
export function accessLines({ users, roles, quotas, knowsQuotas }: Access): readonly string[] {
  const rightLines = (rights: Rights): string[] =>
    sorted(rights).map(([range, { permType }]) => `    - { allow: ${PERMISSION_TYPES[permType]}, ${range} }`);
  const rootLast = sorted(users).sort(([a], [b]) => Number(a === ROOT) - Number(b === ROOT));
  return [
    ...(knowsQuotas ? ["quotas:"] : []),
    ...sorted(quotas).map(([prefix, bytes]) => `${keyText(prefix)} ${sizeText(bytes)}`),
    "roles:",
    ...sorted(roles).flatMap(([name, rights]) => [keyText(name) + (rights.size > 0 ? "" : " []"), ...rightLines(rights)]),
    "users:",
    ...rootLast.map(([name, held]) => `${keyText(name)} ${listText(held)}`),
  ];
}

/** One line for each thing that can change, as a name and a value. */
export function settingsOf({ users, roles, quotas }: Access): ReadonlyMap<string, string> {
  const settings = new Map(sorted(quotas).map(([prefix, bytes]) => [`quota ${scalar(prefix)}`, sizeText(bytes)]));
  for (const [name, rights] of sorted(roles)) {
    settings.set(`role ${scalar(name)}`, counted(rights.size, "right"));
    for (const [range, { permType }] of sorted(rights)) {
      settings.set(`role ${scalar(name)} { ${range} }`, `${PERMISSION_TYPES[permType]}`);
    }
  }
  for (const [name, held] of sorted(users)) {
    settings.set(`user ${scalar(name)}`, listText(held));
  }
  return settings;
}

/** Such as `prefix: t/a/`. It differs for different ranges. */
export function rangeText(range: Permission): string {
  const [key, end] = [range.key, range.rangeEnd].map((bytes) => scalar(textOf(bytes)));
  const from = textOf(range.key) === "\0" ? 'prefix: ""' : `from_key: ${key}`;
  return { key: `key: ${key}`, prefix: `prefix: ${key}`, from, range: `from: ${key}, to: ${end}` }[formOf(range)];
}

/** The rights of a role as a server lists them. etcd may have a range several times, and then allows what any of them does. */
export function rightsByRange(listed: readonly Permission[]): Rights {
  const rights = new Map<string, Permission>();
  for (const right of listed) {
    const first = rights.getOrInsert(rangeText(right), right);
    if (first.permType !== right.permType) {
      rights.set(rangeText(right), { ...right, permType: PERMISSION_TYPES.indexOf("readwrite") });
    }
  }
  return rights;
}

function sorted<T>(map: ReadonlyMap<string, T>): Array<[string, T]> {
  return [...map].sort(([a], [b]) => (a < b ? -1 : 1));
}

function scalar(text: string): string {
  return PLAIN.test(text) ? text : escapeJson(JSON.stringify(text));
}

function keyText(name: string): string {
  const text = scalar(name);
  return text.length > KEY_LENGTH_MAX ? `  ? ${text}\n  :` : `  ${text}:`;
}

function listText(names: readonly string[]): string {
  return `[${names.toSorted().map(scalar).join(", ")}]`;
}

/** In the largest unit that needs no rounding. */
function sizeText(bytes: number): string {
  const [unit, scale] = Object.entries(UNITS).find(([, size]) => bytes >= size && bytes % size === 0) ?? ["B", 1];
  return `${bytes / scale}${unit}`;
}
