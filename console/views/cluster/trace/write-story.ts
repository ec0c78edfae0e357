/** One batch of writes, from the first request to the answers, told step by step for somebody who has never read of Paxos. */
import type { TraceResponse } from "../../../../src/api/gen/recording_pb.ts";
import { countText, duration } from "../../../parts/format.ts";
import { arrowsOf, disksOf, factsOf, type Mark, type Picture, type Seen, type Step, sceneOf } from "./picture.ts";
import { neededOf, participantsOf, progressText, quorumText, type Vote, votesOf } from "./quorum.ts";

/** The share of the picture for the time after the answer, in which little happens. */
const TAIL_SHARE = 0.3;
/** One part of the way is to blame where it took more than this share of the whole. */
const BLAME_SHARE = 0.5;
/** A write that took less is fast, and nothing is to blame. */
const SLOW_US = 2000;
const INFORM_TEXT = "The next message informs the others that it is decided. Those that get it apply it, too.";

/** `reference` is the coordinator's record. Undefined where it has no answer. */
export function writeStory(reference: TraceResponse, others: readonly TraceResponse[]): Picture | undefined {
  const scene = sceneOf(reference, others);
  const server = reference.replicaId;
  const own = (step: string): Seen | undefined => scene.moments.find((one) => one.server === server && one.step === step);
  // A lone server sends nothing.
  const [sent, decided, answered] = [own("sent") ?? own("request"), own("decided"), own("answered")];
  if (sent === undefined || decided === undefined || answered === undefined) {
    return undefined;
  }
  const participants = participantsOf(scene);
  const arrows = arrowsOf(scene, participants);
  const disks = disksOf(scene);
  const votes = votesOf(scene, "accepted", "decided");
  const needed = neededOf(reference, votes);
  const have = votes.length;
  const totalUs = answered.atUs;
  const lengthUs = totalUs * (1 + TAIL_SHARE);
  const slow = totalUs < SLOW_US ? "" : blame({ self: server, last: votes.at(-1), arrows, disks, sentUs: sent.atUs, totalUs });
  const steps: readonly Step[] = [
    { atUs: 0, have: 0, text: beginText(reference) },
    { atUs: sent.atUs, have: 0, text: proposalText(reference) },
    ...acceptanceSteps(reference, votes.slice(0, -1), needed),
    { atUs: decided.atUs, have, text: `${quorumText(reference, have, "accepted")} The write is decided for good.` },
    { atUs: totalUs, have, text: `It is applied and answered after ${duration(totalUs)}. ${slow}`.trim() },
    ...(participants.length > 1 ? [{ atUs: lengthUs, have, text: INFORM_TEXT }] : []),
  ];
  const marks: readonly Mark[] = [
    { server, atUs: 0, text: "request" },
    { server, atUs: decided.atUs, text: "decided" },
  ];
  const diagram = { arrows: arrows.filter(({ leavesUs }) => leavesUs < lengthUs), disks, marks, lengthUs };
  return { kind: "write", ...factsOf(scene), ...diagram, needed, steps, totalUs };
}

function proposalText({ writes, slot }: TraceResponse): string {
  return `It proposes ${writes > 1 ? "the batch" : "the write"} for slot ${countText(slot)} of the log, and writes it to its own disk.`;
}

function beginText({ writes, replicaId }: TraceResponse): string {
  return writes > 1
    ? `${countText(writes)} writes reach server ${replicaId}, the coordinator. They share one batch.`
    : `A write reaches server ${replicaId}, the coordinator.`;
}

/** `votes`: the acceptances before the one that decided. */
function acceptanceSteps(reference: TraceResponse, votes: readonly Vote[], needed: number): readonly Step[] {
  return votes.map(({ server, atUs }, index): Step => {
    const have = index + 1;
    return { atUs, have, text: `Server ${server} has it on disk, and so has accepted it.${progressText(reference, have, needed)}` };
  });
}

type Ways = Pick<Picture, "arrows" | "disks" | "totalUs"> & {
  readonly self: bigint;
  readonly last: Vote | undefined;
  readonly sentUs: number;
};

/**
 * Names the step that took most of the time: queueing, or the disk or network of the server that completed the quorum. Empty if none did.
 */
function blame({ self, last, arrows, disks, sentUs, totalUs }: Ways): string {
  const server = last?.server ?? self;
  const disk = disks.find((one) => one.server === server);
  const diskUs = disk === undefined ? 0 : disk.endUs - disk.fromUs;
  const waysUs = arrows
    // The way of a server without a record is a guess, which includes its disk.
    .filter(({ fate }) => fate === "arrived" && server !== self)
    .filter(({ from, to, message }) => (message === "propose" && to === server) || (message === "accepted" && from === server))
    .reduce((sum, { leavesUs, arrivesUs }) => sum + arrivesUs - leavesUs, 0);
  const causes = [
    [sentUs, `it waited at server ${self} to be proposed`],
    [diskUs, `it waited for the disk of server ${server}`],
    [waysUs, `it was on its way to server ${server} and back`],
  ] as const;
  const cause = causes.find(([us]) => us > totalUs * BLAME_SHARE);
  return cause === undefined ? "" : `Most of the time ${cause[1]}.`;
}
