/**
 * Makes the commands in our texts ready to paste. Sources and servers write `synod get`; the user may have to type `bin/synod get`,
 * `npx synod get` or `synodctl get`. It must never be applied to data.
 */
import { basename, delimiter, dirname, join, relative, sep } from "node:path";
import { shellWord } from "../base/shell-word.ts";

/** How a process was started. */
export type Start = {
  /** Absolute path of the script: `process.argv[1]`. */
  readonly script: string;
  readonly workingDir: string;
  /** The variable PATH. */
  readonly path: string;
};

/** The command that runs this program again from the same folder. */
export function commandName({ script, workingDir, path }: Start, program = "synod"): string {
  const folder = dirname(script);
  const name = basename(script);
  if (name !== program && !name.startsWith(`${program}-`)) {
    return program; // started by a program, such as a test, or under one of etcd's names
  }
  if (script === name) {
    return shellWord(name); // the executable was found on the PATH
  }
  // pnpm starts the script in its store, from a shell script in .bin or, if it is installed for everybody, on the PATH.
  if (folder.includes(`${sep}pnpm${sep}global${sep}`)) {
    return program;
  }
  const [outside = "", inStore] = folder.split(`${sep}node_modules${sep}.pnpm${sep}`);
  if (inStore !== undefined) {
    return `${workingDir}${sep}`.startsWith(`${outside}${sep}`)
      ? `pnpm ${program}`
      : shellWord(join(outside, "node_modules", ".bin", program));
  }
  // npx finds it from inside of the project only; elsewhere it would fetch whatever has that name.
  // On Windows, npm makes no links: the script starts in its package, which for a global install lies below a folder of the PATH.
  const [, project, inPackage] = /^(.*)[\\/]node_modules[\\/](?:\.bin|([^\\/]+)[\\/]bin)$/.exec(folder) ?? [];
  if (project !== undefined && `${workingDir}${sep}`.startsWith(`${project}${sep}`)) {
    return `npx ${program}`;
  }
  if (path.split(delimiter).some((entry) => entry === folder || (inPackage !== undefined && entry === project))) {
    return shellWord(name);
  }
  const near = relative(workingDir, script);
  const shown = near.startsWith("..") ? script : near.includes(sep) ? near : `.${sep}${near}`;
  return shellWord(shown);
}

export { shellWord };

let typedName = "synod";

/** Says which program this process is. Called once, before any text is printed. */
export function nameProgram(program: string): void {
  typedName = commandName({ script: process.argv[1] ?? "", workingDir: process.cwd(), path: process.env["PATH"] ?? "" }, program);
}

/** `text` with each command in it as it is typed here. What stands in single quotes, as `shellWord` writes them, is data. */
export function asTyped(text: string, name = typedName): string {
  return text.replace(/((?<!\w)'(?:'\\''|[^'\n])*')|(?<![\w./-])synod (?=[a-z[-])/g, (_, quoted?: string) => quoted ?? `${name} `);
}
