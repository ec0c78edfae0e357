/** Collects the values of etcd's flags from the command line, the ETCD_* variables and etcd's file. It must never translate one. */
import { CliError } from "../../../../packages/client/src/ctl/frame/errors.js";
import { camelCase, type Environment, type Flags, parseSwitch } from "../../../../packages/client/src/ctl/frame/flags.js";
import { nearest } from "../../../base/suggest.js";
import { type Origin, SettingError } from "../../../main/config/raw-settings.js";
import { settingNamed } from "../../../main/config/settings.js";
import { ETCD_FLAGS, type EtcdFlag, spellingsOf } from "./flags.js";

/** A value with the place that it came from. */
export type Value = { readonly text: string; readonly origin: Origin };

/** The values that one source gives, by the name of their flag. */
export type Given = ReadonlyMap<string, Value & EtcdFlag>;

/** A key of etcd's file, as `section.key` within a section. The items of a list are joined by commas, as in a flag. */
export type FileEntry = { readonly key: string; readonly text: string; readonly line: number; readonly isPlain: boolean };

/** The flags that Synod reads and that are numbers in the file. */
const NUMBER_FLAG =
  /(heartbeat-interval|election-timeout|-bytes|catchup-entries|notify-interval|max-txn-ops|-streams|bcrypt-cost|token-ttl)$/;

/** Reads flags as the parser hands them over. */
export function etcdFlags(flags: Flags): Given {
  return collect((name) => {
    const value = flags[camelCase(name)];
    return value === undefined ? undefined : { text: String(value), origin: { layer: "flag", where: `--${name}`, prefix: `--${name}=` } };
  });
}

/** Reads the variables that stand for a flag. Others, such as ETCD_VERSION or the ETCD_PORT that Kubernetes sets, are left alone. */
export function etcdVariables(environment: Environment): Given {
  return collect((name) => {
    const where = `ETCD_${name.toUpperCase().replaceAll("-", "_")}`;
    const text = environment[where];
    return text ? { text, origin: { layer: "environment", where, prefix: `${where}=` } } : undefined;
  });
}

/** Reads the entries of a --config-file. An unknown key is an error, because it may be a misspelt protection. */
export function etcdFile(entries: readonly FileEntry[], path: string, warn: (sentence: string) => void): Given {
  const known = new Map(ETCD_FLAGS.flatMap((flag) => spellingsOf(flag).map((name) => [name, flag] as const)));
  const values = new Map<string, Value>();
  for (const { key, text, line, isPlain } of entries.filter((entry) => entry.text !== "")) {
    const name = flagOfKey(key.toLowerCase());
    const where = `${path} ${line}: ${key}`;
    const flag = known.get(name);
    if (flag === undefined) {
      const own = settingNamed(key) === undefined ? "" : "\na file in Synod's own format goes to --config";
      throw new SettingError(`${where} is not a setting of etcd`, `${nearest(name, [...known.keys()]) ?? "leaving it out"}${own}`);
    }
    if (values.has(name)) {
      warn(`${where} is given twice; the last value counts`);
    }
    const typed = isPlain ? typedText(text, flag) : text;
    // The file has Go's durations as numbers of nanoseconds.
    const unit = name.endsWith("watch-progress-notify-interval") && /^[1-9]\d*$/.test(typed) ? "ns" : "";
    values.set(name, { text: `${typed}${unit}`, origin: { layer: "file", where, prefix: `${key.split(".").at(-1)}: ` } });
  }
  return collect((name) => values.get(name));
}

/** etcd reads YAML 1.1, where `no` is false and `1_000`, `1e3` and `01750` are the same number. Names and paths stay as written. */
function typedText(text: string, { name, isSwitch }: EtcdFlag): string {
  if (isSwitch) {
    return text.replace(/^(y|yes|on)$/i, "true").replace(/^(n|no|off)$/i, "false");
  }
  const number = Number(text.replaceAll("_", "").replace(/^0(?=[0-7]+$)/, "0o"));
  return NUMBER_FLAG.test(name) && /\d/.test(text) && Number.isSafeInteger(number) ? String(number) : text;
}

/** Merges sources, and spells each switch `true` or `false`. An empty flag cancels the weaker values, as `--wal-dir=` does. */
export function mergeGiven(weaker: Given, stronger: Given): Given {
  const values = [...new Map([...weaker, ...stronger]).values()].filter(({ text }) => text !== "");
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
    .replace(/^peer-transport-security\./, "peer-");
}

function collect(find: (name: string) => Value | undefined): Given {
  return new Map(
    ETCD_FLAGS.flatMap((flag) => {
      const [value] = spellingsOf(flag).flatMap((name) => find(name) ?? []);
      return value === undefined ? [] : [[flag.name, { ...value, ...flag }] as const];
    }),
  );
}
