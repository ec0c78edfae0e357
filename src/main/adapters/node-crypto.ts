/** Node's hashes. bcrypt runs off the event loop, in one thread that exists only while it is needed. */
import { createHash, createHmac } from "node:crypto";
import { once } from "node:events";
import type { Worker } from "node:worker_threads";
import type { Crypto } from "../../core/ports/crypto.ts";
import type { BcryptJob } from "./bcrypt-worker.ts";
import { startThread } from "./own-programs.ts";

/** An idle thread ends after this, and gives back its 10 MB. */
const IDLE_MS = 30_000;

export class NodeCrypto implements Crypto {
  private worker: Worker | null = null;
  private idle: NodeJS.Timeout | undefined;

  sha256(text: string): Uint8Array {
    return createHash("sha256").update(text).digest();
  }

  hmac(key: Uint8Array, text: string): Uint8Array {
    return createHmac("sha256", key).update(text).digest();
  }

  async bcrypt(password: string, salt: string | number): Promise<string> {
    clearTimeout(this.idle);
    this.worker ??= startThread("bcrypt-worker");
    const { worker } = this;
    const ended = new AbortController();
    const onExit = (): void => ended.abort();
    worker.once("exit", onExit).ref();
    worker.postMessage({ password, salt } satisfies BcryptJob);
    try {
      const [hash] = await once(worker, "message", { signal: ended.signal });
      this.idle = setTimeout(() => this.close(), IDLE_MS).unref();
      return hash;
    } catch (error) {
      this.close();
      throw error;
    } finally {
      worker.off("exit", onExit).unref();
    }
  }

  /** A later `bcrypt` starts the thread again. */
  close(): void {
    clearTimeout(this.idle);
    void this.worker?.terminate();
    this.worker = null;
  }
}
