/**
 * The checks of the client, each named after its promise in guarantees.md, client.md, client-api.md or the types. sim/mutants/client.txt
 * has a bug for each. Promises that no trouble can affect, such as those on arguments and codecs, have tests in src/client.
 */
export const PROMISES = [
  // Calls
  "a call succeeds while nothing is wrong",
  "failover is automatic",
  "a call ends within its timeout",
  "an aborted call rejects with the reason of its signal",
  "an error's code names its cause",
  "the client logs in again when its token expires",
  "a call fails at once if no server listens",
  "waitForStartMs waits for the store",
  "only discover dials other members",
  "status reports each endpoint",
  "observe is told of each request",
  "a burst does not time out while its queue moves",
  // Writes
  "a write is never applied twice",
  "an acknowledged write is applied",
  "a write that is not-applied never has an effect",
  "a doubtful write never follows a later acknowledged one",
  "a conditional write obeys its condition",
  "update reads and writes as one step",
  "transact runs as if alone",
  // Reads
  "a read sees every acknowledged write",
  "all pages show the same revision",
  "history yields the earlier values",
  "a stale read needs no quorum",
  // Watches and live maps
  "a watch yields every change once and in order",
  "a watch begins when you call it",
  "a watch leaves a silent server",
  "a watch stays at a healthy server",
  "a quiet watch survives a compaction",
  "a watch waits for a slow reader",
  "a watch can go on after a bad value",
  "a live map reports a bad value",
  "a live map shows the store at its revision",
  "onChange gets the difference",
  "a current map lags by no more than silenceMs",
  "a live map recovers by itself",
  "catchUp waits for all earlier writes",
  "a store that went back is noticed",
  // Locks, elections and leases
  "a lock has one holder",
  "a fence is higher for each later holder",
  "a free lock goes to the next waiter",
  "a signal aborts before its lease can expire",
  "a lease is kept while a quorum answers",
  "a holder is told of a revoke",
  "lock rejects with lost if the lock was lost",
  "require keeps out a holder that lost its lock",
  "a release shuts out doubtful writes",
  "a release frees at once",
  "leader and leaders name the oldest candidate",
  "a key lives for its ttlSeconds",
  "a key goes within a tenth after its ttlSeconds",
  "an announced key is put again",
  "a withdrawn key stays away",
  // The process
  "a request keeps the process alive",
  "waiting loops and the work under a lock keep the process alive",
  "an idle client does not keep the process alive",
  "close takes a second at most",
  "close ends all work",
] as const;

export type ClientPromise = (typeof PROMISES)[number];
