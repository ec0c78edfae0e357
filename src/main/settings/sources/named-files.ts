/** Checks that the files which a server reads at its start exist, for commands that promise a start. */
import { statSync } from "node:fs";
import type { ServerConfig } from "../../../core/server/terms/config.ts";
import { badArgument, reasonOf } from "../../../terminal/errors.ts";
import { isInUse } from "../../../terminal/input/path.ts";
import { refuseEmptyPassword } from "../closing.ts";
import type { ResolvedConfig } from "../server-config.ts";

/** Throws `CliError` or `SettingError`. A file that this user cannot look at passes, because the server may run as another. */
export function checkFilesExist({ config, shown }: ResolvedConfig): void {
  if (!isInUse(config.dataDir)) {
    refuseEmptyPassword(config);
  }
  const read: readonly unknown[] = filesRead(config);
  const missing = shown
    .filter(({ value }) => typeof value === "string" && read.includes(value) && isMissing(value))
    .map(({ setting, origin, value }) => `\n  ${setting.name} (${origin.where}): ${value}`);
  if (missing.length > 0) {
    throw badArgument(`a server would not start, because files are missing:${missing.join("")}`, "putting them there, or other paths");
  }
}

function filesRead(config: ServerConfig) {
  const ports = [config.clientCertificate, config.peerCertificate];
  const readsPassword = config.rootPassword === null && !isInUse(config.dataDir);
  return [
    ...ports.flatMap((port) => [port?.cert, port?.key, port?.ca, port?.crl, port?.dialling?.cert, port?.dialling?.key]),
    config.jwtKey,
    config.jwtPublicKey,
    readsPassword ? config.rootPasswordFile : null,
  ];
}

function isMissing(path: string): boolean {
  try {
    statSync(path);
    return false;
  } catch (error) {
    return reasonOf(error) !== "EACCES";
  }
}
