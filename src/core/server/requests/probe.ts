/**
 * Finds out whether a write sent to this server would be answered now, without making one. Pings cannot tell: they go to all peers, so
 * they are answered also when two links lead to each other's servers, and they pass the data that waits for a thin link.
 */
import { MICROS_A_MILLI } from "../../../base/time.ts";
import type { Clock } from "../../ports/clock.ts";
import { until } from "../lifecycle/waiting.ts";
import type { RequestMeter } from "../meters/request-meter.ts";
import type { ReadWaiter } from "./reads.ts";

/** A server that takes longer to answer is stuck, not busy. */
export const PROBE_MS = 5000;

type Probed = { readonly clock: Clock; read(waiter: ReadWaiter): void };

/**
 * A linearizable read takes a write's way to the coordinator and back, and waits as it does until all that is decided is applied here.
 * What it leaves out shows in the clients' own writes, if there are any.
 */
export async function takesWrites(server: Probed, meter: Pick<RequestMeter, "waitingMs">, withinMs: number): Promise<boolean> {
  const { clock } = server;
  const deadline = clock.nowMicros() + withinMs * MICROS_A_MILLI;
  const isRead = await new Promise<boolean>((resolve) => {
    server.read({ deadline, isProbe: true, answer: () => resolve(true), fail: () => resolve(false) });
  });
  const isWriting = (): boolean => meter.waitingMs < PROBE_MS;
  await until(clock, isWriting, (deadline - clock.nowMicros()) / MICROS_A_MILLI);
  return isRead && isWriting();
}
