/** Relative paths in Synod's file of settings begin at that file, so that a server finds its data from any working directory. */
import { existsSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { isRereadable } from "../../../terminal/input/rereadable.js";
import { hasData } from "../has-data.js";
import { type RawSettings, type RawValue, SettingError, spelled, throwAll } from "../raw-settings.js";
import { settingNamed } from "../settings.js";

/** Matches where the folder goes into a relative path. `~` is the home directory. */
const BEFORE_PATH = /^(?!\/|~\/|~$|$)/;
const BEFORE_SOCKET_PATH = /(?<=^unixs?:\/\/)(?!\/|$)/i;
/** Nothing is lost if these begin anew. */
const LOGS = ["log_file", "audit_log"];

/** The folder at which the paths of `file` begin. A pipe lies in none, and leaves them to the working directory. */
export function folderOf(file: string): string {
  return isRereadable(file) ? dirname(file) : ".";
}

/** The settings of a file, with `folder` before each relative path. */
export function withFolder(settings: RawSettings, folder: string): RawSettings {
  const moved = (name: string, raw: RawValue): RawValue => {
    const place = settingNamed(name)?.kind === "path" ? BEFORE_PATH : BEFORE_SOCKET_PATH;
    return folder !== "." && raw.isQuoted ? { ...raw, value: String(raw.value).replace(place, () => `${folder}/`) } : raw;
  };
  return new Map(Array.from(settings, ([name, values]) => [name, values.map((raw) => moved(name, raw))]));
}

/**
 * Up to 0.9.0 these paths began at the working directory. Throws `SettingError` for each that leads to something only from there: the
 * server would make a new store or secret, or miss its `founded_file`.
 */
export function refuseFormerPlaces(settings: RawSettings, folder: string): void {
  const errors = [...settings].flatMap(([name, [raw]]) => {
    const written = String(raw?.value);
    if (settingNamed(name)?.kind !== "path" || LOGS.includes(name) || !BEFORE_PATH.test(written)) {
      return [];
    }
    const [former, present] = [resolve(written), resolve(folder, written)];
    const isThere = name === "data_dir" ? hasData : existsSync;
    if (!isThere(former) || isThere(present)) {
      return [];
    }
    return new SettingError(
      `${name} (${raw?.origin.where}) means ${present}, because paths begin at their file; but only ${former} is in use`,
      `${spelled(name, `'${former}'`, raw?.origin)}\nor, if that belongs to another server, the full path of its own`,
    );
  });
  throwAll(errors);
}
