/** How a server took over, from the moment it missed the coordinator to the first write after it, told step by step. */
import type { TraceResponse } from "../../../../src/api/gen/recording_pb.js";
import { duration } from "../../../parts/format.js";
import { arrowsOf, disksOf, type Mark, type Picture, type Scene, type Seen, type Step, sceneOf } from "./picture.js";
import { majorityOf } from "./write-story.js";

/** Room after the last moment that is told, as a share of what came after the coordinator was missed. */
const TAIL_SHARE = 0.1;

/** `record` is that of the server that took over; undefined where it is not there. */
export function electionStory(record: TraceResponse, others: readonly TraceResponse[], voters: readonly bigint[]): Picture | undefined {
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
  const [proposed, decided] = [own("sent", "propose"), own("decided")];
  const endUs = Math.max(coordinates.atUs, decided?.atUs ?? 0);
  const gapUs = Number(reference.gapUs);
  const former = missed === undefined || missed.peer === self ? undefined : missed.peer;
  const steps: readonly Step[] = [
    ...(former === undefined || gapUs === 0 ? [] : [{ atUs: 0, have: 0, text: `Server ${former} coordinates. This is its last write.` }]),
    ...(missed === undefined ? [] : [{ atUs: missed.atUs, have: 0, text: missedText(self, former) }]),
    {
      atUs: asked.atUs,
      have: 1,
      text: `Server ${self} numbers its attempt: ballot ${reference.ballot}, higher than any before. It asks for promises.`,
    },
    ...promiseSteps(scene, coordinates, voters.length),
    ...(proposed === undefined
      ? []
      : [
          {
            atUs: proposed.atUs,
            have: 0,
            text: "It proposes again what had been accepted, and the writes that waited. Each is applied once.",
          },
        ]),
    ...(decided === undefined ? [] : [{ atUs: decided.atUs, have: majorityOf(voters.length), text: endText(gapUs) }]),
  ];
  const marks: readonly Mark[] = [
    ...(missed === undefined || former === undefined ? [] : [{ server: former, atUs: missed.atUs, text: "not heard", isBad: true }]),
    { server: self, atUs: coordinates.atUs, text: "coordinates" },
    ...(decided === undefined ? [] : [{ server: self, atUs: decided.atUs, text: "decided" }]),
  ];
  return {
    kind: "election",
    coordinator: self,
    voters: voters.length,
    arrows: arrowsOf(scene, voters).filter(({ leavesUs }) => leavesUs <= endUs),
    disks: disksOf(scene),
    marks,
    steps: [...steps].sort((a, b) => a.atUs - b.atUs),
    lengthUs: endUs + (endUs - (missed?.atUs ?? 0)) * TAIL_SHARE,
    totalUs: gapUs,
    errorUs: scene.errorUs,
    atMs: Number(reference.atMs),
  };
}

/** Without what the server did before it missed the coordinator, such as refusing another candidate: that belongs to other ballots. */
function fromMissed(record: TraceResponse): TraceResponse {
  const missed = record.moments.findIndex(({ step }) => step === "missed");
  return { ...record, moments: record.moments.slice(Math.max(0, missed)) };
}

/** The picture begins with the last write before the election, where there was one. */
function withLead(scene: Scene): Scene {
  const { reference, moments } = scene;
  const decided = moments.find(({ server, step }) => server === reference.replicaId && step === "decided");
  const leadUs = decided === undefined ? 0 : Math.max(0, Number(reference.gapUs) - decided.atUs);
  return { ...scene, moments: moments.map((moment) => ({ ...moment, atUs: moment.atUs + leadUs })) };
}

function missedText(self: bigint, former: bigint | undefined): string {
  return former === undefined
    ? `Server ${self} does not coordinate any more.`
    : `Server ${self} no longer hears server ${former}, and stands for election.`;
}

/** The own promise is the first. */
function promiseSteps({ moments, reference }: Scene, coordinates: Seen, voters: number): readonly Step[] {
  const needed = majorityOf(voters);
  const promises = moments.filter(
    ({ server, step, message, atUs }) =>
      server === reference.replicaId && step === "received" && message === "promise" && atUs <= coordinates.atUs,
  );
  return promises.slice(0, needed - 1).map(({ peer, atUs }, index): Step => {
    const have = index + 2;
    const text =
      have === needed
        ? `${have} of ${voters} have promised: a quorum. Server ${reference.replicaId} coordinates.`
        : `Server ${peer} promises to accept nothing under a lower ballot. ${needed} promises are needed.`;
    return { atUs, have, text };
  });
}

function endText(gapUs: number): string {
  return `A quorum has them on disk.${gapUs === 0 ? " No client had to wait." : ` No write for ${duration(gapUs)}, and none is lost.`}`;
}
