/** Collects the values of etcd's flags from the command line, the ETCD_* variables and etcd's file. It must never translate one. */

import { hidePasswords } from "../../../../base/passwords.ts";
import { nearest } from "../../../../base/suggest.ts";
import { CliError } from "../../../../terminal/errors.ts";
import { camelCase, type Environment, type Flags, parseSwitch } from "../../../../terminal/flags.ts";
import type { Origin } from "../../raw-settings.ts";
import { settingNamed } from "../../settings.ts";
import { correctionTo, resembled } from "../misspelling.ts";
import { ETCD_FLAGS, type EtcdFlag, type Rule, spellingsOf } from "./flags.ts";

/** A value with the place that it came from. */
export type Value = { readonly text: string; readonly origin: Origin };

/** The values that one source gives, by the name of their flag. */
export type Given = ReadonlyMap<string, Value & EtcdFlag>;

/** A key of etcd's file, as `section.key` within a section. The items of a list are joined by commas, as in a flag. */
export type FileEntry = { readonly key: string; readonly text: string; readonly line: number; readonly isPlain: boolean };

/** The flags that Synod reads and that are Go's durations, which the file has as numbers of nanoseconds. */
const DURATION_FLAG = /(notify-interval|grpc-keepalive-(interval|timeout)|warning-(apply|unary-request)-duration)$/;

/** The other flags that Synod reads and that are numbers in the file. */
const NUMBER_FLAG = /(heartbeat-interval|election-timeout|-bytes|catchup-entries|max-txn-ops|-streams|bcrypt-cost|token-ttl)$/;

/** Words in the keys and sections that restrict access. */
export const SECURITY_WORD = /auth|cert|cipher|crl|passw|secur|ssl|tls|trust|whitelist/;

const TLS_SECTIONS = ["client-transport-security", "peer-transport-security"];

/** The flags whose empty value restricts clients in etcd. In its file, only the first does. */
const SET_WHEN_EMPTY = ["auth-token", "host-whitelist"];

const FLAG_NAMED = new Map(ETCD_FLAGS.flatMap((flag) => spellingsOf(flag).map((name) => [name, flag] as const)));

export const variableOf = (name: string): string => `ETCD_${name.toUpperCase().replaceAll("-", "_")}`;

/** Reads flags as the parser hands them over. */
export function etcdFlags(flags: Flags): Given {
  return collect((name) => {
    const value = flags[camelCase(name)];
    return value === undefined ? undefined : { text: String(value), origin: { layer: "flag", where: `--${name}`, prefix: `--${name}=` } };
  });
}

/** Reads the variables that stand for a flag. */
export function etcdVariables(environment: Environment): Given {
  return collect((name) => {
    const where = variableOf(name);
    const text = environment[where];
    return text ? { text, origin: { layer: "environment", where, prefix: `${where}=` } } : undefined;
  });
}

/** Reads the entries of a --config-file. An unknown key gets a rule of its own. */
export function etcdFile(entries: readonly FileEntry[], path: string, warn: (sentence: string) => void): Given {
  const unknown = new Map<string, Value & EtcdFlag>();
  const values = new Map<string, Value>();
  for (const { key, text, line, isPlain } of entries.filter(
    (entry) => entry.text !== "" || (entry.key === SET_WHEN_EMPTY[0] && !entry.isPlain),
  )) {
    const name = flagOfKey(key.toLowerCase());
    const where = `${path} ${line}: ${key}`;
    const flag = FLAG_NAMED.get(name);
    if (flag === undefined) {
      unknown.set(name, { name, text, isSwitch: false, origin: { layer: "file", where }, rule: ruleOfUnknown(key, name) });
      continue;
    }
    if (/^client-transport-security\.peer-cert-allowed-/.test(key)) {
      warn(`${where} restricts peers, and no client; the key for clients is ${name.replace("peer-cert-", "")}`);
    }
    if (values.has(name)) {
      warn(`${where} is given twice; the last value counts`);
    }
    const typed = isPlain ? typedText(text, flag) : text;
    const unit = DURATION_FLAG.test(name) && /^[1-9]\d*$/.test(typed) ? "ns" : "";
    values.set(name, { text: `${typed}${unit}`, origin: { layer: "file", where, prefix: `${key.split(".").at(-1)}: ` } });
  }
  return new Map([...collect((name) => values.get(name)), ...unknown]);
}

/** etcd skips an unknown key. Synod refuses one that resembles a setting or a protection, or belongs in Synod's own file. */
function ruleOfUnknown(key: string, name: string): Rule {
  // A key for peers in place of one for clients would drop a restriction.
  const known = [...FLAG_NAMED.keys()].filter((flag) => !(/^client/i.test(key) && flag.startsWith("peer-")));
  const flag = nearest(name.replace(/.*\./, ""), known);
  const guess = key.includes(".") ? flag?.replace(/^\w+-cert-allowed-/, "allowed-") : flag;
  const remedy = guess ?? "leaving it out";
  const reason = "Synod knows no such key";
  if (settingNamed(key.replaceAll("-", "_")) !== undefined) {
    return {
      kind: "refused",
      reason: "etcd has no such key",
      remedy: `${remedy}\na file in Synod's own format goes to --config`,
      isMet: () => false,
    };
  }
  if (SECURITY_WORD.test(`${key.toLowerCase()} ${guess} ${nearest(key.replace(/\..*/, ""), TLS_SECTIONS)}`) || guess?.endsWith("-file")) {
    return {
      kind: "refused",
      reason: `${reason}, and a misspelt one could leave the server open`,
      remedy,
      isMet: (text) => text === "false",
    };
  }
  const meant = FLAG_NAMED.get(resembled(name, known) ?? "");
  if (meant !== undefined && meant.rule.kind !== "ignored") {
    return { kind: "refused", reason: `${reason}, and it resembles ${meant.name}`, remedy: correctionTo(meant.name), isMet: () => false };
  }
  return { kind: "ignored", reason: guess === undefined ? reason : `${reason} (did you mean ${guess}?)` };
}

/** etcd reads YAML 1.1, where `no` is false and `1_000`, `1e3` and `01750` are the same number. Names and paths stay as written. */
function typedText(text: string, { name, isSwitch }: EtcdFlag): string {
  if (isSwitch) {
    return text.replace(/^(y|yes|on)$/i, "true").replace(/^(n|no|off)$/i, "false");
  }
  const number = Number(text.replaceAll("_", "").replace(/^0(?=[0-7]+$)/, "0o"));
  return (NUMBER_FLAG.test(name) || DURATION_FLAG.test(name)) && /\d/.test(text) && Number.isSafeInteger(number) ? String(number) : text;
}

/** Merges sources, and spells each switch `true` or `false`. An empty flag cancels the weaker values, as `--wal-dir=` does. */
export function mergeGiven(weaker: Given, stronger: Given): Given {
  const values = [...new Map([...weaker, ...stronger]).values()].filter(({ name, text }) => text !== "" || SET_WHEN_EMPTY.includes(name));
  return new Map(values.map((one) => [one.name, one.isSwitch ? { ...one, text: switchText(one) } : one]));
}

function switchText({ text, origin }: Value): string {
  try {
    return String(parseSwitch(text, origin.where));
  } catch (error) {
    throw error instanceof CliError ? error.with({ hint: `${origin.prefix}true` }) : error;
  }
}

function flagOfKey(key: string): string {
  return key
    .replace(/^(client|peer)-transport-security\.allowed-/, "$1-cert-allowed-")
    .replace(/^client-transport-security\./, "")
    .replace(/^peer-transport-security\.(peer-(?=client-cert-auth))?/, "peer-")
    .replace(/^(client|peer)tlsinfo\.crlfile$/, "$1-crl-file")
    .replace(/^experimental-snapshot-catch-up-/, "snapshot-catchup-")
    .replace(/^socket-options\./, "socket-")
    .replace(/^discovery-config\.(secure\.|auth\.)?/, "discovery-")
    .replace(/^discovery-keep-alive-/, "discovery-keepalive-")
    .replace(/^discovery-username$/, "discovery-user");
}

function collect(find: (name: string) => Value | undefined): Given {
  return new Map(
    ETCD_FLAGS.flatMap((flag) => {
      const [value] = spellingsOf(flag).flatMap((name) => find(name) ?? []);
      return value === undefined ? [] : [[flag.name, { ...value, ...flag }] as const];
    }),
  );
}

/** The items of a list with commas. No URL may have a login, and a comma in its password would put a part of it into the error. */
export function itemsOf(list: Value | undefined): readonly Value[] {
  const texts = hidePasswords(list?.text ?? "")
    .replace(/,\s*$/, "")
    .split(",");
  return list === undefined ? [] : texts.map((text) => ({ text: text.trim(), origin: list.origin }));
}
