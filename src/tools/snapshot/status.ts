/** `synod snapshot status`: etcdutl's command, for a file of either store. Backup jobs read its output. */

import { inspectSnapshot } from "../../main/files/offline.ts";
import { fieldLines, framedTable } from "../../terminal/output/go.ts";
import { warn } from "../../terminal/output/print.ts";
import { inputPath, reading } from "../backup/input.ts";
import { sizeText } from "../endpoint.ts";
import type { Job } from "../frame/command.ts";

export async function runSnapshotStatus({ args: [file = ""], show }: Job): Promise<void> {
  const { hash, revision, keys, bytes, version, warnings } = await inspectSnapshot(inputPath(file), reading());
  const row = [hash.toString(16), revision, keys, sizeText(bytes), version];
  const result = {
    simple: () => [row.join(", ")],
    json: () => ({ hash, revision, totalKey: keys, totalSize: bytes, version }),
    fields: () => fieldLines({ Hash: hash, Revision: revision, Keys: keys, Size: bytes, Version: version }),
    table: () => framedTable(["HASH", "REVISION", "TOTAL KEYS", "TOTAL SIZE", "VERSION"], [row]),
  };
  await show(result);
  warnings.forEach(warn);
}
