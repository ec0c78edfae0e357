/** The well-behaved client beside the noise: writes, reads what it wrote, and afterwards looks for all of it through every server. */

import type { Client } from "../../../src/client/index.ts";
import type { Cluster } from "../../support/cluster.ts";
import type { Load } from "../../support/load.ts";
import { pause } from "../../support/wait.ts";

const WRITERS = 2;
/** It is about answers, not speed: the noise shall have the processors. */
const PACE_MS = 20;
const READ_EVERY_MS = 50;

export class Witness {
  private readonly cluster: Cluster;
  private readonly client: Client;
  private readonly load: Load;
  private readonly wrong: string[] = [];
  private readonly reading: Promise<void>;
  private stopped = false;

  /** Begins at once. */
  constructor(cluster: Cluster, name: string) {
    this.cluster = cluster;
    this.client = cluster.client();
    this.load = cluster.load({ writers: WRITERS, name, paceMs: PACE_MS });
    this.reading = this.read();
  }

  /** Acknowledged writes. */
  get writes(): number {
    return this.load.acknowledged.size;
  }

  /** Ends it; resolves with all that contradicts what it was told, and with how many of its writes the store holds. */
  async judge(): Promise<{ readonly problems: readonly string[]; readonly present: number }> {
    this.stopped = true;
    await Promise.all([this.reading, this.load.stop()]);
    const { acknowledged, refused, unknown } = this.load;
    const problems = [...this.wrong, ...[...refused].map(([key, { message }]) => `the write of ${key} was refused: ${message}`)];
    problems.push(...[...unknown.keys()].map((key) => `the outcome of the write of ${key} is unknown`));
    if (acknowledged.size === 0) {
      problems.push("no write of the well-behaved client was acknowledged");
    }
    let present = 0;
    for (const { index } of this.cluster.servers) {
      const found = await this.load.compareContents(this.cluster.clientOf(index));
      problems.push(...[...found.lost.map((key) => `${key} is lost`), ...found.others].map((text) => `server ${index}: ${text}`));
      present = found.present;
    }
    return { problems, present };
  }

  /** The newest write, again and again. */
  private async read(): Promise<void> {
    while (!this.stopped) {
      const newest = [...this.load.acknowledged].at(-1);
      if (newest !== undefined) {
        const [key, value] = newest;
        const found = await this.client.get(key).catch((error: unknown) => `(${String(error)})`);
        if (found !== value) {
          this.wrong.push(`a read of ${key} found ${found} in place of ${value}`);
        }
      }
      await pause(READ_EVERY_MS);
    }
  }
}
