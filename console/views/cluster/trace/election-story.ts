/** How a server took over, from the moment it missed the coordinator to the first write after it, told step by step. */
import type { TraceResponse } from "../../../../src/api/gen/recording_pb.ts";
import { countText, duration } from "../../../parts/format.ts";
import { arrowsOf, disksOf, factsOf, type Mark, type Picture, type Scene, type Seen, type Step, sceneOf } from "./picture.ts";
import { neededOf, participantsOf, progressText, quorumText, type Vote, votesOf } from "./quorum.ts";

/** Room after the last moment that is told, as a share of what came after the coordinator was missed. */
const TAIL_SHARE = 0.1;

/** `record` is that of the server that took over; undefined where it is not there. */
export function electionStory(record: TraceResponse, others: readonly TraceResponse[]): Picture | undefined {
  const reference = fromMissed(record);
  const scene = withLead(sceneOf(reference, others));
  const self = reference.replicaId;
  const own = (step: string, message = ""): Seen | undefined =>
    scene.moments.find((one) => one.server === self && one.step === step && (message === "" || one.message === message));
  const coordinates = own("coordinates");
  const asked = own("sent", "prepare");
  if (coordinates === undefined || asked === undefined) {
    return undefined;
  }
  const missed = own("missed");
  const decided = own("decided");
  const endUs = Math.max(coordinates.atUs, decided?.atUs ?? 0);
  const totalUs = Number(reference.gapUs);
  const former = missed === undefined || missed.peer === self ? undefined : missed.peer;
  const promises = votesOf(scene, "promise", "coordinates");
  const needed = neededOf(reference, promises);
  const hasLead = former !== undefined && missed !== undefined && missed.atUs > 0;
  const steps: readonly Step[] = [
    ...(hasLead ? [{ atUs: 0, have: 0, text: `Server ${former} coordinates. This is its last write.` }] : []),
    ...(missed === undefined ? [] : [{ atUs: missed.atUs, have: 0, text: missedText(self, former) }]),
    { atUs: asked.atUs, have: 1, text: ballotText(reference) },
    ...promiseSteps(reference, promises, needed),
    {
      atUs: coordinates.atUs,
      have: promises.length,
      text: `${quorumText(reference, promises.length, "promised")} Server ${self} coordinates.`,
    },
    ...firstSlotSteps(scene, own("sent", "propose"), decided),
  ];
  const marks: readonly Mark[] = [
    ...(missed === undefined || former === undefined ? [] : [{ server: former, atUs: missed.atUs, text: "not heard", isBad: true }]),
    { server: self, atUs: coordinates.atUs, text: "coordinates" },
    ...(decided === undefined ? [] : [{ server: self, atUs: decided.atUs, text: "decided" }]),
  ];
  const arrows = arrowsOf(scene, participantsOf(scene)).filter(({ leavesUs }) => leavesUs <= endUs);
  const lengthUs = endUs + (endUs - (missed?.atUs ?? 0)) * TAIL_SHARE;
  return { kind: "election", ...factsOf(scene), arrows, disks: disksOf(scene), marks, lengthUs, needed, steps, totalUs };
}

/** Without what the server did before it missed the coordinator, such as refusing another candidate: that belongs to other ballots. */
function fromMissed(record: TraceResponse): TraceResponse {
  const missed = record.moments.findIndex(({ step }) => step === "missed");
  return { ...record, moments: record.moments.slice(Math.max(0, missed)) };
}

/** The picture begins with the last write before the election, where there was one. */
function withLead(scene: Scene): Scene {
  const { reference, moments } = scene;
  const own = moments.filter(({ server }) => server === reference.replicaId);
  // The end of the gap. Without a record of the first write, the first slot mostly holds it.
  const end = own.find(({ step }) => step === "resumed") ?? own.find(({ step }) => step === "decided");
  const leadUs = end === undefined ? 0 : Math.max(0, Number(reference.gapUs) - end.atUs);
  return { ...scene, moments: moments.map((moment) => ({ ...moment, atUs: moment.atUs + leadUs })) };
}

function missedText(self: bigint, former: bigint | undefined): string {
  return former === undefined
    ? `Server ${self} does not coordinate any more.`
    : `Server ${self} no longer hears server ${former}, and stands for election.`;
}

function ballotText({ replicaId, ballot, voters }: TraceResponse): string {
  const asks = voters.length === 1 ? "It is the only voter." : "It asks for promises.";
  return `Server ${replicaId} numbers its attempt: ballot ${ballot}, higher than any that it has seen. ${asks}`;
}

/** The promises after its own that were too few. The step in which it coordinates tells of the rest. */
function promiseSteps(reference: TraceResponse, promises: readonly Vote[], needed: number): readonly Step[] {
  return promises.slice(1, needed === 0 ? -1 : needed - 1).map(({ server, atUs }, index): Step => {
    const have = index + 2;
    return {
      atUs,
      have,
      text: `Server ${server} promises to accept nothing under a lower ballot.${progressText(reference, have, needed)}`,
    };
  });
}

/** The record does not say what the first slot holds: an earlier write, a new one, or a change of the members. */
function firstSlotSteps(scene: Scene, proposed: Seen | undefined, decided: Seen | undefined): readonly Step[] {
  const { slot, gapUs } = scene.reference;
  const proposal = `It proposes its first slot, ${countText(slot)}. A value that may have been decided before keeps its slot.`;
  const decision = `A quorum has that slot on disk.${gapUs === 0n ? "" : ` No write for ${duration(Number(gapUs))}.`}`;
  return [
    ...(proposed === undefined ? [] : [{ atUs: proposed.atUs, have: 0, text: proposal }]),
    ...(decided === undefined ? [] : [{ atUs: decided.atUs, have: votesOf(scene, "accepted", "decided").length, text: decision }]),
  ];
}
