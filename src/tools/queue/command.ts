/** The command lines of `synod queue`. */
import type { Command, Group } from "../frame/command.ts";
import { discardJobs, listFailed, retryJobs } from "./jobs.ts";
import { showStatus } from "./status.ts";

const QUEUE = { "<queue>": "the queue's name, after its namespace, such as app/mails" };
const JOB = { ...QUEUE, "[id]": "the job's id" };
const formats = ["simple", "json"];

const status: Command = {
  name: "status",
  needs: "store",
  summary: "show each queue's jobs and workers; the default",
  args: { "[queue...]": "names, each after its namespace, such as app/mails (default: all queues)" },
  flags: { "--prefix": "show the queues whose names begin with the arguments" },
  formats: [...formats, "prometheus"],
  notes: `Columns:
  WAITING  jobs that no worker has yet, with those that are delayed or wait for their next try
  DUE      the waiting jobs that a worker may take now
  OLDEST   how long ago the oldest due job became due, by this machine's clock

A queue without jobs and workers is not found. If you name it, JSON and Prometheus' text have its zeros.
Finding queues reads the names of all other keys. On a large store, name the queues or give --prefix.`,
  run: showStatus,
};

const failed: Command = {
  name: "failed",
  needs: "store",
  summary: "list the failed jobs with their errors, oldest first",
  args: QUEUE,
  flags: { "--limit <n>": "list at most so many jobs" },
  formats,
  run: listFailed,
};

const retry: Command = {
  name: "retry",
  needs: "store",
  summary: "let a failed job run again, with all of its tries",
  args: JOB,
  flags: { "--all": "retry all failed jobs" },
  formats,
  run: retryJobs,
};

const discard: Command = {
  name: "discard",
  needs: "store",
  summary: "delete a job that no worker has",
  args: JOB,
  flags: {
    "--all <failed|waiting>": "delete all failed jobs, or all waiting jobs",
    "--dry-run": "with --all: count the jobs, and delete nothing",
    "--yes": "with --all: do not ask for confirmation",
  },
  formats,
  run: discardJobs,
};

export const queue: Group = {
  name: "queue",
  summary: "show work queues; retry or discard their jobs",
  commands: [status, failed, retry, discard],
  byDefault: status.name,
};
