/**
 * The model of the space-time diagram: the messages and disk writes of all servers on one axis, from each server's own recording.
 * It must never present a guess as if it had been recorded.
 */
import type { Moment, TraceResponse } from "../../../../src/api/gen/recording_pb.ts";
import { isSentTo, offsetsFrom } from "./align.ts";

/** All times are microseconds from the start of the picture; servers are ReplicaIds. */
export type Arrow = {
  readonly message: string;
  readonly from: bigint;
  readonly to: bigint;
  readonly leavesUs: number;
  readonly arrivesUs: number;
  /** `lost`: it never arrived; `unseen`: the other end has no record, so its time there is a guess. */
  readonly fate: "arrived" | "lost" | "unseen";
  /** It belongs to the step that is shown. */
  readonly isCurrent?: boolean;
};

/** A server writes to its disk, and waits for it. */
export type Disk = { readonly server: bigint; readonly fromUs: number; readonly endUs: number };
/** A disk that took longer is worth a look. */
const SLOW_DISK_US = 2000;

export function isSlow({ fromUs, endUs }: Disk): boolean {
  return endUs - fromUs > SLOW_DISK_US;
}

export type Mark = {
  readonly server: bigint;
  readonly atUs: number;
  readonly text: string;
  readonly isBad?: boolean;
  readonly isCurrent?: boolean;
};
export type Step = {
  readonly atUs: number;
  /** How many of the voters have accepted, or promised, by now. */
  readonly have: number;
  readonly text: string;
};

/** A time in which a server coordinates, or does not run or answer. */
export type Period = { readonly server: bigint; readonly kind: "coordinates" | "away"; readonly fromUs: number; readonly endUs: number };

/** What the diagram draws. */
export type Diagram = {
  readonly arrows: readonly Arrow[];
  readonly disks: readonly Disk[];
  readonly marks: readonly Mark[];
  readonly lengthUs: number;
};

export type Picture = Diagram & {
  /** That of its record. */
  readonly id: string;
  readonly kind: "write" | "election";
  /** The server that coordinates. */
  readonly coordinator: bigint;
  /** The voters of that time, and how many of them it took. Empty and 0 where the record names none. */
  readonly voters: readonly bigint[];
  readonly needed: number;
  readonly steps: readonly Step[];
  /** From the request to the answer; of an election, how long no write was answered. 0 where nobody knows. */
  readonly totalUs: number;
  /** The most that a server's line may be shifted against the coordinator's; null if there is no bound for one of them. */
  readonly errorUs: number | null;
  /** When it happened, by the wall clock of the coordinator. */
  readonly atMs: number;
};

/** A moment on the common axis. */
export type Seen = Omit<Moment, "atUs" | "$typeName" | "$unknown"> & { readonly server: bigint; readonly atUs: number };

export type Scene = {
  readonly reference: TraceResponse;
  /** Of all servers whose clock is known, in order of time. */
  readonly moments: readonly Seen[];
  readonly errorUs: number | null;
};

/** Tells one recorded write or election from another. */
export function idOf({ replicaId, ballot, slot }: TraceResponse): string {
  return `${replicaId} ${ballot} ${slot}`;
}

/** `reference` is the trace of the server that coordinates. */
export function sceneOf(reference: TraceResponse, others: readonly TraceResponse[]): Scene {
  const offsets = offsetsFrom(reference, others);
  const beginUs = Number(reference.moments[0]?.atUs ?? 0n);
  const moments = [reference, ...others].flatMap((trace) => {
    const offset = offsets.get(trace.replicaId);
    return offset === undefined
      ? []
      : trace.moments.map(({ atUs, step, message, peer }) => ({
          server: trace.replicaId,
          atUs: Number(atUs) - offset.us - beginUs,
          step,
          message,
          peer,
        }));
  });
  const errors = [...offsets.values()].map(({ errorUs }) => errorUs);
  return {
    reference,
    moments: moments.sort((a, b) => a.atUs - b.atUs),
    errorUs: errors.includes(null) ? null : Math.max(...errors.map((error) => error ?? 0)),
  };
}

/** What every picture takes from its records as it is. */
export function factsOf({ reference, errorUs }: Scene): Pick<Picture, "id" | "coordinator" | "voters" | "errorUs" | "atMs"> {
  return { id: idOf(reference), coordinator: reference.replicaId, voters: reference.voters, errorUs, atMs: Number(reference.atMs) };
}

/** Each disk write, from the message or local proposal that caused it until it is stored. */
export function disksOf({ moments }: Scene): readonly Disk[] {
  const begun = new Map<bigint, number>();
  const disks: Disk[] = [];
  for (const { server, step, message, atUs } of moments) {
    const asks = message === "propose" || message === "prepare";
    if (asks && (step === "received" || (step === "sent" && message === "propose"))) {
      begun.set(server, atUs);
    } else if (step === "stored") {
      const fromUs = begun.get(server);
      begun.delete(server);
      disks.push(...(fromUs === undefined ? [] : [{ server, fromUs, endUs: atUs }]));
    }
  }
  return disks;
}

/** Which message answers which. */
const ANSWERS: Readonly<Record<string, string>> = { accepted: "propose", promise: "prepare" };

/** `servers`: those that a message to all goes to. */
export function arrowsOf(scene: Scene, servers: readonly bigint[]): readonly Arrow[] {
  const { moments } = scene;
  const recorded = new Set(moments.map(({ server }) => server));
  const sent = moments
    .filter(({ step }) => step === "sent")
    .flatMap((moment) =>
      (moment.peer === 0n ? servers.filter((server) => server !== moment.server) : [moment.peer]).map((to) => arrowTo(to, moment, scene)),
    );
  const unseen = moments.filter(({ step, peer, message }) => step === "received" && !recorded.has(peer) && message in ANSWERS);
  return [...sent, ...unseen.map((answer) => unseenAnswer(answer, scene))];
}

function arrowTo(to: bigint, { server: from, message, atUs: leavesUs }: Seen, { moments }: Scene): Arrow {
  const arrow = { message, from, to, leavesUs };
  const arrived = moments.find((one) => one.server === to && one.step === "received" && one.message === message && one.peer === from);
  if (arrived !== undefined) {
    return { ...arrow, arrivesUs: arrived.atUs, fate: "arrived" };
  }
  const answer = moments.find(
    (one) => one.server === from && one.step === "received" && one.peer === to && ANSWERS[one.message] === message,
  );
  if (answer !== undefined) {
    return { ...arrow, arrivesUs: (leavesUs + answer.atUs) / 2, fate: "unseen" };
  }
  // Nothing answers an Inform. A server that takes part, and shows us no record, may well have got it.
  const takesPart = moments.some((one) => one.step === "received" && one.peer === to);
  const isUnseen = message === "inform" && takesPart && !moments.some((one) => one.server === to);
  return { ...arrow, arrivesUs: leavesUs, fate: isUnseen ? "unseen" : "lost" };
}

/** The answer of a server that has no record: it left somewhere between the question and its arrival. */
function unseenAnswer({ server, peer, message, atUs }: Seen, { moments }: Scene): Arrow {
  const asked = moments.find((one) => one.server === server && isSentTo(one, ANSWERS[message] ?? "", peer));
  return { message, from: peer, to: server, leavesUs: ((asked?.atUs ?? 0) + atUs) / 2, arrivesUs: atUs, fate: "unseen" };
}
