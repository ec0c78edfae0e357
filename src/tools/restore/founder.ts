/** What `synod restore` and `synod snapshot restore` share: each member restores the same file, and they bootstrap a cluster together. */
import { counted } from "../../base/quantities.ts";
import type { restoreAsFounder } from "../../main/files/last-resort.ts";
import { type Flags, isSet } from "../../terminal/flags.ts";
import { clearProgress, progressLine } from "../../terminal/output/progress.ts";
import { interruption } from "../../terminal/signals.ts";
import { inputPath, reading } from "../backup/input.ts";

type Options = Omit<Parameters<typeof restoreAsFounder>[0], "path" | "skipHashCheck"> & {
  /** The sentence that tells the operator what to do next. */
  readonly next: string;
};

/** Makes one member's data directory from `file`, and reports it. Resolves to the warnings, which the caller prints. */
export async function restoreAndReport(file: string, flags: Flags, { next, ...options }: Options): Promise<readonly string[]> {
  const path = inputPath(file);
  const { restoreAsFounder } = await import("../../main/files/last-resort.ts");
  const { onUnpacked, onProgress } = reading();
  const { store, fingerprint, outlook, warnings } = await restoreAsFounder(
    { ...options, path, skipHashCheck: isSet(flags, "skipHashCheck"), onProgress, onWritten: progressLine("Writing") },
    { onUnpacked, catchSignals: interruption },
  ).finally(clearProgress);
  const made = `Made ${options.to}: snapshot ${fingerprint}, revision ${store.revision}, ${counted(store.stats().keys, "key")}.`;
  process.stdout.write(`${made}\n${next}\n${outlook}\n`);
  return warnings;
}
