// Only in a full run.
/** Watches, locks and writes keep their guarantees while the client's server is killed or paused. outage.ts has the witnesses. */
import { testOnBoth } from "../../../support/stores.ts";
import { useDefaultTimeouts } from "../../../support/timeouts.ts";
import { type Fault, surviveOutage, THREE } from "./outage.ts";

useDefaultTimeouts();

testOnBoth("the client's server fails", THREE, async (servers, t) => {
  const kill: Fault = { begin: (index) => servers.kill(index), end: (index) => servers.restart(index) };
  const pause: Fault = { begin: (index) => servers.pause(index), end: (index) => servers.resume(index) };
  await t.test("a leader is killed", () => surviveOutage(servers, "leader", kill));
  await t.test("a follower is paused", () => surviveOutage(servers, "follower", pause));
  // Last, with no lock judged afterwards: a leader of etcd that wakes up may revoke leases that were renewed elsewhere (etcd#15247).
  await t.test("a leader is paused", () => surviveOutage(servers, "leader", pause));
});
