/** The prompt's WATCH: announces the changes below one prefix, while further commands run. */
import { EventEmitter, once } from "node:events";
import type { StoreClient } from "../../client/client.ts";
import { prefixSpan } from "../../client/wire/keys.ts";
import { toCliError } from "../../connect/synod-failures.ts";
import { EXIT } from "../../terminal/errors.ts";
import { bytesOf, harmless } from "../../terminal/output/text.ts";
import { readableLine } from "../keys/watch.ts";

/** How long a write of the prompt waits for its own change to be shown. */
const SHOWN_MS_MAX = 5000;

export class PromptWatch {
  /** Resolves with an exit status when the watch is stopped or has failed. */
  readonly ended: Promise<number>;
  private readonly prefix: string;
  private readonly stopped = new AbortController();
  private readonly progress = new EventEmitter();
  /** The newest revision whose changes were shown. */
  private revision: number;

  /** Begins after `revision`. */
  constructor(client: StoreClient, prefix: string, revision: number, announce: (line: string) => void) {
    this.prefix = prefix;
    this.revision = revision;
    this.ended = this.follow(client, announce);
  }

  /** Waits until a write to `key` was shown, so that a script which ends after it has its line. */
  async shown(key: string, revision: number, signal: AbortSignal): Promise<void> {
    const end = AbortSignal.any([signal, this.stopped.signal, AbortSignal.timeout(SHOWN_MS_MAX)]);
    while (key.startsWith(this.prefix) && this.revision < revision && !end.aborted) {
      await Promise.allSettled([once(this.progress, "shown", { signal: end })]);
    }
  }

  stop(): void {
    this.stopped.abort();
  }

  private async follow(client: StoreClient, announce: (line: string) => void): Promise<number> {
    const { signal } = this.stopped;
    const request = { ...prefixSpan(bytesOf(this.prefix)), startRevision: this.revision + 1, prevKv: true };
    try {
      for await (const { events } of client.core.watches.follow(request, { signal, inParts: true })) {
        for (const event of events) {
          announce(readableLine(event).painted);
          this.revision = event.kv.modRevision;
        }
        this.progress.emit("shown");
      }
    } catch (error) {
      if (!signal.aborted && !client.core.closing.aborted) {
        const { message, exitCode } = toCliError(error);
        announce(`The watch has ended: ${harmless(message)}`);
        return exitCode;
      }
    } finally {
      this.stop();
    }
    return EXIT.ok;
  }
}
