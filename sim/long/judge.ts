/** Follows what is true in a long seed, and runs each check at its time. */
import { splitPrng } from "../../src/base/prng.ts";
import { demandLeases, demandSessions, demandTokens } from "./checks/expiry.ts";
import { demandLevelCollections, demandLevelDisk } from "./checks/growth.ts";
import { demandEnoughHistory, demandNoSurplus } from "./checks/history.ts";
import { TimesCheck, type Truth } from "./checks/times.ts";
import { ELECTION_MS, type Load } from "./load.ts";
import { MINUTE } from "./plan.ts";
import type { Stage } from "./stage.ts";
import { Timeline } from "./timeline.ts";

/** Longer than a new coordinator needs for its first compaction, in both modes. */
const LOOK_EVERY_MS = 10 * MINUTE;
/** The questions about times and the walk of collections cost more, and come at every such look. */
const THOROUGH_EVERY = 18;

export class Judge {
  private readonly stage: Stage;
  private readonly truth: Truth;
  private readonly slots = new Timeline();
  private compacted = 0;

  constructor(stage: Stage, load: Load) {
    this.stage = stage;
    this.truth = { stage, load, revisions: new Timeline(), prng: splitPrng(stage.prng) };
  }

  start(): void {
    const { stage } = this;
    stage.cluster.engine.beforeEvent = () => this.follow();
    stage.api.spawn(async () => {
      for (let looks = 1; ; looks++) {
        const before = stage.coordinator;
        await stage.api.sleep(LOOK_EVERY_MS);
        if (stage.now > stage.lossAt + ELECTION_MS && before?.server === stage.coordinator?.server) {
          this.look();
          await (looks % THOROUGH_EVERY === 0 && this.lookThoroughly());
        }
      }
    });
  }

  private follow(): void {
    const { stage, truth } = this;
    for (const { server } of stage.cluster.machines) {
      if (server !== null) {
        const { revision, appliedSlot, compactedRevision } = server.store;
        truth.revisions.note(revision, stage.now);
        this.slots.note(appliedSlot, stage.now);
        if (compactedRevision > this.compacted) {
          this.compacted = compactedRevision;
          demandEnoughHistory(stage, truth.revisions, compactedRevision + 1);
        }
      }
    }
  }

  private look(): void {
    const { stage, truth } = this;
    const { coordinator } = stage;
    stage.demand("the cluster serves", coordinator !== undefined, () => "no server coordinates");
    if (coordinator !== undefined) {
      demandNoSurplus(stage, truth.revisions, coordinator);
      demandSessions(stage, truth.load, this.slots, coordinator);
      demandTokens(stage, truth.load, coordinator);
      demandLeases(stage, truth.load, coordinator);
    }
  }

  private async lookThoroughly(): Promise<void> {
    for (const member of this.stage.members(ELECTION_MS)) {
      demandLevelDisk(this.stage, member);
      demandLevelCollections(this.stage, member);
      await new TimesCheck(this.truth, member).run();
    }
  }
}
