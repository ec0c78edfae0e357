/** The npm package etcd3. It is not a dependency: SYNOD_NPM_ETCD3 names a folder into which it was installed (`.ci/run` does that). */
import type { EventEmitter } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";

const FOLDER = process.env["SYNOD_NPM_ETCD3"];
/** The reason to skip what needs the package, or false. */
export const LACKS_ETCD3 =
  FOLDER === undefined && "SYNOD_NPM_ETCD3 names no folder with the npm package etcd3 (npm install --prefix FOLDER etcd3@1.1.2)";

type Value = { value(value: string): Promise<unknown> };
type Lock = { acquire(): Promise<Lock>; release(): Promise<void>; do<T>(work: () => Promise<T>): Promise<T> };
type Campaign = EventEmitter & { wait(): Promise<Campaign>; resign(): Promise<void> };
type Ranged = { strings(): Promise<Record<string, string>>; keys(): Promise<string[]>; sort(by: "Key", order: "Descend"): Ranged };
type Watcher = EventEmitter & { cancel(): Promise<void> };
type Watching = { create(): Promise<Watcher>; watcher(): Watcher; startRevision(revision: string): Watching };
/** As much of the package as is used here. */
export type Etcd3 = {
  put(key: string): Value;
  get(key: string): { string(): Promise<string | null> };
  getAll(): { prefix(prefix: string): Ranged };
  delete(): { key(key: string): { exec(): Promise<{ deleted: string }> } };
  if(
    key: string,
    column: "Create" | "Value",
    compares: "==",
    value: number | string,
  ): { then(operation: unknown): { commit(): Promise<{ succeeded: boolean }> } };
  watch(): { prefix(prefix: string): Watching };
  stm(): { transact<T>(body: (tx: Pick<Etcd3, "get" | "put">) => Promise<T>): Promise<T> };
  lease(seconds: number): EventEmitter & { put(key: string): Value; revoke(): Promise<void> };
  lock(name: string): Lock;
  election(name: string): {
    campaign(value: string): Campaign;
    observe(): Promise<EventEmitter & { leader(): string | undefined; cancel(): Promise<void> }>;
  };
  close(): void;
};

type Options = { hosts: readonly string[]; auth?: { username: string; password: string } };

/** A new client. */
export function etcd3At(options: Options): Etcd3 {
  const { Etcd3 } = createRequire(join(FOLDER ?? "", "program.js"))("etcd3") as { Etcd3: new (options: Options) => Etcd3 };
  return new Etcd3(options);
}
