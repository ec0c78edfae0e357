/**
 * Keeps a new server out of a cluster whose clients it would check less than the others do: it would give them the same keys. Servers
 * name their checks in a header of their streams. No message reaches a new server before that header, so it has not joined yet.
 */
import type { Server } from "../core/server/server.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import type { Logger } from "../core/server/terms/logger.ts";
import { type Metadata, metadataGet } from "../grpc/terms/metadata.ts";
import { EXIT } from "../terminal/errors.ts";
import { accessSettings } from "./access-settings.ts";
import { SettingError } from "./settings/raw-settings.ts";

/** Servers that do not know it ignore it. */
const HEADER = "synod-client-checks";
const CHECKS = ["client_ca", "client_crl", "client_names", "client_cert_hosts"];

/** A server that also takes plain text from the network, as while a cluster changes over to TLS, demands nothing of others. */
export function clientCheckHeaders(config: ServerConfig): Metadata {
  const access = accessSettings(config, false);
  return "client_ca" in access && access["plain_text"] === "false" ? [[HEADER, CHECKS.filter((name) => name in access).join()]] : [];
}

/** Whether `server` is new, and lacks a check that a caller's `headers` name. Then it ends, as for a wrong setting. */
export function endsLaxStart(headers: Metadata, config: ServerConfig, server: Server, log: Logger): boolean {
  if (server.identity !== null || config.isPlainTextChosen) {
    return false;
  }
  const access = accessSettings(config, false);
  const told = String(metadataGet(headers, HEADER)).split(",");
  const lacking = CHECKS.filter((name) => told.includes(name) && !(name in access));
  if (lacking.length > 0 && server.life.phase !== "ended") {
    const remedy = "client_ca" in access ? "" : " To serve clients without certificates on purpose, set plain_text to true.";
    const text = `This server does not join: other servers check their clients by ${lacking.join(", ")}, and it would serve the same keys without that. Give it their settings for TLS, which \`synod member add\` prints.${remedy}`;
    log.log("fatal", "configuration", text);
    server.life.halt(EXIT.badArguments, new SettingError(text), text);
  }
  return lacking.length > 0;
}
