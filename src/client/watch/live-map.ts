/** The result of `Store.live`: a real Map of the values in a `Mirror`. A listener that throws must never stop it. */
import type { Change, Live, RequestOptions, Revision } from "../api.ts";
import { checked, REQUEST } from "../fields.ts";
import type { Mirror } from "./mirror.ts";

export class LiveMap<V> extends Map<string, V> implements Live<V> {
  readonly #mirror: Mirror<V>;

  constructor(mirror: Mirror<V>) {
    super();
    for (const entry of mirror.entries.values()) {
      if (entry !== undefined) {
        this.set(entry.key, entry.value);
      }
    }
    this.#mirror = mirror;
    mirror.listeners.add((changes) => {
      for (const change of changes) {
        if (change.type === "put") {
          this.set(change.key, change.value);
        } else {
          this.delete(change.key);
        }
      }
    });
  }

  get revision(): Revision {
    return this.#mirror.revision;
  }

  get isCurrent(): boolean {
    return this.#mirror.isCurrent;
  }

  async catchUp(revision?: Revision, options: RequestOptions = {}): Promise<void> {
    await this.#mirror.catchUp(revision, checked(REQUEST, options));
  }

  onChange(listener: (changes: ReadonlyArray<Change<V>>) => void): () => void {
    const guarded: typeof listener = (changes) => {
      try {
        if (changes.length > 0) {
          listener(changes);
        }
      } catch (error) {
        // An uncaught exception, as from any other event listener.
        queueMicrotask(() => {
          throw error;
        });
      }
    };
    this.#mirror.listeners.add(guarded);
    return () => void this.#mirror.listeners.delete(guarded);
  }

  async close(): Promise<void> {
    this.#mirror.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
