/** `lock` and `elect`, in the same queues as those of etcdctl. It must never give a lock back while the user's command still runs. */
import { EMPTY_BYTES } from "../base/bytes.ts";
import type { Lock } from "../client/api.ts";
import { isHandshakeRefused } from "../client/calls/call-error.ts";
import { hasCode, messageOf } from "../client/checks.ts";
import { bytes } from "../client/codecs.ts";
import type { Core } from "../client/core.ts";
import { StoreError } from "../client/error.ts";
import { confirm } from "../client/hold/lock.ts";
import { OLDEST, queueOf } from "../client/hold/queue.ts";
import { Scope } from "../client/scope.ts";
import { insist, keepAlive, linkedTo, NEVER, waitFor } from "../client/waiting.ts";
import type { Span } from "../client/wire/keys.ts";
import { explainRequest } from "../connect/failures.ts";
import { isClusterRefusal } from "../connect/refusals.ts";
import { LazyKV } from "../connect/wire.ts";
import { badArgument, CliError, EXIT, refusal } from "../terminal/errors.ts";
import { type Flags, isSet, numberFlag, parseTimeout, textFlag } from "../terminal/flags.ts";
import { bytesOf, textOf } from "../terminal/output/text.ts";
import { superviseChild } from "../terminal/processes.ts";
import { interruption } from "../terminal/signals.ts";
import type { Command, StoreJob } from "./frame/command.ts";
import { FORMATS, rangeResult } from "./keys/results.ts";

/** The defaults of etcdctl. */
const LOCK_TTL_SECONDS = 10;
const ELECT_TTL_SECONDS = 60;
const EXIT_STATUS_MAX = 255;
const EXAMPLE_WAIT_MS = 30_000;

/** Passes the exit status of its command on. */
export const lock: Command = {
  name: "lock",
  needs: "store",
  summary: "hold a lock while a command runs, or until Ctrl-C",
  isPatient: true,
  args: { "<name>": "the lock", "[command...]": "runs with ETCD_LOCK_KEY and ETCD_LOCK_REV set; put -- before it if it has flags" },
  // The names are flock's. Its -n and -E are left out: without `--` they would be taken from the command, as from `rsync -n`.
  flags: {
    "--ttl <seconds>": `how long others wait if this process dies (default ${LOCK_TTL_SECONDS})`,
    "--nonblock": "give up at once if the lock is taken",
    "--wait <duration>": "give up if the lock is still taken after this time",
    "--conflict-exit-code <n>": `the exit status after giving up (default ${EXIT.lockTaken}); with 0 nothing is printed`,
  },
  formats: FORMATS,
  notes: `
The exit status is that of the command. If the lock is lost, the command gets SIGTERM, a second later SIGKILL, and the status is 1.
It is also 1 if the command succeeds, and no server then confirms the lock.

Examples:
  synod lock nightly -- ./report.sh --all
  synod lock nightly --nonblock -- ./report.sh`,
  async run(job) {
    const [name = "", ...command] = job.args;
    const { waitMs, conflictStatus } = limitOf(job.flags);
    const signal = interruption();
    const held = await take(job, name, waitMs, signal);
    signal.throwIfAborted();
    if (held === undefined) {
      return giveUp(name, conflictStatus);
    }
    const variables = { ETCD_LOCK_KEY: textOf(held.keyBytes), ETCD_LOCK_REV: String(held.fence) };
    const status = await (command.length > 0 ? superviseChild(command, variables, held.signal) : hold(job, held, signal));
    if (held.signal.aborted) {
      throw lost(`the lock '${name}'`, held);
    }
    if (status !== EXIT.ok) {
      throw new CliError(`exit status ${status}`, { exitCode: status });
    }
    if (command.length > 0) {
      await confirm(job.caller, held).catch((error: unknown) => {
        const text = `the command succeeded, but the lock '${name}' could not be confirmed after it: ${messageOf(error)}`;
        throw refusal(text, "checking whether another holder ran at the same time");
      });
    }
  },
};

/** How long to wait for a lock that is taken, and the exit status after that. An undefined wait has no end. */
function limitOf(flags: Flags): { readonly waitMs: number | undefined; readonly conflictStatus: number } {
  const wait = textFlag(flags, "wait");
  const isNonblocking = isSet(flags, "nonblock");
  const status = numberFlag(flags, "conflict-exit-code");
  if (isNonblocking && wait !== undefined) {
    throw badArgument("--nonblock and --wait exclude each other", "one of them");
  }
  if (status !== undefined && !isNonblocking && wait === undefined) {
    throw badArgument("--conflict-exit-code needs --nonblock or --wait", "the same with --nonblock");
  }
  if (status !== undefined && status > EXIT_STATUS_MAX) {
    throw badArgument(`--conflict-exit-code is ${status}; expected at most ${EXIT_STATUS_MAX}`, "--conflict-exit-code 0");
  }
  const waitMs = wait === undefined ? undefined : parseTimeout(wait, "--wait", EXAMPLE_WAIT_MS);
  return { waitMs: isNonblocking ? 0 : waitMs, conflictStatus: status ?? EXIT.lockTaken };
}

/** Undefined only if the store has shown another holder. A timeout alone could also mean that no server answers, so it tries first. */
async function take({ client, flags }: StoreJob, name: string, waitMs: number | undefined, signal: AbortSignal): Promise<Lock | undefined> {
  const options = { ttlSeconds: numberFlag(flags, "ttl", 1) ?? LOCK_TTL_SECONDS, signal };
  if (waitMs === undefined) {
    return await client.lock(name, options);
  }
  const held = await client.tryLock(name, options);
  if (held !== undefined || waitMs === 0) {
    return held;
  }
  return await client
    .lock(name, { ...options, timeoutMs: Math.ceil(waitMs) })
    .catch((error: unknown) => (hasCode(error, "timeout") ? undefined : Promise.reject(error)));
}

/** Whoever asks for status 0 expects the lock to be taken, and cron would mail every word. */
function giveUp(name: string, exitCode: number): void {
  if (exitCode !== EXIT.ok) {
    throw new CliError(`the lock '${name}' is taken`, { exitCode, hint: "the same command later, or --wait 10m to wait longer" });
  }
}

/** Leads for one term. */
export const elect: Command = {
  name: "elect",
  needs: "store",
  summary: "campaign in an election and lead until Ctrl-C, or watch who leads",
  isPatient: true,
  args: { "<name>": "the election", "[proposal]": "the value that others see while this process leads" },
  flags: {
    "-l, --listen": "print each leader instead of campaigning",
    "--ttl <seconds>": `how long others wait if this process dies (default ${ELECT_TTL_SECONDS})`,
  },
  formats: FORMATS,
  async run(job): Promise<void> {
    const [name = "", proposal] = job.args;
    if (isSet(job.flags, "listen") === (proposal !== undefined)) {
      throw badArgument("expected either a proposal or --listen", `synod elect ${name} VALUE\nor synod elect ${name} --listen`);
    }
    const signal = interruption();
    if (proposal === undefined) {
      return await keepAlive(listen(job, name, signal)).catch((error: unknown) => (signal.aborted ? undefined : Promise.reject(error)));
    }
    const ttlSeconds = numberFlag(job.flags, "ttl", 1) ?? ELECT_TTL_SECONDS;
    for await (const term of job.client.as(bytes).elect(name, bytesOf(proposal), { ttlSeconds, signal })) {
      await hold(job, term, signal);
      if (signal.aborted) {
        return;
      }
      throw lost(`the leadership of '${name}'`, term);
    }
  },
};

/** Prints our key, then waits until it is lost or the user interrupts. */
async function hold({ caller, flags, show }: StoreJob, held: Lock, interrupted: AbortSignal): Promise<number> {
  const bounds = { endsAt: NEVER, signal: linkedTo(held.signal, interrupted).signal };
  await keepAlive(insist(() => caller.read(LazyKV.range, { key: held.keyBytes }, bounds), bounds)).then(
    (answer) => show(rangeResult(answer, flags)),
    (error: unknown) => (bounds.signal.aborted ? undefined : Promise.reject(error)),
  );
  await keepAlive(waitFor(bounds));
  return EXIT.ok;
}

/** Reads the leader after each change of the queue. Unlike the library's `leaders`, it ends when the store refuses it. */
async function listen({ caller, client: { core }, flags, show }: StoreJob, name: string, signal: AbortSignal): Promise<never> {
  const queue = queueOf(new Scope(core, EMPTY_BYTES, bytes), name);
  const read = () => caller.read(LazyKV.range, { ...queue, ...OLDEST }, { signal });
  let shownRevision = 0;
  for (let answer = await read(); ; answer = await insist(read, { endsAt: NEVER, signal })) {
    const { header, kvs } = answer;
    const [leader] = kvs;
    if (leader !== undefined && leader.modRevision !== shownRevision) {
      shownRevision = leader.modRevision;
      await show(rangeResult({ header, kvs, more: false, count: 0 }, flags));
    }
    await untilChanged(core, { ...queue, startRevision: header.revision + 1 }, signal);
  }
}

/** Also resolves if the changes were compacted. */
async function untilChanged({ watches }: Core, request: Span & { readonly startRevision: number }, signal: AbortSignal): Promise<void> {
  try {
    for await (const _ of watches.from(request, { signal })) {
      return;
    }
  } catch (error) {
    if (!hasCode(error, "compacted")) {
      throw error;
    }
  }
}

/** Names the failure of the last renewal too, unless that was an outage. */
function lost(what: string, { signal: { reason } }: Lock): CliError {
  const text = `${what} was lost: ${messageOf(reason)}`;
  const failure: unknown = reason.cause;
  if (failure instanceof StoreError && (isClusterRefusal(failure) || isHandshakeRefused(failure))) {
    const { message, hint } = explainRequest(failure);
    return new CliError(`${text}: ${message}`, { exitCode: EXIT.error, hint });
  }
  return refusal(text, "the same command again; a longer --ttl survives longer outages");
}
