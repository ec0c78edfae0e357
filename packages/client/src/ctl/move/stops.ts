/** Every reason for which the exact mirror stops, with its remedy. docs/MIRRORING.md lists them. */
import { CliError, EXIT } from "../frame/errors.js";

const ANEW = "a new snapshot of the source: restore the target from it, and start the mirror again";
const AGAIN = "start the mirror again; it goes on where it was";

/** By the name that the error shows. */
export const REMEDIES = {
  "same-store": "only the old members in --endpoints, and only the new ones as the destination",
  "not-a-copy": ANEW,
  "target-written": `${ANEW}\nKeep clients off the target, and never pause the mirror for longer than the shortest lease.`,
  "target-fenced": `synod fence --lift --endpoints TARGET\nif it was restored from the snapshot of a fenced store; then ${AGAIN}`,
  "target-full": `raise the target's quota, or compact and defragment it; disarm its alarm, and ${AGAIN}`,
  "too-large": `raise --max-request-bytes or --max-txn-ops on the target, and ${AGAIN}`,
  denied: "a login with the role root: --user for the source, --dest-user for the target",
  refused: `the log of that server; remove the cause, and ${AGAIN}`,
  compacted: ANEW,
  "source-changed": ANEW,
  "key-twice": ANEW,
  "lease-differs": `start the mirror again when that lease has ended, or take ${ANEW}`,
  "users-changed": `${ANEW}\nFirst make sure that the change was meant: anybody can change the users of a fenced etcd.`,
  "fence-lifted": "keep the clients on the source, start the mirror again, and fence again",
  "early-write": "stop every old server now: they serve stale reads, and renew locks that the target gives away",
  "end-unseen": "start the old servers and the mirror again, and keep clients off the target meanwhile",
  interrupted: "start the mirror again before the shortest lease runs out, unless you have switched the clients",
} as const;

/** The error that ends the mirror. */
export function stop(name: keyof typeof REMEDIES, reason: string, cause?: unknown): CliError {
  const exitCode = name === "interrupted" ? EXIT.unhealthy : EXIT.error;
  return new CliError(`the mirror stopped (${name}): ${reason}`, { exitCode, hint: REMEDIES[name], cause });
}
