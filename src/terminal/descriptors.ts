/** The open files that this process was given besides stdin, stdout and stderr, as by `3<file` or `<(command)`. Only Linux shows them. */

const { existsSync, lstatSync, readdirSync, readlinkSync } = process.getBuiltinModule("node:fs");

const FOLDER = "/proc/self/fd";

type Open = { readonly descriptor: number; readonly target: string; readonly mode: number };

/** It also finds the files and sockets that the program has opened by now. Undefined if the system does not tell. */
export function givenDescriptors(): readonly number[] | undefined {
  if (!existsSync(FOLDER)) {
    return undefined;
  }
  const open = readdirSync(FOLDER).flatMap(describe);
  // Node's are for events, or pipes of which it has both ends.
  const isOfNode = (own: Open): boolean =>
    own.target.startsWith("anon_inode:") ||
    (own.target.startsWith("pipe:") && open.some(({ target, mode }) => target === own.target && mode !== own.mode));
  return open.filter((one) => one.descriptor > 2 && !isOfNode(one)).map(({ descriptor }) => descriptor);
}

function describe(name: string): readonly Open[] {
  try {
    return [{ descriptor: Number(name), target: readlinkSync(`${FOLDER}/${name}`), mode: lstatSync(`${FOLDER}/${name}`).mode }];
  } catch {
    return []; // the listing's own
  }
}
