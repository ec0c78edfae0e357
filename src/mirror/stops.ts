/** Every reason for which the exact mirror stops, with its remedy. The manual has no list, so each error must say all. */
import { CliError, EXIT } from "../terminal/errors.ts";

/** The command fills in the flags that reach each store. */
export const LIFT_TARGET = "synod fence --lift TARGET";
export const LIFT_SOURCE = "synod fence --lift SOURCE";

const ANEW =
  "a new snapshot of the source: restore the target from it with --bump-revision 0, and start the mirror again\n" +
  "If etcd's own etcdutl restores for a Synod, start that server with --keep-revisions=true instead.";
const AGAIN = "start the mirror again\nIf a lease has run out in the target by then, it needs a new snapshot.";
const STAKES = "While an old server runs, its clients read stale values, and keep locks that the new cluster gives to others.";
const SWITCH = "Then switch the clients, if you have not, before the shortest lease runs out.";
const MAKE_SURE = `make sure yourself that each old server is down, and stays down\n${STAKES}\n${SWITCH}`;

/** By the name that the error shows. */
export const REMEDIES = {
  "same-store": "only the old members in --endpoints, and only the new ones as the destination",
  "not-a-copy": ANEW,
  "target-written": `${ANEW}\nKeep clients off the target, and never pause the mirror for longer than the shortest lease.`,
  "target-fenced": `${LIFT_TARGET}\nif it was restored from the snapshot of a fenced store; then ${AGAIN}`,
  "target-full": `raise the target's quota, or compact and defragment it; disarm its alarm, and ${AGAIN}`,
  "too-large": `raise --max-request-bytes or --max-txn-ops on the target, and ${AGAIN}`,
  denied: "a login with the role root: --user for the source, --dest-user for the target",
  refused: `the log of that server; remove the cause, and ${AGAIN}`,
  compacted: ANEW,
  "source-changed": ANEW,
  "key-twice": ANEW,
  "lease-differs": `start the mirror again when that lease has ended, or take ${ANEW}`,
  "lease-too-short": `give the target the source's --election-timeout, and ${AGAIN}`,
  "lease-cut":
    `give the target --feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true, and ${AGAIN}\n` +
    "Before etcd 3.6, the flags are --experimental-enable-lease-checkpoint and --experimental-enable-lease-checkpoint-persist.",
  "users-changed": `${ANEW}\nFirst make sure that the change was meant: anybody can change the users of a fenced etcd.`,
  "fence-lifted": `keep the clients on the source, and ${AGAIN}`,
  "early-write": `if you have switched the clients, stop every old server now: they serve stale reads, and renew locks\nIf not, lift the fence:\n${LIFT_SOURCE}\nThen take ${ANEW}`,
  "end-unseen": `keep clients off the target, start the old servers, and ${AGAIN}`,
  "old-server-back": `stop it now through its service manager, and keep it from starting, as with systemctl disable --now\n${STAKES}\n${SWITCH}`,
  "end-unclear": MAKE_SURE,
  interrupted: "start the mirror again before the shortest lease runs out, unless you have switched the clients",
} as const;

/** For the stops that need another remedy once the old servers have stopped. That of `old-server-back` is for a lifted fence. */
export const LATER_REMEDIES = {
  interrupted: MAKE_SURE,
  "target-written": `if you have switched the clients, leave them there: each lease that ran out is lost, with its keys\nIf not, take ${ANEW}`,
  "old-server-back":
    "if you have switched the clients, stop every old server now, and keep its data: the target lacks those writes\n" +
    `If not, keep the clients on the source, start all old servers, and ${AGAIN}`,
} as const;

/** The error that ends the mirror. */
export function stop(name: keyof typeof REMEDIES, reason: string, cause?: unknown): CliError {
  const exitCode = name === "interrupted" ? EXIT.unhealthy : EXIT.error;
  return new CliError(`the mirror stopped (${name}): ${reason}`, { exitCode, hint: REMEDIES[name], cause });
}
