/** etcd's flags for the log: where it goes, and how its file is rotated. */
import { SettingError } from "../../raw-settings.ts";
import { itemsOf, type Value } from "./given.ts";
import { ETCD_DEFAULT, type Translation } from "./translation.ts";

const STDOUT = /^(\/dev\/)?stdout$/;
const STDERR = /^(default|(\/dev\/)?stderr|systemd\/journal)$/;
const ROTATION_MIB = 100;

export function translateLog(to: Translation): void {
  to.set("log_etcd_ready", { text: "true", origin: ETCD_DEFAULT });
  const debug = to.valueOr("debug", "false");
  if (debug.text === "true") {
    to.set("log_level", { ...debug, text: "debug" });
  }
  const outputs = to.given.get("log-outputs") ?? to.given.get("log-output");
  if (outputs !== undefined) {
    translateOutputs(to, outputs);
  }
  const rotation = to.valueOr("enable-log-rotation", "false");
  if (rotation.text === "true") {
    translateRotation(to, to.given.get("log-rotation-config-json") ?? { ...rotation, text: "{}" });
  }
}

/** Unlike in etcd, stderr gets the log if only a file is named, because existing readers rely on that. */
function translateOutputs(to: Translation, outputs: Value): void {
  const { origin } = outputs;
  const names = itemsOf(outputs).map(({ text }) => text.replace(/^file:\/\//, ""));
  if (names.some((name) => STDOUT.test(name))) {
    to.set("log_stream", { text: names.some((name) => STDERR.test(name)) ? "both" : "stdout", origin });
  } else if (names.includes("systemd/journal")) {
    to.set("log_stream", { text: "journal", origin });
  }
  const files = names.filter((name) => name !== "" && !STDOUT.test(name) && !STDERR.test(name));
  to.set("log_file", ...files.slice(0, 1).map((text) => ({ text, origin })));
  to.ignore(
    files.slice(1).map((text) => ({ text, origin: { ...origin, where: `${text} (${origin.where})` } })),
    "because the log goes to at most one file",
  );
}

function translateRotation(to: Translation, { text, origin }: Value): void {
  const refusal = (fault: string) =>
    new SettingError(`${origin.where} ${fault}`, `${origin.prefix}'{"maxsize": 100, "maxbackups": 5, "maxage": 30, "compress": true}'`);
  const fields = objectOf(text.toLowerCase()); // Go reads keys in any case
  if (fields === undefined) {
    throw refusal("is not a JSON object");
  }
  const count = (key: string): number => {
    const value = fields.get(key) ?? 0;
    if (typeof value !== "number" || !Number.isSafeInteger(value)) {
      throw refusal(`has a ${key} that is not a whole number`);
    }
    return Math.max(value, 0);
  };
  const compress = fields.get("compress") ?? false;
  if (typeof compress !== "boolean") {
    throw refusal("has a compress that is neither true nor false");
  }
  to.set("log_rotate_bytes", { text: `${count("maxsize") || ROTATION_MIB}MiB`, origin });
  to.set("log_rotate_keep", { text: String(count("maxbackups")), origin });
  to.set("log_rotate_keep_ms", { text: `${count("maxage") * 24}h`, origin });
  to.set("log_rotate_gzip", { text: String(compress), origin });
  if (fields.get("localtime") === true) {
    to.ignore([{ text, origin: { ...origin, where: `localtime (${origin.where})` } }], "because rotated files are named in UTC");
  }
}

function objectOf(json: string): ReadonlyMap<string, unknown> | undefined {
  try {
    return json.trimStart().startsWith("{") ? new Map(Object.entries(JSON.parse(json))) : undefined;
  } catch {
    return undefined;
  }
}
