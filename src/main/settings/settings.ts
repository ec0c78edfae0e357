/** The settings as people write them: their names in files, flags and variables, and the values that they may have. */
import { NAME_BYTES_MAX, type NumberLimit, SETTING_TABLE, type SettingKind, type SettingScope } from "../../core/server/terms/config.ts";

export type Setting = {
  /** As in the text format, snake case; the flag is `--kebab-case`, the variable `SYNOD_UPPER_CASE`. */
  readonly name: string;
  /** Its key in `SETTING_TABLE`. */
  readonly key: string;
  readonly scope: SettingScope;
  readonly kind: SettingKind;
  readonly summary: string;
  /** For numbers. */
  readonly limit?: NumberLimit;
  /** For words. */
  readonly choices?: readonly string[];
  /** For numbers and words. */
  readonly default?: number | string;
  /** A valid value, as written in the text format. */
  readonly example: string;
  readonly isRequired: boolean;
};

/** Every setting, in the order in which people read them. */
export const SETTINGS: readonly Setting[] = Object.entries(SETTING_TABLE).map(([key, declared]) => ({
  name: key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
  key,
  isRequired: false,
  ...declared,
}));

/** Each subject begins with this setting, and goes on until the next subject. */
const SUBJECTS: ReadonlyArray<readonly [first: keyof typeof SETTING_TABLE, title: string]> = [
  ["myAddr", "Members"],
  ["clientListen", "More addresses"],
  ["dataDir", "Data directory"],
  ["secretFile", "Secret and TLS"],
  ["rootPasswordFile", "Authentication"],
  ["logLevel", "Logs and metrics"],
  ["pingMs", "Timeouts"],
  ["maxKeyBytes", "Requests and batches"],
  ["maxMemoryBytes", "Memory, quota and history"],
  ["segmentBytes", "Log files and snapshots"],
  ["quorum", "Quorum and coordinator"],
  ["maxConnections", "Connections"],
];

/** The settings by subject, for the help and the manual. */
export function settingsBySubject(): ReadonlyArray<{ readonly title: string; readonly settings: readonly Setting[] }> {
  const starts = SUBJECTS.map(([first]) => SETTINGS.findIndex(({ key }) => key === first));
  return SUBJECTS.map(([, title], at) => ({ title, settings: SETTINGS.slice(starts[at], starts[at + 1]) }));
}

export const SETTING_NAMES: readonly string[] = SETTINGS.map((setting) => setting.name);

/** The setting with this snake-case name. */
export function settingNamed(name: string): Setting | undefined {
  return SETTINGS.find((setting) => setting.name === name);
}

/** `--my-addr` for `my_addr`. */
export function flagOf(setting: Setting): string {
  return `--${setting.name.replaceAll("_", "-")}`;
}

/** `myAddr` for `my_addr`: the option of an embedded server, and the parser's name for the flag. */
export function optionOf(setting: Setting): string {
  return setting.key;
}

/** `SYNOD_MY_ADDR` for `my_addr`. */
export function variableOf(setting: Setting): string {
  return `SYNOD_${setting.name.toUpperCase()}`;
}

/** The allowed values of `setting`, as the end of an error message. */
export function allowedFor(setting: Setting): string {
  const { limit } = setting;
  const range = limit === undefined ? "" : ` from ${limit.min} to ${limit.max}`;
  switch (setting.kind) {
    case "address":
      return "host:port in quotes, such as '127.0.0.1:9000', 'localhost:9000', '0.0.0.0:9000' or '[::1]:9000'";
    case "addresses":
      return `one host:port in quotes for each server, such as ${setting.name}:'127.0.0.1:9000' ${setting.name}:'127.0.0.1:9001'`;
    case "ratio":
      return "a number from 0 up to but not including 1";
    case "duration":
      return `whole milliseconds${range}, or a duration in quotes such as '500ms' or '2s'`;
    case "bytes":
      return `a whole number of bytes${range}, or a size in quotes such as '64KiB' or '1.5MiB'`;
    case "count":
      return `a whole number${range}`;
    case "choice":
      return (setting.choices ?? []).join(", ");
    case "path":
      return "a path in quotes, not empty";
    case "name":
      return `1 to ${NAME_BYTES_MAX} bytes of text without commas, equals signs or control characters`;
  }
}
