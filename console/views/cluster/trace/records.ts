/** Asks the members for the records behind a picture. It must never ask again while nobody needs a newer one: writes are recorded only then. */
import type { MessageInitShape } from "@bufbuild/protobuf";
import { Recording, type TraceRequestSchema, type TraceResponse } from "../../../../src/api/gen/recording_pb.js";
import type { Cluster, Members } from "../../../members/members.js";
import { electionStory } from "./election-story.js";
import type { Picture } from "./picture.js";
import { writeStory } from "./write-story.js";

/** The things that can be followed. */
export type Subject = "newest" | "slowest" | "election";

type Request = MessageInitShape<typeof TraceRequestSchema>;

const FIRST: Readonly<Record<Subject, Request>> = {
  newest: { subject: { case: "slot", value: 0n } },
  slowest: { subject: { case: "slowest", value: true } },
  election: { subject: { case: "election", value: "" } },
};

/** The picture of `subject` as all members recorded it; undefined where there is none. */
export async function pictureOf(members: Members, { rows }: Cluster, subject: Subject): Promise<Picture | undefined> {
  const coordinator = rows.find(({ status }) => status?.role === "coordinator" && status.blocked === "");
  if (coordinator?.status === undefined) {
    return undefined;
  }
  const ask = (endpoint: string, request: Request): Promise<TraceResponse> => members.askAt(endpoint, Recording.method.trace, request);
  const reference = await ask(coordinator.endpoint, FIRST[subject]);
  if (reference.moments.length === 0) {
    return undefined;
  }
  const same: Request = {
    subject: subject === "election" ? { case: "election", value: reference.ballot } : { case: "slot", value: reference.slot },
  };
  const answering = rows.filter((row) => row !== coordinator && row.status !== undefined);
  const others = await Promise.all(answering.map(({ endpoint }) => ask(endpoint, same).catch(() => undefined)));
  const recorded = others.flatMap((trace) => (trace === undefined || trace.moments.length === 0 ? [] : [trace]));
  const voters = coordinator.status.voters.map(({ replicaId }) => replicaId);
  return subject === "election" ? electionStory(reference, recorded, voters) : writeStory(reference, recorded, voters);
}
