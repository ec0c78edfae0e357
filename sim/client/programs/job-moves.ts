/** Judges, at the end of a run, each change that the store has made to a job of the shared queue. */
import { type Move, type Place, RESULTS, TRIES } from "../world/jobs.ts";
import type { Stage } from "../world/stage.ts";
import { NEEDS_CLAIM, ONE_WORKER } from "./handler.ts";

const KEPT = "no job is lost";

export function judgeMoves(stage: Stage): void {
  const { tally } = stage.cluster;
  for (const move of stage.jobs.moves()) {
    const { id, revision, from, to } = move;
    const [[before], [after]] = [from.places, to.places];
    const text = `revision ${revision} moves job ${id} from [${from.places.map(textOf)}] to [${to.places.map(textOf)}]`;
    stage.demand(ONE_WORKER, to.places.length <= 1, text);
    stage.demand(KEPT, (to.value === undefined) === (after === undefined), text);
    if (after !== undefined) {
      stage.demand("a job has as many tries as its workers allow", textOf(after) === nextOf(before), text);
    } else if (before !== undefined) {
      judgeEnd(stage, move, before, text);
    }
    if (before === undefined) {
      tally.add("job added");
    } else if (before.state === "running" && !stage.jobs.isHeld(before, revision - 1)) {
      tally.add("job given out again");
    }
  }
}

/** The job has left the store, where it stood at `last`. */
function judgeEnd(stage: Stage, { id, revision }: Move, last: Place, text: string): void {
  const { history, jobs } = stage;
  if (last.state !== "running") {
    stage.demand(KEPT, last.state === "failed" && jobs.discarded.has(id), text);
    return;
  }
  stage.demand(NEEDS_CLAIM, jobs.isHeld(last, revision - 1), text);
  if (history.entry(RESULTS + id, revision)?.revision !== revision) {
    const tries = jobs.tries.filter(({ claims }) => claims.some((claim) => claim.key === last.key && claim.revision === last.revision));
    const returns = tries.flatMap((one) => jobs.returned.get(one) ?? []);
    stage.demand(KEPT, returns.length > 0, `${text}, though no handler has returned`);
    stage.demand("a try whose signal has aborted does not complete", returns.length === 0 || returns.some((one) => !one.wasAborted), text);
  }
}

/** Where a job must stand next, unless it ends. */
function nextOf(place: Place | undefined): string {
  switch (place?.state) {
    case "waiting":
      return `running ${place.tries + 1}`;
    case "running":
      return place.tries < TRIES ? `waiting ${place.tries}` : `failed ${TRIES}`;
    default:
      return "waiting 0";
  }
}

function textOf({ state, tries }: Place): string {
  return `${state} ${tries}`;
}
