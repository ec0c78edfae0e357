/** A server's build in the headers of its streams to other servers (PROTOCOL §4.10). Servers that do not know them ignore them. */
import { type Build, LEVEL_MIN } from "../base/levels.js";
import { type Metadata, metadataGet } from "../grpc/metadata.js";

const VERSION = "synod-version";
const LEVEL_MAX = "synod-level-max";

export function buildHeaders({ version, levelMax }: Build): Metadata {
  return [
    [VERSION, version],
    [LEVEL_MAX, String(levelMax)],
  ];
}

/** Undefined if the headers name no build, or none that makes sense. */
export function buildInHeaders(metadata: Metadata): Build | undefined {
  const version = String(metadataGet(metadata, VERSION));
  const levelMax = Number(metadataGet(metadata, LEVEL_MAX));
  return /^\d[\w.+-]{0,63}$/.test(version) && Number.isSafeInteger(levelMax) && levelMax >= LEVEL_MIN ? { version, levelMax } : undefined;
}
