/** `watch`: prints changes until Ctrl-C ends the process. It must print each change once, whichever servers fail. */
import { hasServerCode, isHandshakeRefused } from "../../client/calls/call-error.ts";
import { hasCode, isPassing } from "../../client/checks.ts";
import { StoreError } from "../../client/error.ts";
import type { Event, WatchResponse } from "../../client/wire/etcd.ts";
import { explainRequest } from "../../connect/failures.ts";
import { badArgument, badInput, type CliError, EXIT, refusal } from "../../terminal/errors.ts";
import { isSet, numberFlag, textFlag, variable } from "../../terminal/flags.ts";
import { changeLine } from "../../terminal/output/change.ts";
import { note, type Painted, print } from "../../terminal/output/print.ts";
import { isTerminal } from "../../terminal/output/screen.ts";
import { quote, textOf } from "../../terminal/output/text.ts";
import { runChild } from "../../terminal/processes.ts";
import { readLine } from "../../terminal/stdin.ts";
import type { Command, Input, StoreJob } from "../frame/command.ts";
import { SPAN, spanOf } from "./requests.ts";
import { FORMATS, HEX_FLAG, typeOf, watchResult } from "./results.ts";
import { parseRequestLine } from "./txn-text.ts";

const WATCH = {
  args: {
    "[key]": "the key (ETCDCTL_WATCH_KEY)",
    "[range_end]": SPAN.args["[range_end]"],
    "[-- command...]": "run this for each change, with ETCD_WATCH_KEY, _VALUE, _EVENT_TYPE and _REVISION set",
  },
  flags: {
    ...SPAN.flags,
    "--rev <revision>": "begin at this revision (default: the next one)",
    "--prev-kv": "also print the previous values",
    "--progress-notify": "print the revision that the server reports while nothing changes",
  },
};

let lastPrint: Promise<void> = Promise.resolve();

/** Ends only by a signal or an error. */
export const watch: Command = {
  name: "watch",
  needs: "store",
  summary: "print changes of keys as they happen",
  isPatient: true,
  args: WATCH.args,
  flags: { ...WATCH.flags, "-i, --interactive": "start a watch for each line 'watch KEY' on stdin", ...HEX_FLAG },
  formats: ["auto", ...FORMATS, "readable"],
  notes: "By default, a terminal gets one line for each change (-w readable), and a pipe gets etcdctl's format (-w simple).",
  run: (job) => (isSet(job.flags, "interactive") ? followSeveral(job) : follow(job, job)),
};

/** The first failure ends all watches. It takes its turn, so that the response that is being printed stays whole, and none follows. */
function followSeveral(job: StoreJob): Promise<void> {
  const failure = new Promise<never>((_, fail) => followLines(job, fail).catch(fail));
  return failure.catch(() => inTurn(() => failure));
}

async function followLines(job: StoreJob, fail: (error: unknown) => void): Promise<never> {
  const watches: Input[] = [];
  let asked = new Set<Input>();
  for (let line = await readLine(); line !== undefined; line = await readLine()) {
    if (/^\s*watch\b/.test(line)) {
      const input = parseRequestLine(line, WATCH);
      watches.push(input);
      follow(job, input, () => asked.delete(input)).catch(fail);
    } else if (line.trim() === "progress") {
      asked = new Set(watches);
      job.client.core.watches.askProgress();
    } else {
      note(`The line '${line}' is ignored; expected watch KEY or progress.`);
    }
  }
  throw badInput("stdin has ended, and with it the watches", "synod watch KEY\nwithout --interactive");
}

/** `takeQuestion` is true once after each line `progress`. */
async function follow(job: StoreJob, { args, flags, afterDashes }: Input, takeQuestion = () => false): Promise<void> {
  const format = textFlag(job.flags, "writeOut");
  const isForPerson = isTerminal() && !job.connection.isEtcdctl && !isSet(job.flags, "hex");
  const isReadable = format === "readable" || (format === "auto" && isForPerson);
  const span = spanOf({ args: args.length > 0 ? args : argsFromVariables(), flags });
  const request = { ...span, startRevision: numberFlag(flags, "rev"), prevKv: isReadable || isSet(flags, "prevKv") };
  const wantsProgress = (isForAll: boolean): boolean => (isForAll ? takeQuestion() : isSet({ ...job.flags, ...flags }, "progressNotify"));
  try {
    for await (const response of job.client.core.watches.follow(request, { wantsProgress, inParts: true })) {
      if (response.events.length === 0) {
        await inTurn(() => print([`progress notify: ${response.header.revision}`]));
      }
      await inTurn(() => (isReadable ? print(response.events.map(readableLine)) : job.show(watchResult(response, job.flags))));
      if (afterDashes.length > 0) {
        await runForEach(response, afterDashes);
      }
    }
  } catch (error) {
    if (job.connection.isEtcdctl && !isReadable && hasCode(error, "compacted") && (error as StoreError).cause !== undefined) {
      await inTurn(() => job.show(watchResult((error as StoreError).cause as WatchResponse, job.flags)));
    }
    const isLockedOut = isHandshakeRefused(error) || hasServerCode(error, "auth-failed");
    throw error instanceof StoreError && !isPassing(error) && !isLockedOut ? endedByServer(error) : error;
  }
}

/** A long response is printed in pieces, and those of several watches must not mix. */
function inTurn(printOne: () => Promise<void>): Promise<void> {
  lastPrint = lastPrint.then(printOne);
  return lastPrint;
}

function argsFromVariables(): readonly string[] {
  const [key, rangeEnd] = ["KEY", "RANGE_END"].map((name) => variable(process.env, `ETCDCTL_WATCH_${name}`));
  if (key === undefined) {
    throw badArgument("missing required argument 'key'", "synod watch --help");
  }
  return rangeEnd === undefined ? [key] : [key, rangeEnd];
}

/** The time is that of the arrival, because the store keeps none. */
export function readableLine(event: Event): Painted {
  const { kv, prevKv } = event;
  const before = prevKv === undefined ? (kv.version > 1 ? "(compacted)" : undefined) : textOf(prevKv.value);
  const after = typeOf(event) === "PUT" ? textOf(kv.value) : undefined;
  const { painted } = changeLine({ key: textOf(kv.key), before, after });
  return { painted: `${new Date().toTimeString().split(" ")[0]}  ${kv.modRevision}  ${painted}` };
}

/** The variables include the quotes, as those of etcdctl do. */
async function runForEach({ header, events }: WatchResponse, command: readonly string[]): Promise<void> {
  for (const event of events) {
    const status = await runChild(command, {
      ETCD_WATCH_REVISION: String(header.revision),
      ETCD_WATCH_EVENT_TYPE: quote(typeOf(event)),
      ETCD_WATCH_KEY: quote(textOf(event.kv.key)),
      ETCD_WATCH_VALUE: quote(textOf(event.kv.value)),
    });
    if (status !== EXIT.ok) {
      const hint = `--rev ${event.kv.modRevision}\ncontinues with the change that failed`;
      throw refusal(`'${command[0]}' ended with status ${status}`, hint);
    }
  }
}

function endedByServer(error: StoreError): CliError {
  const failure = explainRequest(error).with({ exitCode: EXIT.unhealthy });
  if (!hasCode(error, "compacted")) {
    return failure;
  }
  if (error.cause === undefined) {
    return failure.with({ hint: "the same command again; synod get shows the current values" }); // the store has another history
  }
  const { compactRevision } = error.cause as WatchResponse;
  return failure.with({ hint: `--rev ${compactRevision}\ncontinues with the oldest changes left; synod get shows the current values` });
}
