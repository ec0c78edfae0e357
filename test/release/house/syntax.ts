import type { SourceFile } from "typescript/ast";
import { API } from "typescript/sync";
import { root, type Text } from "./texts.ts";

/** The compiler is a process, which ends with this one. */
const compiler = new API({ cwd: root });

/** The syntax tree of a source. */
export function parse({ path, text }: Text): SourceFile {
  return compiler.createSourceFile(path, text).sourceFile;
}
