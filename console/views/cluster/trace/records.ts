/** Asks the members for the records behind a picture. Servers record writes only while somebody asks. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Recording, type TraceRequestSchema, type TraceResponse } from "../../../../src/api/gen/recording_pb.ts";
import type { ServerRow } from "../../../../src/api/operator/gather.ts";
import { useCluster, useMembers } from "../../../members/context.ts";
import type { Members } from "../../../members/members.ts";
import { type Polled, usePoll } from "../../../members/poll.ts";
import { coordinatorOf } from "../../../parts/server-glyph.tsx";
import { electionStory } from "./election-story.ts";
import { idOf, type Picture } from "./picture.ts";
import { writeStory } from "./write-story.ts";

/** The things that can be followed. */
export type Subject = "newest" | "slowest" | "election";

type Request = MessageInitShape<typeof TraceRequestSchema>;

/** A paused server holds up the next picture for this long. */
const ANSWER_MS_MIN = 2000;

const FIRST: Readonly<Record<Subject, Request>> = {
  newest: { subject: { case: "slot", value: 0n } },
  slowest: { subject: { case: "slowest", value: true } },
  election: { subject: { case: "election", value: "" } },
};

/**
 * The picture of `subject` as all members recorded it; undefined where there is none. Rejects if no coordinator can be asked.
 * `known` is returned while it is still the one, so a picture does not change when a server restarts and forgets its part.
 */
export async function pictureOf(
  members: Members,
  rows: readonly ServerRow[],
  subject: Subject,
  known?: Picture,
): Promise<Picture | undefined> {
  const coordinator = coordinatorOf(rows);
  if (coordinator === undefined) {
    throw new Error("no coordinator answers");
  }
  const ask = (endpoint: string, request: Request): Promise<TraceResponse> =>
    members.askAt(endpoint, Recording.method.trace, request, { timeoutMs: ANSWER_MS_MIN });
  const reference = await ask(coordinator.endpoint, FIRST[subject]);
  if (reference.moments.length === 0) {
    return undefined;
  }
  if (idOf(reference) === known?.id) {
    return known;
  }
  const same: Request = {
    subject: subject === "election" ? { case: "election", value: reference.ballot } : { case: "slot", value: reference.slot },
  };
  const answering = rows.filter((row) => row !== coordinator && row.status !== undefined);
  const others = await Promise.all(answering.map(({ endpoint }) => ask(endpoint, same).catch(() => undefined)));
  const recorded = others.flatMap((trace) => (trace === undefined || trace.moments.length === 0 ? [] : [trace]));
  return subject === "election" ? electionStory(reference, recorded) : writeStory(reference, recorded);
}

const EVERY_MS = 1000;

type Following = {
  /** Whether another picture may take the place of this one now. */
  readonly mayChange?: () => boolean;
  /** A new number drops the picture, and asks at once. */
  readonly round?: number;
};

/** Follows the picture of `subject`. */
export function usePicture(subject: Subject, { mayChange = () => true, round = 0 }: Following = {}): Polled<Picture | undefined> {
  const members = useMembers();
  const rows = useCluster()?.rows ?? [];
  const ask = async (): Promise<Picture | undefined> => {
    const next = mayChange() ? await pictureOf(members, rows, subject, polled.value) : polled.value;
    return mayChange() ? next : polled.value; // a person may have paused it meanwhile
  };
  const polled: Polled<Picture | undefined> = usePoll(EVERY_MS, ask, String(round));
  return polled;
}
