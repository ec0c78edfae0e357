/** A server's build in the headers of its streams to other servers (PROTOCOL §4.10). Servers that do not know them ignore them. */
import { type Build, LEVEL_MIN } from "../../base/levels.ts";
import { type Metadata, metadataGet } from "../../grpc/terms/metadata.ts";

const VERSION = "synod-version";
const LEVEL_MAX = "synod-level-max";
const MEMORY_BYTES = "synod-memory-bytes";

export function buildHeaders({ version, levelMax, memoryBytes }: Build): Metadata {
  return [
    [VERSION, version],
    [LEVEL_MAX, String(levelMax)],
    ...(memoryBytes === undefined ? [] : [[MEMORY_BYTES, String(memoryBytes)] as const]),
  ];
}

/** Undefined if the headers name no build, or none that makes sense. */
export function buildInHeaders(metadata: Metadata): Build | undefined {
  const version = String(metadataGet(metadata, VERSION));
  const levelMax = Number(metadataGet(metadata, LEVEL_MAX));
  const memoryBytes = Number(metadataGet(metadata, MEMORY_BYTES));
  const build = Number.isSafeInteger(memoryBytes) && memoryBytes > 0 ? { version, levelMax, memoryBytes } : { version, levelMax };
  return /^\d[\w.+-]{0,63}$/.test(version) && Number.isSafeInteger(levelMax) && levelMax >= LEVEL_MIN ? build : undefined;
}
