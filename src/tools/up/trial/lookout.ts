/** Polls all servers for the coordinator and the voters, for as long as that is needed. It waits for a slow server only to find the coordinator. */
import { setTimeout as delay } from "node:timers/promises";
import type { StatusResponse } from "../../../api/gen/admin_pb.js";
import type { AdminClient } from "../../common/admin-client.js";
import type { Cluster } from "../cluster.js";

const LOOK_EVERY_MS = 250;
/** The wait for a status doubles while late answers hide the coordinator, and halves again. */
const STATUS_MS_MIN = 250;
const STATUS_MS_MAX = 8000;

export class Lookout {
  /** The newest status of a coordinator, or else of the server with the newest membership; null before any answer. */
  view: StatusResponse | null = null;
  /** The server that coordinates, as `synod up` counts them; 0 if none does. */
  coordinator = 0;
  private readonly cluster: Cluster;
  private readonly client: AdminClient;
  private isLooking = false;
  private statusMs = STATUS_MS_MIN;

  constructor(cluster: Cluster, client: AdminClient) {
    this.cluster = cluster;
    this.client = client;
  }

  /** Polls while `isWanted` holds. `onCoordinator` is called for each new coordinator. */
  async watch(isWanted: () => boolean, onCoordinator: (number: number) => void): Promise<void> {
    if (this.isLooking) {
      return; // the running loop continues
    }
    this.isLooking = true;
    while (isWanted()) {
      const before = this.coordinator;
      await this.look();
      if (this.coordinator !== before && this.coordinator !== 0) {
        onCoordinator(this.coordinator);
      }
      await delay(LOOK_EVERY_MS);
    }
    this.isLooking = false;
    this.coordinator = 0; // without polling the value would go stale
  }

  private async look(): Promise<void> {
    const asked = this.cluster.running.filter(({ isPaused }) => !isPaused);
    const answers = await Promise.all(
      asked.map(({ planned }) => this.client.status({ endpoint: planned.clientAddress, timeoutMs: this.statusMs }).catch(() => null)),
    );
    const known = answers.filter((answer) => answer !== null);
    // A server that was cut off may briefly believe that it still coordinates, so the higher ballot wins.
    const [first] = known.filter(({ role, blocked }) => role === "coordinator" && blocked === "").sort((a, b) => roundOf(b) - roundOf(a));
    const [newest] = known.toSorted((a, b) => Number((b.configuration?.epoch ?? 0n) - (a.configuration?.epoch ?? 0n)));
    const late = first === undefined ? asked.filter((_, index) => answers[index] === null) : [];
    this.statusMs = late.length > 0 ? Math.min(STATUS_MS_MAX, this.statusMs * 2) : Math.max(STATUS_MS_MIN, this.statusMs / 2);
    if (late.some(({ planned }) => planned.number === this.coordinator)) {
      return; // it runs, and nobody has taken its place
    }
    this.view = first ?? newest ?? this.view;
    this.coordinator = this.cluster.plan.servers.find(({ paxosAddress }) => paxosAddress === first?.paxosAddress)?.number ?? 0;
  }
}

function roundOf({ ballot }: StatusResponse): number {
  return Number.parseInt(ballot, 10);
}
