/** `synod config show`: every setting, its value and where the value comes from. It must never start anything. */

import { hidePasswords } from "../../base/passwords.ts";
import { checkDefaultDirectory } from "../../main/directory/former-address.ts";
import { SettingError } from "../../main/settings/raw-settings.ts";
import { meaningOf, resolveServerConfig, type ShownSetting, showSettings } from "../../main/settings/server-config.ts";
import { checkFilesExist } from "../../main/settings/sources/named-files.ts";
import { loadSources, type Sources } from "../../main/settings/sources/read-sources.ts";
import { quoteText } from "../../main/settings/sources/text-format.ts";
import { readVersion } from "../../package/root.ts";
import { badArgument, EXIT } from "../../terminal/errors.ts";
import { textFlag } from "../../terminal/flags.ts";
import { printText, warn } from "../../terminal/output/print.ts";
import { renderTable } from "../../terminal/output/table.ts";
import type { Job } from "../frame/command.ts";

/** A server needs one of these settings. */
const MEMBER_LISTS = ["replica", "join"];
/** Unless they are set, these follow the machine or the cluster. A saved text must not fix their defaults. */
const ADAPTING = ["max_memory_bytes", "quota_bytes", "history_max_age_ms", "history_max_bytes", "snapshot_every_bytes"];

/** Prints the settings. If a server could not start with them, it says why and the status is 128. */
export async function runConfigShow({ args: [text], flags }: Job): Promise<number> {
  const sources = await loadSources(text, flags);
  // Discovery finds the list only at the start. A saved text that listed this server alone would found a cluster of one.
  const shown = showSettings({ ...sources, workingDir: process.cwd() })
    .map(withoutPasswords)
    .map((one) => (sources.discovery.replacesList && one.setting.name === "replica" ? { ...one, value: undefined } : one));
  const format = textFlag(flags, "writeOut");
  await printText(renderShown(shown, format));
  const resolved = resolve(sources);
  if (format === "table") {
    for (const warning of [...sources.notes, ...resolved.config.warnings]) {
      warn(warning);
    }
  }
  checkFilesExist(resolved);
  return EXIT.ok;
}

function withoutPasswords(one: ShownSetting): ShownSetting {
  const { value } = one;
  return { ...one, value: typeof value === "string" ? hidePasswords(value) : typeof value === "object" ? value.map(hidePasswords) : value };
}

function resolve(sources: Sources) {
  try {
    const resolved = resolveServerConfig({ ...sources, version: readVersion(), workingDir: process.cwd() });
    checkDefaultDirectory(resolved.config, sources);
    return resolved;
  } catch (error) {
    if (error instanceof SettingError) {
      throw badArgument(`a server would not start with this: ${error.message}`, error.hint);
    }
    throw error;
  }
}

/** The lines for stdout. `text` is text format that `synod server` takes again. */
export function renderShown(shown: readonly ShownSetting[], format: string | undefined): string {
  if (format === "json") {
    const items = shown.map((one) => ({
      name: one.setting.name,
      value: one.value ?? null,
      origin: one.origin.layer,
      where: one.origin.where,
      summary: one.setting.summary,
    }));
    return `${JSON.stringify(items, null, 2)}\n`;
  }
  if (format === "text") {
    return shown.flatMap((one) => textLines(one, shown)).join("");
  }
  const rows = shown.map((one) => [
    one.setting.name,
    one.value === undefined ? `(${missing(one, shown)})` : plain(one.value),
    meaningOf(one),
    one.origin.where,
  ]);
  return renderTable(["SETTING", "VALUE", "", "ORIGIN"], rows);
}

function textLines(one: ShownSetting, shown: readonly ShownSetting[]): readonly string[] {
  const { name } = one.setting;
  if (one.value === undefined) {
    return [`# ${name}: ${missing(one, shown)}\n`];
  }
  const values = typeof one.value === "object" ? one.value : [one.value];
  const lead = one.origin.layer === "default" && ADAPTING.includes(name) ? "# " : "";
  return values.map((value) => `${lead}${name}: ${typeof value === "number" ? value : quoteText(value)}\n`);
}

/** The placeholder of a setting without a value. It says whether the setting is required. */
function missing({ setting }: ShownSetting, shown: readonly ShownSetting[]): string {
  if (setting.isRequired) {
    return "required";
  }
  if (!MEMBER_LISTS.includes(setting.name)) {
    return "none";
  }
  const other = shown.find((one) => MEMBER_LISTS.includes(one.setting.name) && one.value !== undefined);
  return other === undefined ? "required: replica or join" : `none, there is ${other.setting.name}`;
}

function plain(value: NonNullable<ShownSetting["value"]>): string {
  return typeof value === "object" ? value.join(",") : String(value);
}
