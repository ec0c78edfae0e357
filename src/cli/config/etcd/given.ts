/** Collects the values of etcd's flags from the command line, the ETCD_* variables and etcd's file. It must never translate one. */
import { camelCase, type Environment, type Flags, parseSwitch } from "../../../../packages/client/src/ctl/frame/flags.js";
import { nearest } from "../../../base/suggest.js";
import { type Origin, SettingError } from "../../../main/config/raw-settings.js";
import { ETCD_FLAGS, type EtcdFlag, spellingsOf } from "./flags.js";
import { parseYaml } from "./yaml.js";

/** A value with the place that it came from. */
export type Value = { readonly text: string; readonly origin: Origin };

/** The values that one source gives, by the name of their flag. */
export type Given = ReadonlyMap<string, Value & EtcdFlag>;

/** Reads flags as the parser hands them over. */
export function etcdFlags(flags: Flags): Given {
  return collect((name) => {
    const value = flags[camelCase(name)];
    return value === undefined ? undefined : { text: String(value), origin: { layer: "flag", where: `--${name}` } };
  });
}

/** Reads the variables that stand for a flag. Others, such as ETCD_VERSION or the ETCD_PORT that Kubernetes sets, are left alone. */
export function etcdVariables(environment: Environment): Given {
  return collect((name) => {
    const where = `ETCD_${name.toUpperCase().replaceAll("-", "_")}`;
    const text = environment[where];
    return text ? { text, origin: { layer: "environment", where } } : undefined;
  });
}

/** Reads the text of a --config-file. An unknown key is an error, because it may be a misspelt protection. */
export function etcdFile(yaml: string, path: string): Given {
  const known = ETCD_FLAGS.flatMap(spellingsOf);
  const values = new Map<string, Value>();
  for (const { key, text, line } of parseYaml(yaml, path).filter((entry) => entry.text !== "")) {
    const name = flagOfKey(key);
    const where = `${path} ${line}: ${key}`;
    if (!known.includes(name)) {
      throw new SettingError(`${where} is not a setting of etcd`, nearest(name, known) ?? "leaving it out");
    }
    // The file has Go's durations as numbers of nanoseconds.
    const unit = name.endsWith("watch-progress-notify-interval") && /^[1-9]\d*$/.test(text) ? "ns" : "";
    values.set(name, { text: `${text}${unit}`, origin: { layer: "file", where } });
  }
  return collect((name) => values.get(name));
}

/** Merges sources, and spells each switch `true` or `false`. An empty flag cancels the weaker values, as `--wal-dir=` does. */
export function mergeGiven(weaker: Given, stronger: Given): Given {
  const values = [...new Map([...weaker, ...stronger]).values()].filter(({ text }) => text !== "");
  return new Map(values.map((one) => [one.name, one.isSwitch ? { ...one, text: String(parseSwitch(one.text, one.origin.where)) } : one]));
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
