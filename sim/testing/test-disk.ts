/** The simulator's disk for unit tests. Operations take no time, so a test simply awaits them; everything else is SimDisk's. */
import { seedPrng } from "../../src/base/prng.ts";
import type { FileSystem } from "../../src/core/ports/file.ts";
import { SimDisk } from "../disk/sim-disk.ts";
import { SimFileSystem } from "../disk/sim-file-system.ts";
import { Engine, type Scheduled } from "../engine/engine.ts";
import { Host } from "../engine/host.ts";
import { Tally } from "../engine/tally.ts";
import { drain } from "./drain.ts";

class InstantEngine extends Engine {
  override after(_micros: number, work: () => void): Scheduled {
    queueMicrotask(work);
    return { cancel: () => {} };
  }
}

const INSTANT = new InstantEngine(drain);

/** A disk with one running process. */
export class TestDisk extends SimDisk {
  private onCrash = (): void => {};
  private process = this.spawn();

  /** `seed` decides what a crash or a power loss leaves. */
  constructor(seed = 1) {
    super({ engine: INSTANT, prng: seedPrng(seed), speeds: { diskMin: 0, diskMax: 0 }, tally: new Tally() });
  }

  /** The File port of the running process. */
  fileSystem(): FileSystem {
    return new SimFileSystem(this, this.process);
  }

  /** Kills the process and starts another, which sees all that was written, synced or not. */
  kill(): void {
    this.process.kill();
    this.left();
    this.process = this.spawn();
  }

  /** Cuts the power during the `count`th change that `work` makes to the disk. */
  async losePowerAt(count: number, work: () => Promise<unknown>): Promise<void> {
    this.process.planCrash({ boundary: null, count, after: false });
    await new Promise<void>((resolve, reject) => {
      this.onCrash = resolve;
      work().then(() => reject(new Error(`the work ended before change ${count}`)), reject);
    });
    this.kill();
    this.losePower();
  }

  /** A copy with everything synced, which a test can damage without losing the original. */
  clone(seed = 1): TestDisk {
    const clone = new TestDisk(seed);
    for (const [path, files] of this.copy()) {
      clone.place(path, files);
    }
    return clone;
  }

  private spawn(): Host {
    return new Host(INSTANT, { index: 0, life: 1 }, () => this.onCrash());
  }
}
