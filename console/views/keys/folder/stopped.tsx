/** Tells in every view where work on a folder has stopped, and how to finish it. */
import type { JSX } from "preact";
import { useCompacted } from "../../../members/context.ts";
import { Banner } from "../../../parts/banner.tsx";
import { counted, countText } from "../../../parts/format.ts";
import { ROOT, textOf } from "../../../parts/key-name.ts";
import { fragmentOf } from "../../../shell/route.ts";
import { canGoOn, dropJobs, type Job, useJobs } from "./jobs.ts";

export function StoppedJobs(): JSX.Element {
  return (
    <div class="unfinished" role="status">
      {useJobs().map(
        (job, at) =>
          job.state.kind === "stopped" && (
            <Banner key={at} isHot onDismiss={() => dropJobs((one) => one === job)}>
              <Stopped {...job} />
              {job.state.problem !== undefined && ` The last request failed: ${job.state.problem}`}
            </Banner>
          ),
      )}
    </div>
  );
}

function Stopped(job: Job): JSX.Element {
  const { prefix, deletion, keys, done } = job;
  const compacted = useCompacted();
  const folder = prefix === ROOT ? "a folder" : <a href={fragmentOf("keys", textOf(prefix))}>{textOf(prefix)}</a>;
  return deletion === undefined ? (
    <>
      Deleting {counted(keys, "key")} of {folder} was not confirmed. It happens all at once or not at all: open the folder to see which.
    </>
  ) : (
    <>
      Bringing back {folder} stopped after at least {countText(done)} of {counted(keys, "key")}.{" "}
      {canGoOn(job, compacted)
        ? `To finish, open it and bring back what was deleted at revision ${countText(deletion.revision)}.`
        : "The history was compacted since. If you have an archive, use synod archive revert."}
    </>
  );
}
