/** Asks a server for its revision and the version of its users, and notes when. */

import { StoreError } from "../../client/error.ts";
import type { Position, Source } from "../../follow/cluster.ts";
import { UNKNOWN_USERS, type UsersMark } from "../format/object.ts";
import type { ArchiveClock, Moment } from "./clock.ts";

/** The cluster was at `revision` at some moment after `asked`. */
export type Reading = Position & { readonly asked: Moment; readonly users: UsersMark };

export async function readCluster(source: Source, clock: ArchiveClock): Promise<Reading> {
  const asked = clock.now();
  const position = await source.read();
  return { ...position, asked, users: await readUsers(source, clock, position.clusterId) };
}

export async function readUsers(source: Source, clock: ArchiveClock, clusterId: string): Promise<UsersMark> {
  const askedMs = clock.now().timeMs;
  const answer = await source.users();
  if (answer.clusterId !== clusterId) {
    throw otherCluster(source);
  }
  return [answer.revision, askedMs, clock.now().timeMs, answer.version];
}

export function hasOlderUsers({ users: [, , , version] }: Reading, than: number): boolean {
  return version !== UNKNOWN_USERS && version < than;
}

export function otherCluster({ endpoint }: Source): StoreError {
  return new StoreError(`${endpoint} now answers for another cluster`, { code: "unavailable" });
}
