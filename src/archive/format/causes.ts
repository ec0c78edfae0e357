import type { Cause } from "./object.ts";

/** Each ends the sentence "The timeline began because". */
export const CAUSES: Readonly<Record<Cause, string>> = {
  empty: "the archive was empty",
  gap: "the cluster had compacted the revisions at which the timeline before it ends, so their histories could not be compared",
  damage: "the end of the timeline before it was missing or damaged, so their histories could not be compared",
  recipients: "the recipients changed, so its history could not be compared with that of the timeline before it",
  users: "the cluster had older users and roles than the archive, as after a restore",
  "other-cluster": "a cluster with another id took over the archive",
  "other-history": "a cluster with the same id and another history took over the archive",
  moved: "the cluster got a new id and kept its history, as in a move between etcd and Synod",
};
