/**
 * Loads the files of `synod` or `synodctl` as `require` does, and keeps their compiled code for the next start. It is built as CommonJS,
 * beside those files. Cached code is run unseen, so it counts only if nobody could have written it but this user or the program's owner.
 * A failure of the cache must never fail a command.
 *
 * Code is kept after use, so it has only the functions that have run: the others would cost time and memory at each start. An entry lists
 * the uses that it has seen, such as `synod get`, and a new use adds its functions. So no command is slow because another one came first.
 * Node's own cache is written only once. The executable holds the entries that its build has left, and keeps no others.
 */
import {
  accessSync,
  closeSync,
  constants,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { Script } from "node:vm";
import { heldFile, IS_EXECUTABLE } from "../../package/executable.ts";

const CACHE_FOLDER = "compile-cache";
const CHECKSUM_BYTES = 4;
const WRITABLE_BY_OTHERS = 0o022;

/** The cache of one file. On disk it is the code, a line break, the uses with commas between them, and a checksum. */
type Entry = { readonly uses: readonly string[]; readonly code: Buffer };
/** Where an entry is, and the checksum of what it is made from. */
type Place = { readonly path: string; readonly seed: number };
/** A file that this process has loaded. `entry` is what the cache had for it. */
type Loaded = { readonly script: Script; readonly place: Place; readonly entry: Entry | undefined };

const user = process.geteuid?.();
const owner = IS_EXECUTABLE ? undefined : statSync(__filename).uid;
const home = IS_EXECUTABLE ? join(process.execPath, "dist/synod") : __dirname;
const folder = IS_EXECUTABLE ? undefined : attempt(openFolder);
const modules = new Map<string, { exports: unknown }>();
/** The files that have been loaded since the last call of `keepCode`. */
const loaded: Loaded[] = [];

/** Returns the exports of a file of the program, such as `./main.cjs`, or of a module of Node. */
export function load(name: string): unknown {
  if (!name.startsWith("./")) {
    return require(name);
  }
  let module = modules.get(name);
  if (module === undefined) {
    const filename = join(home, name);
    module = { exports: {} };
    compile(name, filename).runInThisContext()(load, module, filename);
    modules.set(name, module);
  }
  return module.exports;
}

/** Adds the functions that have run to the cache, unless it has seen this use. A program must have a bounded number of uses. */
export function keepCode(use: string): void {
  const lacking = loaded.splice(0).filter(({ entry }) => !entry?.uses.includes(use));
  if (lacking.length === 0 || !attempt(isWritable)) {
    return;
  }
  for (const { script, place, entry } of lacking) {
    attempt(() => {
      const fresh = script.createCachedData();
      // In a long run, V8 drops the code of functions that it no longer needs.
      const code = entry !== undefined && entry.code.length > fresh.length ? entry.code : fresh;
      writeEntry(place, { uses: [...(entry?.uses ?? []), use], code });
    });
  }
}

function compile(name: string, path: string): Script {
  const source = heldFile(path) ?? readFileSync(path);
  const filename = name; // it is cached with the code, which may run in another place
  const wrapped = `(function (require, module, __filename) {${source}\n})`;
  // Commands that get flags for Node run other code than the small ones, so they keep their own.
  const entryName = `${name}-${process.version}-${process.execArgv.length}`;
  if (folder === undefined) {
    const held = heldFile(join(home, CACHE_FOLDER, entryName));
    return new Script(wrapped, { filename, cachedData: held && parseEntry(held).code });
  }
  // V8 notices neither damage nor a changed source of the same length.
  const place = { path: join(folder, entryName), seed: crc32(source, crc32(process.execPath)) };
  const entry = attempt(() => readEntry(place));
  const script = new Script(wrapped, { filename, cachedData: entry?.code });
  loaded.push({ script, place, entry: script.cachedDataRejected ? undefined : entry });
  return script;
}

/** The cache's folder, if it is safe to use. Root makes none in a user's installation, which that user could then not remove. */
function openFolder(): string | undefined {
  const { NODE_COMPILE_CACHE: named, NODE_DISABLE_COMPILE_CACHE: isDisabled } = process.env;
  if (isDisabled || user === undefined) {
    return undefined;
  }
  const path = named ? join(named, "synod") : join(home, CACHE_FOLDER);
  if (named || user === owner) {
    mkdirSync(path, { recursive: true, mode: 0o755 });
  }
  return isTrusted(statSync(path)) ? path : undefined;
}

function isTrusted({ uid, mode }: Stats): boolean {
  return (uid === user || uid === owner) && (mode & WRITABLE_BY_OTHERS) === 0;
}

/** Throws if the folder is read-only. */
function isWritable(): boolean {
  if (folder === undefined || statSync(folder).uid !== user) {
    return false;
  }
  accessSync(folder, constants.W_OK);
  return true;
}

/** Throws if there is no such file, or if it is too short for a checksum. */
function readEntry({ path, seed }: Place): Entry | undefined {
  const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    if (!isTrusted(fstatSync(file))) {
      return undefined;
    }
    const bytes = readFileSync(file);
    const body = bytes.subarray(0, -CHECKSUM_BYTES);
    return bytes.readUInt32LE(body.length) === crc32(body, seed) ? parseEntry(bytes) : undefined;
  } finally {
    closeSync(file);
  }
}

function parseEntry(bytes: Buffer): Entry {
  const body = bytes.subarray(0, -CHECKSUM_BYTES);
  const codeEnd = body.lastIndexOf("\n");
  return { code: body.subarray(0, codeEnd), uses: body.toString("utf8", codeEnd + 1).split(",") };
}

/** A reader that comes during the write finds a wrong checksum. */
function writeEntry({ path, seed }: Place, { uses, code }: Entry): void {
  const body = Buffer.concat([code, Buffer.from(`\n${uses.join(",")}`)]);
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(crc32(body, seed));
  rmSync(path, { force: true });
  writeFileSync(path, Buffer.concat([body, checksum]), { flag: "wx", mode: 0o644 });
}

/** The module is loaded on demand: it is large, and a command that starts twice would load it twice. */
function crc32(data: string | Buffer, seed?: number): number {
  return process.getBuiltinModule("node:zlib").crc32(data, seed);
}

/** Undefined if `work` fails, as on a read-only or full disk. The command then only starts more slowly. */
function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
