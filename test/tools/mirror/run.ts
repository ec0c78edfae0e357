/** An exact mirror inside the test's process, where its minutes and hours can be shortened. */
import { match } from "node:assert/strict";
import { Caller } from "../../../src/client/calls/caller.ts";
import { keepAlive } from "../../../src/client/waiting.ts";
import { mirrorExactly } from "../../../src/mirror/exact.ts";
import { PACE } from "../../../src/mirror/mirror.ts";
import { realPorts } from "../../../src/mirror/ports.ts";
import { newMirrorStatus } from "../../../src/mirror/status.ts";
import type { REMEDIES } from "../../../src/mirror/stops.ts";
import { Hopeless, PATIENCE_MS, until, within } from "../../support/wait.ts";
import type { Store } from "./stores.ts";

export class Run {
  readonly status = newMirrorStatus();
  output = "";
  private result: string | undefined;
  private readonly ended: Promise<string>;
  private readonly ending = new AbortController();

  /** A store stands for the address of its first server. */
  constructor(from: Store | string, to: Store | string, pace: Partial<typeof PACE> = {}) {
    const callerOf = (store: Store | string): Caller => new Caller(typeof store === "string" ? store : store.servers.endpoint(0));
    const [source, target] = [callerOf(from), callerOf(to)];
    const say = (line: string): void => {
      this.output += `${line}\n`;
    };
    const options = {
      status: this.status,
      pace: { ...PACE, unseenMsMax: PATIENCE_MS, restartMs: 100, ...pace },
      signal: this.ending.signal,
      say,
      note: say,
    };
    this.ended = keepAlive(mirrorExactly({ ...realPorts(source, target), ...options }))
      .then(() => "done", String)
      .then(async (result) => {
        this.result = result;
        await Promise.all([source.close(), target.close()]);
        return result;
      });
  }

  /** Waits for a condition, during which the mirror must run. */
  async until(what: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
    await until(what, async () => {
      if (this.result !== undefined) {
        throw new Hopeless(`before ${what}: ${this.output}${this.result}`);
      }
      return (await isMet()) || null;
    }).catch((cause: unknown) => Promise.reject(new Error(this.output, { cause })));
  }

  says(pattern: RegExp): Promise<void> {
    return this.until(`${pattern}`, () => pattern.test(this.output));
  }

  async reaches(source: Store): Promise<void> {
    const revision = await source.revision();
    await this.says(/^Following/m);
    await this.until(`revision ${revision}`, () => this.status.revision >= revision);
  }

  async ends(how: keyof typeof REMEDIES | "done", reason = /./): Promise<void> {
    const result = await within(`the end: ${how}`, this.ended).finally(() => this.ending.abort());
    match(result, new RegExp(`^${how}$|\\(${how}\\)`));
    match(result, reason);
  }

  async stop(): Promise<void> {
    this.ending.abort();
    await this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
