/** `synod snapshot status`: etcdutl's command, for a file of either store. Backup jobs read its output. */
import { resolve } from "node:path";
import { sizeText } from "../../../packages/client/src/ctl/etcdctl/cluster.js";
import { EXIT } from "../../../packages/client/src/ctl/frame/errors.js";
import { type Flags, textFlag } from "../../../packages/client/src/ctl/frame/flags.js";
import { fieldLines, framedTable } from "../../../packages/client/src/ctl/output/go.js";
import { show } from "../../../packages/client/src/ctl/output/print.js";
import { progressLine } from "../../../packages/client/src/ctl/output/progress.js";
import { told, warn } from "./backup.js";

/** Resolves to the exit status. */
export async function runSnapshotStatus(file: string, flags: Flags): Promise<number> {
  const { inspectSnapshot } = await import("../../main/last-resort.js");
  const { hash, revision, keys, bytes, warnings } = await told(inspectSnapshot(resolve(file), { onProgress: progressLine("Reading") }));
  const row = [hash.toString(16), revision, keys, sizeText(bytes)];
  const result = {
    simple: () => [row.join(", ")],
    json: () => ({ hash, revision, totalKey: keys, totalSize: bytes }),
    fields: () => fieldLines({ Hash: hash, Revision: revision, Keys: keys, Size: bytes }),
    table: () => framedTable(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE"], [row]),
  };
  await show(result, textFlag(flags, "writeOut"));
  warn(warnings);
  return EXIT.ok;
}
