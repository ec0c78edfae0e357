/** The flags that `synod top` and `synod du` share. */

import { DEPTH_MAX } from "../../base/folders.js";
import { badArgument } from "../../terminal/errors.js";
import { type Flags, numberFlag, textFlag } from "../../terminal/flags.js";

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
  return format === "json" || (format !== "table" && process.stdout.isTTY !== true);
}
