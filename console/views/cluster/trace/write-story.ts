/** One batch of writes, from the first request to the answers, told step by step for somebody who has never read of Paxos. */
import type { TraceResponse } from "../../../../src/api/gen/recording_pb.js";
import { countText, duration } from "../../../parts/format.js";
import { arrowsOf, disksOf, type Mark, type Picture, type Scene, type Seen, type Step, sceneOf } from "./picture.js";

/** The share of the picture for the time after the answer, in which little happens. */
const TAIL_SHARE = 0.3;
/** One part of the way is to blame where it took more than this share of the whole. */
const BLAME_SHARE = 0.5;
/** A write that took less is fast, and nothing is to blame. */
const SLOW_US = 2000;

/** `reference` is the coordinator's record; `voters` are the ReplicaIds of all of them. Undefined where the record has no answer. */
export function writeStory(reference: TraceResponse, others: readonly TraceResponse[], voters: readonly bigint[]): Picture | undefined {
  const scene = sceneOf(reference, others);
  const own = (step: string): Seen | undefined => scene.moments.find((one) => one.server === reference.replicaId && one.step === step);
  // A lone server sends nothing.
  const [sent, decided, answered] = [own("sent") ?? own("request"), own("decided"), own("answered")];
  if (sent === undefined || decided === undefined || answered === undefined) {
    return undefined;
  }
  const arrows = arrowsOf(scene, voters);
  const disks = disksOf(scene);
  const lengthUs = answered.atUs * (1 + TAIL_SHARE);
  const server = reference.replicaId;
  const marks: readonly Mark[] = [
    { server, atUs: 0, text: "request" },
    { server, atUs: decided.atUs, text: "decided" },
  ];
  const slow =
    answered.atUs < SLOW_US ? "" : ` ${blame({ scene, arrows, disks, voters: voters.length, sentUs: sent.atUs, totalUs: answered.atUs })}`;
  const steps: readonly Step[] = [
    { atUs: 0, have: 0, text: beginText(reference) },
    {
      atUs: sent.atUs,
      have: 0,
      text: `It proposes ${reference.writes > 1 ? "the batch" : "the write"} for slot ${countText(reference.slot)} of the log, and writes it to its own disk.`,
    },
    ...acceptanceSteps(scene, voters.length),
    {
      atUs: answered.atUs,
      have: majorityOf(voters.length),
      text: `The client has its answer after ${duration(answered.atUs)}.${slow}`.trim(),
    },
    {
      atUs: lengthUs,
      have: majorityOf(voters.length),
      text: "The next message informs the others that it is decided. They apply it, too.",
    },
  ];
  return {
    kind: "write",
    coordinator: server,
    voters: voters.length,
    arrows: arrows.filter(({ leavesUs }) => leavesUs < lengthUs),
    disks,
    marks,
    steps,
    lengthUs,
    totalUs: answered.atUs,
    errorUs: scene.errorUs,
    atMs: Number(reference.atMs),
  };
}

function beginText({ writes, replicaId }: TraceResponse): string {
  return writes > 1
    ? `${countText(writes)} writes reach server ${replicaId}, the coordinator. They share one batch.`
    : `A write reaches server ${replicaId}, the coordinator.`;
}

/** The acceptances that made the quorum, the coordinator's own among them, in the order in which it counted them. */
function quorumOf({ moments, reference }: Scene, voters: number): readonly Seen[] {
  return moments
    .filter(
      ({ server, step, message }) =>
        server === reference.replicaId && (step === "stored" || (step === "received" && message === "accepted")),
    )
    .slice(0, majorityOf(voters));
}

function acceptanceSteps(scene: Scene, voters: number): readonly Step[] {
  const needed = majorityOf(voters);
  return quorumOf(scene, voters).map(({ step, peer, atUs }, index): Step => {
    const have = index + 1;
    if (have === needed) {
      return { atUs, have, text: `${have} of ${voters} have accepted. That is a quorum, more than half: the write is decided for good.` };
    }
    const first = `Server ${step === "stored" ? scene.reference.replicaId : peer} has it on disk. That is an acceptance, and ${needed} are needed.`;
    return { atUs, have, text: index === 0 ? first : `${have} of ${voters} have accepted. ${needed} are needed.` };
  });
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

type Ways = Pick<Picture, "arrows" | "disks" | "totalUs"> & { readonly scene: Scene; readonly voters: number; readonly sentUs: number };

/**
 * Names the step that took most of the time: queueing, or the disk or network of the server that completed the quorum. Empty if none did.
 */
function blame({ scene, voters, arrows, disks, sentUs, totalUs }: Ways): string {
  const self = scene.reference.replicaId;
  const last = quorumOf(scene, voters).at(-1);
  const server = last?.step === "received" ? last.peer : self;
  const disk = disks.find((one) => one.server === server);
  const diskUs = disk === undefined ? 0 : disk.endUs - disk.fromUs;
  const waysUs = arrows
    .filter(({ from, to, message }) => (message === "propose" && to === server) || (message === "accepted" && from === server))
    .reduce((sum, { leavesUs, arrivesUs }) => sum + arrivesUs - leavesUs, 0);
  const causes = [
    [sentUs, `it waited at server ${self} for the batch before it`],
    [diskUs, `it waited for the disk of server ${server}`],
    [waysUs, `it was on its way to server ${server} and back`],
  ] as const;
  const cause = causes.find(([us]) => us > totalUs * BLAME_SHARE);
  return cause === undefined ? "" : `Most of the time ${cause[1]}.`;
}
