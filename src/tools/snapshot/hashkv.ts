/** `synod hashkv`: etcdutl's command. It gives a file the checksum that `endpoint hashkv` gives a Synod server with the same data. */

import { errorText } from "../../core/kv/error.ts";
import { FIRST_KEY, OPEN_END, REVISION_NOW } from "../../core/kv/model.ts";
import { compactRevisionOf, PairsHash } from "../../core/kv/versions/pairs-hash.ts";
import { loadBackup } from "../../main/files/offline.ts";
import { refusal } from "../../terminal/errors.ts";
import { numberFlag } from "../../terminal/flags.ts";
import { fieldLines } from "../../terminal/output/go.ts";
import { warn } from "../../terminal/output/print.ts";
import { inputPath, reading } from "../backup/input.ts";
import { rowsResult } from "../endpoint.ts";
import type { Job } from "../frame/command.ts";

export async function runHashkv({ args: [file = ""], flags, show }: Job): Promise<void> {
  const revision = numberFlag(flags, "rev") ?? REVISION_NOW;
  const { store, warnings } = await loadBackup(inputPath(file), reading());
  const hasher = new PairsHash();
  const scan = store.openRange({ key: FIRST_KEY, rangeEnd: OPEN_END, revision }, (pair) => hasher.add(pair));
  while (!scan.step(Number.MAX_SAFE_INTEGER)) {
    // A slice of this size ends only with the read.
  }
  const read = scan.result();
  if ("kind" in read) {
    // After a recovery even the newest revision counts as compacted, and can still be read.
    const oldest = Math.min(store.compactedRevision + 1, store.revision);
    throw refusal(errorText(read.kind), `--rev with a revision from ${oldest} to ${store.revision}`);
  }
  const hash = hasher.end();
  const hashRevision = revision === REVISION_NOW ? read.revision : revision;
  const compactRevision = compactRevisionOf(store.compactedRevision);
  const result = {
    ...rowsResult(["HASH", "HASH REVISION", "COMPACT REVISION"], [[hash, hashRevision, compactRevision]]),
    json: () => ({ hash, hashRevision, compactRevision }),
    fields: () => fieldLines({ Hash: hash, "Hash revision": hashRevision, "Compact revision": compactRevision }),
  };
  await show(result);
  warnings.forEach(warn);
}
