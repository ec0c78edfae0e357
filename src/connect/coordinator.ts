/** Reads a cluster as its coordinator sees it, and waits for a change to show there. Each function rejects with a `StoreError`. */
import { setTimeout as delay } from "node:timers/promises";
import type { StatusResponse } from "../api/gen/admin_pb.ts";
import { StoreError } from "../client/error.ts";
import type { AdminClient } from "./admin-client.ts";

/** The interval between status calls during a wait. Milliseconds. */
const POLL_MS = 200;

/** The last view of a wait. `isReached` is false if the time ran out. */
export type Waited = { readonly isReached: boolean; readonly view: StatusResponse };

/** `view` is the coordinator's or, if that gives none, the first that came. `self` is the id of the server that answered first. */
export async function findCoordinator(admin: AdminClient): Promise<{ readonly view: StatusResponse; readonly self: bigint }> {
  const first = await admin.status();
  admin.learn(first);
  const endpoint = first.members.find((member) => member.paxosAddress === first.coordinator)?.clientAddress;
  const other = first.role === "coordinator" || !endpoint ? first : await admin.status({ endpoint }).catch(() => first);
  return { view: other.role === "coordinator" ? other : first, self: first.replicaId };
}

/** The status of each known server that answers. */
export async function allAnswers(admin: AdminClient): Promise<readonly StatusResponse[]> {
  const asked = await Promise.allSettled(admin.endpoints.map((endpoint) => admin.status({ endpoint })));
  const answers = asked.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  return [...new Map(answers.map((status) => [status.paxosAddress, status])).values()];
}

/** Waits until the configuration of `slot`, or a newer one, is settled. */
export function waitUntilSettled(admin: AdminClient, slot: number, waitMs: number): Promise<Waited> {
  return waitUntil(admin, waitMs, (view) => view.decidedSlot >= BigInt(slot) && view.configuration?.settled === true);
}

/** Polls the coordinator until `reached` holds or the time is up. Failed calls are repeated. */
export async function waitUntil(
  admin: AdminClient,
  waitMs: number,
  reached: (view: StatusResponse) => boolean | Promise<boolean>,
): Promise<Waited> {
  const endsAt = performance.now() + waitMs;
  for (;;) {
    const found = await findCoordinator(admin).catch((error: unknown) => {
      if (!(error instanceof StoreError) || performance.now() >= endsAt) {
        throw error;
      }
    });
    if (found !== undefined) {
      const isReached = await reached(found.view);
      if (isReached || performance.now() >= endsAt) {
        return { isReached, view: found.view };
      }
    }
    await delay(POLL_MS);
  }
}
