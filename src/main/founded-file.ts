/** The setting `founded_file`: a mark outside the data directory that outlives its loss, and keeps an empty server from founding a cluster. */
import { statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { codeOf, messageOf } from "../base/errors.ts";
import { until } from "../core/server/lifecycle/waiting.ts";
import type { Server } from "../core/server/server.ts";
import type { ServerConfig } from "../core/server/terms/config.ts";
import type { Logger } from "../core/server/terms/logger.ts";

const TEXT = "A cluster of Synod has been founded. While this file exists, a server with an empty data directory only joins it.\n";
const RISK = "Until it exists, servers that have all lost their data bootstrap a new cluster";

/** A path that cannot be read counts as marked: in doubt, a server founds nothing. */
function isMarked(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined;
  } catch {
    return true;
  }
}

/** With the mark, a founder waits for the members of its cluster for ever. */
export function obeyFoundedFile(config: ServerConfig): ServerConfig {
  return config.foundedFile !== null && isMarked(config.foundedFile) ? { ...config, onlyJoins: true } : config;
}

/** For the status. Somebody else may have to make the mark, and may remove it at any time. */
export function foundedFileWarnings({ foundedFile: path }: ServerConfig, server: Server): readonly string[] {
  return path === null || !server.isFounded || isMarked(path)
    ? []
    : [`founded_file ${path} is missing. ${RISK}. Create it; under the Helm chart, a job does so soon after each install and upgrade.`];
}

/** Makes the mark once the founding is over. An earlier mark, if it is shared, would keep a restarted founder out. Never rejects. */
export async function writeFoundedFile({ foundedFile: path }: ServerConfig, server: Server, log: Logger): Promise<void> {
  if (path === null || isMarked(path)) {
    return;
  }
  await until(server.clock, () => server.isFounded || server.life.phase === "ended", Number.POSITIVE_INFINITY);
  if (server.isFounded) {
    await writeFile(path, TEXT, { flush: true }).catch((error: unknown) => {
      // On a read-only mount, as under the Helm chart, somebody else makes it. The status warns until then.
      log.log(codeOf(error) === "EROFS" ? "debug" : "warn", "configuration", `founded_file cannot be made: ${messageOf(error)}. ${RISK}.`);
    });
  }
}
