/** Appends to `log_file`, and rotates it. Rotated files have etcd's names, so those that etcd left are cleared away too. */
import {
  closeSync,
  constants,
  createReadStream,
  createWriteStream,
  existsSync,
  openSync,
  realpathSync,
  renameSync,
  statSync,
  writeSync,
} from "node:fs";
import { readdir, rm, stat } from "node:fs/promises";
import { join, parse } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import type { ServerConfig } from "../core/server/terms/config.ts";

/** As etcd makes its log file, so that collectors under another user can read it. */
const FILE_MODE = 0o644;
const STAMP = /^-(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3})/;

export type Rotation = Pick<ServerConfig, "logRotateBytes" | "logRotateKeep" | "logRotateKeepMs" | "logRotateGzip">;

/** The last clean-up. They run one after another, because several loggers may share a file. */
let cleaning: Promise<void> = Promise.resolve();

/** Opens the file for each line, so that logrotate needs no signal. A pipe without a reader fails, and does not block the server. */
export function append(path: string, line: string, mode = FILE_MODE): void {
  const file = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NONBLOCK, mode);
  try {
    writeSync(file, line);
  } finally {
    closeSync(file);
  }
}

/** Moves a full file aside at once. Resolves when old files are deleted or compressed. */
export async function rotateIfFull(given: string, rotation: Rotation, now: Date): Promise<void> {
  const stats = rotation.logRotateBytes === 0 ? undefined : statSync(given);
  if (!stats?.isFile() || stats.size < rotation.logRotateBytes) {
    return;
  }
  const path = realpathSync(given);
  const { dir, name, ext } = parse(path);
  const rotated = join(dir, `${name}-${now.toISOString().slice(0, -1).replaceAll(":", "-")}${ext}`);
  if (!existsSync(rotated) && !existsSync(`${rotated}.gz`)) {
    renameSync(path, rotated);
    append(path, "", stats.mode);
    const clean = () => cleanUp(path, rotation, now);
    cleaning = cleaning.then(clean, clean);
    await cleaning;
  }
}

async function cleanUp(path: string, { logRotateKeep, logRotateKeepMs, logRotateGzip }: Rotation, now: Date): Promise<void> {
  const { dir, name, ext } = parse(path);
  const times = new Map<string, number>();
  for (const entry of (await readdir(dir)).sort().reverse()) {
    const [stamp, ...time] = STAMP.exec(entry.slice(name.length)) ?? [];
    const plain = `${name}${stamp}${ext}`;
    if (stamp !== undefined && (entry === plain || entry === `${plain}.gz`)) {
      times.set(join(dir, plain), Date.parse(`${time.join(":")}Z`));
    }
  }
  // The oldest come first: deleting them makes room to compress the others.
  for (const [newer, [file, time]] of [...[...times].entries()].reverse()) {
    if ((logRotateKeep > 0 && newer >= logRotateKeep) || (logRotateKeepMs > 0 && now.getTime() - time > logRotateKeepMs)) {
      await rm(file, { force: true });
      await rm(`${file}.gz`, { force: true });
    } else if (logRotateGzip === "true" && existsSync(file)) {
      const { mode } = await stat(file);
      await pipeline(createReadStream(file), createGzip(), createWriteStream(`${file}.gz`, { mode }));
      await rm(file);
    }
  }
}
