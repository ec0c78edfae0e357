/** Reads up.json, in which `synod up` lists its running processes. */

import { realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import { readInput } from "../terminal/input/file.ts";
import { isRunning, type ProcessRecord } from "../terminal/process-record.ts";

export const UP_NAME = "up.json";

/** The content of up.json. */
export type UpFile = {
  /** The path and the inode of the directory. A copy has neither. Absent in the files of earlier releases. */
  readonly place?: readonly string[];
  readonly up: ProcessRecord;
  readonly servers: ReadonlyArray<ProcessRecord & { readonly number: number }>;
};

/** The recorded processes; undefined if the file is missing, unreadable, or a copy. */
export function readUpFile(dataDir: string): UpFile | undefined {
  const parsed = parseJson(join(dataDir, UP_NAME));
  return isUpFile(parsed) && placeOf(dataDir).some((sign) => parsed.place?.includes(sign) ?? true) ? parsed : undefined;
}

export function placeOf(dataDir: string): readonly string[] {
  const { dev, ino } = statSync(dataDir, { bigint: true });
  return [realpathSync(dataDir), `${dev}:${ino}`];
}

/** The processes of `file` that still run. */
export function stillRunning(file: UpFile | undefined): { readonly up: ProcessRecord | undefined; readonly servers: UpFile["servers"] } {
  return {
    up: file !== undefined && isRunning(file.up) ? file.up : undefined,
    servers: file?.servers.filter(isRunning) ?? [],
  };
}

export function parseJson(path: string): unknown {
  try {
    return JSON.parse(readInput(path, "settings").toString());
  } catch {
    return undefined; // absent or damaged; the caller decides whether that matters
  }
}

function isUpFile(value: unknown): value is UpFile {
  const { up, servers } = Object(value);
  return isProcess(up) && Array.isArray(servers) && servers.every((server) => isProcess(server) && isPositive(server.number));
}

function isProcess(value: unknown): boolean {
  const { pid, token } = Object(value);
  return isPositive(pid) && typeof token === "string";
}

export function isPositive(value: number): boolean {
  return Number.isSafeInteger(value) && value > 0;
}
