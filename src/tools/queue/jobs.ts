/** `synod queue failed`, `retry` and `discard`. */
import { counted } from "../../base/quantities.ts";
import { shellWord } from "../../base/shell-word.ts";
import type { FailedJob } from "../../client/api.ts";
import { confirm } from "../../terminal/confirm.ts";
import { badArgument, refusal } from "../../terminal/errors.ts";
import { isSet, numberFlag, oneOf, textFlag } from "../../terminal/flags.ts";
import { note, print } from "../../terminal/output/print.ts";
import { printable, quote, textOf } from "../../terminal/output/text.ts";
import type { StoreJob } from "../frame/command.ts";
import { printJsonList } from "../keys/json-list.ts";
import { isUnused, queueOf, warnOfUnused } from "./named.ts";

type Failed = FailedJob<Uint8Array>;

export async function listFailed(job: StoreJob): Promise<void> {
  const [name = ""] = job.args;
  const jobs = queueOf(job, name).failed({ limit: numberFlag(job.flags, "limit", 1) });
  if (textFlag(job.flags, "writeOut") === "json") {
    return await printJsonList(asJson(jobs));
  }
  let count = 0;
  for await (const failed of jobs) {
    count++;
    await print(linesOf(failed));
  }
  if (count === 0) {
    await checkName(job);
    note("No failed jobs.");
  }
}

export async function retryJobs(job: StoreJob): Promise<void> {
  const [name = "", id] = job.args;
  const queue = queueOf(job, name);
  if (isSet(job.flags, "all") === (id !== undefined)) {
    throw badArgument("expected either a job's id or --all", `synod queue failed ${shellWord(name)}\nlists the ids`);
  }
  if (id !== undefined && !(await queue.retry(id))) {
    throw refusal(`the queue ${quote(name)} has no failed job ${quote(id)}`, `synod queue failed ${shellWord(name)}`);
  }
  await report(job, "retried", id === undefined ? await queue.retryAll() : 1);
}

export async function discardJobs(job: StoreJob): Promise<void> {
  const [name = "", id] = job.args;
  const all = textFlag(job.flags, "all");
  if (all !== undefined && id === undefined) {
    return await discardAll(job, name, oneOf(all, "--all", ["failed", "waiting"]));
  }
  if (all !== undefined || id === undefined) {
    throw badArgument("expected either a job's id, --all failed or --all waiting", `synod queue failed ${shellWord(name)}\nlists the ids`);
  }
  if (isSet(job.flags, "dryRun")) {
    throw badArgument("--dry-run works only with --all", `synod queue discard ${shellWord(name)} --all failed --dry-run`);
  }
  if (!(await queueOf(job, name).discard(id))) {
    const hint = `synod queue failed ${shellWord(name)}\na job that is running cannot be discarded`;
    throw refusal(`the queue ${quote(name)} has no failed or waiting job ${quote(id)}`, hint);
  }
  await report(job, "discarded", 1);
}

async function discardAll(job: StoreJob, name: string, state: "failed" | "waiting"): Promise<void> {
  const queue = queueOf(job, name);
  const count = (await queue.count())[state];
  const jobs = counted(count, `${state} job`);
  if (isSet(job.flags, "dryRun")) {
    if (count === 0) {
      await checkName(job);
    }
    return await job.show({ simple: () => [`would discard ${jobs}`], json: () => ({ wouldDiscard: count }) });
  }
  if (count === 0) {
    return await report(job, "discarded", 0);
  }
  const purpose = `discard all ${state} jobs of ${quote(name)} (now ${count})`;
  await confirm(job.flags, { word: "yes", purpose, otherwise: "nothing was discarded" });
  await report(job, "discarded", await queue.discardAll(state));
}

async function report(job: StoreJob, verb: "retried" | "discarded", count: number): Promise<void> {
  if (count === 0) {
    await checkName(job);
  }
  await job.show({ simple: () => [`${verb} ${counted(count, "job")}`], json: () => ({ [verb]: count }) });
}

/** For a command that has found no job. */
async function checkName(job: StoreJob): Promise<void> {
  const [name = ""] = job.args;
  if (textFlag(job.flags, "writeOut") === "simple" && isUnused(await queueOf(job, name).status())) {
    warnOfUnused(name);
  }
}

function linesOf({ id, tries, failedAt, error, value }: Failed): readonly string[] {
  const time = failedAt === undefined ? "" : ` at ${failedAt.toISOString()}`;
  return [
    `${id} failed${time} in try ${tries}`,
    `  error: ${printable(error)}`,
    ...(value === undefined ? [] : [`  value: ${printable(textOf(value))}`]),
  ];
}

async function* asJson(jobs: AsyncIterable<Failed>): AsyncGenerator<readonly object[], void> {
  for await (const { id, tries, failedAt = null, error, value } of jobs) {
    yield [{ id, tries, failedAt, error, value: value === undefined ? null : textOf(value) }];
  }
}
