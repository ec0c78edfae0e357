/** The proto files of each release, as an image of `buf` beside this file. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { ROOT, type RunResult, runProgram } from "../../support/processes.js";
import { FOLDER } from "./record.js";

const SUFFIX = ".binpb.gz";

function buf(...words: readonly string[]): Promise<RunResult> {
  return runProgram(process.execPath, [join(ROOT, "node_modules/@bufbuild/buf/bin/buf"), ...words], { cwd: ROOT });
}

/** Records proto/ under the name of a release. */
export function writeImage(release: string): Promise<RunResult> {
  return buf("build", "--exclude-source-info", "--output", join(FOLDER, release + SUFFIX));
}

/** What `buf breaking` finds in proto/ against every recorded release, without the places. */
export async function protoBreaks(): Promise<readonly string[]> {
  const images = readdirSync(FOLDER).filter((name) => name.endsWith(SUFFIX));
  const runs = await Promise.all(images.map((image) => buf("breaking", "--against", join(FOLDER, image))));
  return runs.flatMap(({ stdout, stderr }) => `${stdout}${stderr}`.replace(/:\d+:\d+:/g, ": ").split("\n")).filter((line) => line !== "");
}
