/** The flags that `synod top` and `synod du` share. */

import { DEPTH_MAX } from "../../base/folders.ts";
import { badArgument } from "../../terminal/errors.ts";
import { type Flags, numberFlag, textFlag } from "../../terminal/flags.ts";
import { isTerminal } from "../../terminal/output/screen.ts";

const DEPTH = 2;

export function depthOf(flags: Flags, min: number): number {
  const depth = numberFlag(flags, "depth", min) ?? DEPTH;
  if (depth > DEPTH_MAX) {
    throw badArgument(`--depth is '${depth}'; expected at most ${DEPTH_MAX}`, `--depth ${DEPTH_MAX}`);
  }
  return depth;
}

export function wantsJson(flags: Flags): boolean {
  const format = textFlag(flags, "writeOut");
  return format === "json" || (format !== "table" && !isTerminal());
}
