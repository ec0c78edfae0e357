/**
 * etcd reads no variable if it has a file, while Synod lets variables beat the file. Units and images of etcd set ETCD_DATA_DIR and
 * ETCD_NAME regardless, and that must never start a server empty beside the data that its file names.
 */
import { existsSync } from "node:fs";
import { hasData } from "../../has-data.ts";
import type { Given } from "./given.ts";

/** Whether the file's directory has a member's data, and that of ETCD_DATA_DIR has no store of Synod. */
export function beatsVariables(file: Given, direct: Given): boolean {
  const [ofFile, other] = [file.get("data-dir")?.text, direct.get("data-dir")];
  if (ofFile === undefined || other?.origin.layer !== "environment" || other.text.startsWith("~")) {
    return false;
  }
  const hasStore = [other.text, `${other.text}/member`].some((folder) => existsSync(`${folder}/synod-format`));
  return ofFile !== other.text && !hasStore && hasData(ofFile);
}
