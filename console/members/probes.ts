/** Asks each server now and then whether it takes writes. That can take seconds, so no round of statuses waits for it. */
import type { StatusResponse } from "../../src/api/gen/admin_pb.ts";

/** The pause after a probe that has passed. */
const PAUSE_MS = 3000;

export class Probes {
  private readonly ask: (endpoint: string) => Promise<StatusResponse>;
  private readonly known = new Map<bigint, { readonly stuck: string | undefined; readonly dueAtMs: number }>();

  constructor(ask: (endpoint: string) => Promise<StatusResponse>) {
    this.ask = ask;
  }

  /** `status` with what the last probe of its server has found. Begins the next one if it is due. */
  addTo(status: StatusResponse, endpoint: string): StatusResponse {
    const id = status.replicaId;
    const { stuck, dueAtMs } = this.known.get(id) ?? { stuck: undefined, dueAtMs: 0 };
    if (performance.now() >= dueAtMs) {
      this.known.set(id, { stuck, dueAtMs: Number.POSITIVE_INFINITY });
      this.ask(endpoint).then(
        (answer) => this.known.set(id, { stuck: answer.stuck, dueAtMs: answer.stuck ? 0 : performance.now() + PAUSE_MS }),
        () => this.known.delete(id),
      );
    }
    return stuck === undefined ? status : { ...status, stuck };
  }
}
