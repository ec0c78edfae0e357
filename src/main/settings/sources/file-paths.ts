/** Relative paths in Synod's file of settings begin at that file, so that a server finds its data from any working directory. */
import { existsSync, realpathSync } from "node:fs";
import { dirname, normalize, resolve } from "node:path";
import { isRereadable } from "../../../terminal/input/rereadable.ts";
import { hasData } from "../has-data.ts";
import { type RawSettings, type RawValue, SettingError, spelled, throwAll } from "../raw-settings.ts";
import { settingNamed } from "../settings.ts";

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
 * Throws `SettingError` for each relative path that leads to something from the working directory, but not from the file's folder. The
 * server would otherwise make a new store or secret, or miss its `founded_file`.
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

/**
 * A link gives a file two folders, and so a relative `data_dir` two meanings. Throws `SettingError` before a store begins at either.
 * Paths cannot simply begin at the link's target: Kubernetes replaces that folder at each change of a ConfigMap.
 */
export function refuseAmbiguousStore(raw: RawValue | undefined, file: string): void {
  const written = String(raw?.value ?? "");
  const byLink = resolve(dirname(file), written);
  if (!BEFORE_PATH.test(written) || !isRereadable(file) || hasData(byLink)) {
    return;
  }
  const realFolder = dirname(realpathSync(file));
  const [upwards = ""] = /^(\.\.(\/|$))*/.exec(normalize(written)) ?? [];
  if (realpathSync(resolve(dirname(file), upwards)) !== resolve(realFolder, upwards)) {
    const byTarget = resolve(realFolder, written);
    throw new SettingError(
      `data_dir (${raw?.origin.where}) may mean ${byLink} or ${byTarget}, because a link leads to that file`,
      `${spelled("data_dir", `'${byTarget}'`, raw?.origin)}\nor another full path`,
    );
  }
}
