/** Raises, reads and lifts the fence of an etcd or a Synod. It prints nothing, and must never call a store fenced that takes writes. */
import { FENCE_ID } from "../base/fence.ts";
import { hasServerCode } from "../client/calls/call-error.ts";
import type { Caller } from "../client/calls/caller.ts";
import { hasCode } from "../client/checks.ts";
import { KV, Lease, Maintenance } from "../client/wire/etcd.ts";
import { FIRST_KEY } from "../client/wire/keys.ts";
import { ALARM_TYPES, Authentication, DEACTIVATE, Upkeep } from "../connect/wire.ts";
import { CliError, EXIT } from "../terminal/errors.ts";
import type { Calls } from "./ports.ts";

const FENCE = { memberID: FENCE_ID, alarm: ALARM_TYPES.indexOf("CORRUPT") };
const ACTIVATE = 1;

/** Stops all writes, and gives the last revision. It may be repeated. `flags` follow each command in a hint: see `flagsAgain`. */
export async function raiseFence(caller: Caller, flags = ""): Promise<number> {
  await checkNoOtherAlarm(caller, flags);
  // Sent once: a second copy could arrive after the fence was lifted.
  await caller.writeOnce(Upkeep.alarm, { ...FENCE, action: ACTIVATE });
  const revision = await readFence(caller);
  if (revision === undefined) {
    const hint = `synod fence --lift${flags}\nthen fence again, and pause the jobs that raise or disarm alarms`;
    throw new CliError("the fence does not hold: a change of alarms has opened it", { exitCode: EXIT.serverError, hint });
  }
  return revision;
}

/** The last revision, or undefined if no fence stands. A listed alarm is not enough: in etcd 3.5 any change of NOSPACE opens the fence. */
export async function readFence(caller: Calls): Promise<number | undefined> {
  const { alarms } = await caller.read(Upkeep.alarm, {});
  if (!(alarms.some(isFence) && (await refusesWrites(caller)))) {
    return undefined;
  }
  return (await caller.read(KV.range, { key: FIRST_KEY, countOnly: true })).header.revision;
}

/** Ends the fence and no other alarm. False if there was none. */
export async function liftFence(caller: Caller): Promise<boolean> {
  const { alarms } = await caller.writeOnce(Upkeep.alarm, { ...FENCE, action: DEACTIVATE });
  return alarms.length > 0;
}

/** Throws if an alarm stands that is not the fence. Its end would open the fence of an etcd. */
export async function checkNoOtherAlarm(caller: Caller, flags = ""): Promise<void> {
  const other = (await caller.read(Upkeep.alarm, {})).alarms.find((alarm) => !isFence(alarm));
  if (other !== undefined) {
    throw new CliError(`member ${other.memberID.toString(16)} has the alarm ${ALARM_TYPES[other.alarm]}`, {
      exitCode: EXIT.serverError,
      hint: `synod alarm disarm${flags}\nafter you have removed the alarm's cause`,
    });
  }
}

/** What the operator must know before a fence. Up to 3.5, an alarm makes etcd drop the checks of rights on all that goes through its log. */
export async function fenceWarning(caller: Caller): Promise<string | undefined> {
  const { version } = await caller.read(Maintenance.status, {});
  // Before 3.5 no call tells whether users are on.
  const isAtRisk = version.startsWith("3.5.") ? (await caller.read(Authentication.status, {})).enabled : /^3\.[0-4]\./.test(version);
  return isAtRisk
    ? "while this etcd is fenced, anybody who can connect may change users and roles, and so become root, even without a login. " +
        "Keep the fence short and untrusted clients away, and check the users and roles afterwards."
    : undefined;
}

function isFence({ memberID, alarm }: typeof FENCE): boolean {
  return memberID === FENCE.memberID && alarm === FENCE.alarm;
}

/**
 * Asks each endpoint to revoke lease 0, which cannot exist. The request goes through the log, so a member that answers has applied the
 * last revision. Learners and members that are down take no writes, and are left out.
 */
async function refusesWrites(caller: Calls): Promise<boolean> {
  const { endpoints } = caller.settings;
  const answers = await Promise.all(endpoints.map((at) => caller.at(at, Lease.revoke, { id: 0n }).catch((error: unknown) => error)));
  if (answers.some((answer) => hasCode(answer, "lost"))) {
    return false;
  }
  const failures = answers.filter((answer) => !hasServerCode(answer, "fenced", "corrupt"));
  const doubt = failures.find((error) => !(hasCode(error, "connection") || hasServerCode(error, "learner")));
  if (doubt !== undefined || failures.length === answers.length) {
    throw doubt ?? failures[0];
  }
  return true;
}
