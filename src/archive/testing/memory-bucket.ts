import type { Bucket, StoredObject } from "../bucket/bucket.ts";

/** Its objects can be changed without a disk. Its pages are short, so that small archives have several. */
export class MemoryBucket implements Bucket {
  readonly url = "memory";
  readonly objects: Map<string, Uint8Array>;
  pageObjects = 5;

  constructor(objects: Iterable<readonly [string, Uint8Array]> = []) {
    this.objects = new Map(objects);
  }

  async put(name: string, bytes: Uint8Array) {
    this.objects.set(name, bytes);
    return { isVersioned: false };
  }

  async get(name: string) {
    return this.objects.get(name);
  }

  async delete(name: string) {
    this.objects.delete(name);
  }

  async folders() {
    return [...new Set([...this.objects.keys()].flatMap((name) => (name.includes("/") ? name.slice(0, name.indexOf("/")) : [])))].sort();
  }

  /** Like S3, it makes each page when it is asked for. */
  async *pages(prefix: string, after = ""): AsyncGenerator<readonly StoredObject[]> {
    for (let cursor: string | undefined = after; cursor !== undefined;) {
      const from: string = cursor;
      const names = [...this.objects.keys()].filter((name) => name.startsWith(prefix) && name > from).sort();
      cursor = names.length > this.pageObjects ? names[this.pageObjects - 1] : undefined;
      yield names.slice(0, this.pageObjects).map((name) => ({ name, size: this.objects.get(name)?.length ?? 0 }));
    }
  }
}
