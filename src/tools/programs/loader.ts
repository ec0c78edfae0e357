/**
 * Loads the files of `synod` or `synodctl` as `require` does, and keeps their compiled code for the next start. It is built as CommonJS,
 * beside those files. Cached code is run unseen, so it counts only if nobody could have written it but this user or the program's owner.
 * A failure of the cache must never fail a command.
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
import { crc32 } from "node:zlib";

const CHECKSUM_BYTES = 4;
const WRITABLE_BY_OTHERS = 0o022;

const user = process.geteuid?.();
const owner = statSync(__filename).uid;
const folder = attempt(openFolder);
const modules = new Map<string, { exports: unknown }>();

/** Returns the exports of a file of the program, such as `./main.cjs`, or of a module of Node. */
export function load(name: string): unknown {
  if (!name.startsWith("./")) {
    return require(name);
  }
  let module = modules.get(name);
  if (module === undefined) {
    const filename = join(__dirname, name);
    module = { exports: {} };
    compile(name, filename).runInThisContext()(load, module, filename);
    modules.set(name, module);
  }
  return module.exports;
}

function compile(name: string, filename: string): Script {
  const source = readFileSync(filename);
  const scriptOf = (cachedData?: Buffer) => new Script(`(function (require, module, __filename) {${source}\n})`, { filename, cachedData });
  if (folder === undefined) {
    return scriptOf();
  }
  // V8 rejects code that was compiled under other flags, so starts with different flags keep their own.
  const path = join(folder, `${name}-${process.version}-${process.execArgv.length}`);
  // V8 notices neither damage nor a changed source of the same length.
  const checksumOf = (code: Buffer): number => crc32(code, crc32(source, crc32(process.execPath)));
  const cached = attempt(() => readCode(path, checksumOf));
  const script = cached && scriptOf(cached);
  if (script?.cachedDataRejected === false) {
    return script;
  }
  return attempt(() => compileAndKeep(folder, path, scriptOf, checksumOf)) ?? script ?? scriptOf();
}

/** The cache's folder, if it is safe to use. Root makes none in a user's installation, which that user could then not remove. */
function openFolder(): string | undefined {
  const { NODE_COMPILE_CACHE: named, NODE_DISABLE_COMPILE_CACHE: isDisabled } = process.env;
  if (isDisabled || user === undefined) {
    return undefined;
  }
  const path = named ? join(named, "synod") : join(__dirname, "compile-cache");
  if (named || user === owner) {
    mkdirSync(path, { recursive: true, mode: 0o755 });
  }
  return isTrusted(statSync(path)) ? path : undefined;
}

function isTrusted({ uid, mode }: Stats): boolean {
  return (uid === user || uid === owner) && (mode & WRITABLE_BY_OTHERS) === 0;
}

function readCode(path: string, checksumOf: (code: Buffer) => number): Buffer | undefined {
  const file = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const bytes = isTrusted(fstatSync(file)) ? readFileSync(file) : Buffer.alloc(0);
    const code = bytes.subarray(0, -CHECKSUM_BYTES);
    return code.length > 0 && bytes.readUInt32LE(code.length) === checksumOf(code) ? code : undefined;
  } finally {
    closeSync(file);
  }
}

/** Compiles all functions, so that the cache serves every command. A reader that comes during the write finds a wrong checksum. */
function compileAndKeep(within: string, path: string, scriptOf: () => Script, checksumOf: (code: Buffer) => number): Script | undefined {
  if (statSync(within).uid !== user) {
    return undefined;
  }
  accessSync(within, constants.W_OK);
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  let script: Script;
  setFlagsFromString("--no-lazy");
  try {
    script = scriptOf();
  } finally {
    setFlagsFromString("--lazy");
  }
  const code = script.createCachedData();
  const checksum = Buffer.alloc(CHECKSUM_BYTES);
  checksum.writeUInt32LE(checksumOf(code));
  rmSync(path, { force: true });
  writeFileSync(path, Buffer.concat([code, checksum]), { flag: "wx", mode: 0o644 });
  return script;
}

/** Undefined if `work` fails, as on a read-only or full disk. The command then only starts more slowly. */
function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
