/** `synod snapshot status`: etcdutl's command, for a file of either store. Backup jobs read its output. */

import { EXIT } from "../../terminal/errors.ts";
import { type Flags, textFlag } from "../../terminal/flags.ts";
import { fieldLines, framedTable } from "../../terminal/output/go.ts";
import { show } from "../../terminal/output/print.ts";
import { inputPath, reading, told, warn } from "../backup/file-work.ts";
import { sizeText } from "../endpoint.ts";

/** Resolves to the exit status. */
export async function runSnapshotStatus(file: string, flags: Flags): Promise<number> {
  const { inspectSnapshot } = await import("../../main/files/last-resort.ts");
  const { hash, revision, keys, bytes, version, warnings } = await told(inspectSnapshot(inputPath(file), reading()));
  const row = [hash.toString(16), revision, keys, sizeText(bytes), version];
  const result = {
    simple: () => [row.join(", ")],
    json: () => ({ hash, revision, totalKey: keys, totalSize: bytes, version }),
    fields: () => fieldLines({ Hash: hash, Revision: revision, Keys: keys, Size: bytes, Version: version }),
    table: () => framedTable(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"], [row]),
  };
  await show(result, textFlag(flags, "writeOut"));
  warn(warnings);
  return EXIT.ok;
}
