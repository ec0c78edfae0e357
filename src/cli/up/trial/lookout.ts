/** Polls all servers for the coordinator and the voters, for as long as that is needed. It must never wait for a slow server. */
import { setTimeout as delay } from "node:timers/promises";
import type { StatusResponse } from "../../../gen/admin_pb.js";
import type { AdminClient } from "../../admin-client.js";
import type { Cluster } from "../cluster.js";

const LOOK_EVERY_MS = 250;
const STATUS_MS_MAX = 250;

export class Lookout {
  /** The newest status of a coordinator, or else of the server with the newest membership; null before any answer. */
  view: StatusResponse | null = null;
  /** The server that coordinates, as `synod up` counts them; 0 if none does. */
  coordinator = 0;
  private readonly cluster: Cluster;
  private readonly client: AdminClient;
  private isLooking = false;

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
      asked.map(({ planned }) => this.client.status({ endpoint: planned.clientAddress, timeoutMs: STATUS_MS_MAX }).catch(() => null)),
    );
    const known = answers.filter((answer) => answer !== null);
    // A server that was cut off may briefly believe that it still coordinates, so the higher ballot wins.
    const [first] = known.filter(({ role, blocked }) => role === "coordinator" && blocked === "").sort((a, b) => roundOf(b) - roundOf(a));
    const [newest] = known.toSorted((a, b) => Number((b.configuration?.epoch ?? 0n) - (a.configuration?.epoch ?? 0n)));
    this.view = first ?? newest ?? this.view;
    this.coordinator = this.cluster.plan.servers.find(({ paxosAddress }) => paxosAddress === first?.paxosAddress)?.number ?? 0;
  }
}

function roundOf({ ballot }: StatusResponse): number {
  return Number.parseInt(ballot, 10);
}
