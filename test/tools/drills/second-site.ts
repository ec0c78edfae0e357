/** "A standby at a second site" of docs/operate/recovery.md. The operator's machine is that site. */
import assert from "node:assert/strict";
import { until } from "../../support/wait.ts";
import type { Manual } from "./pages.ts";
import type { Site } from "./site.ts";

/** The link between the sites breaks, the first takes one more write and dies, and later it returns although it should not. */
export async function loseFirstSite(site: Site, manual: Manual<"recovery">): Promise<void> {
  const { operator: standby, hosts } = site;
  const [first] = hosts;
  const second = { from: standby, endpoint: `${standby.address}:8000` };
  const awaitLag = (wanted: { readonly lag: number; readonly hasLeader: number }): Promise<void> =>
    until("the learner's lag", async () => {
      const shown = await standby.run(manual.block("lag"));
      const valuesOf = (name: string): number[] => shown.match(new RegExp(`(?<=${name} )\\d+`, "g"))?.map(Number) ?? [];
      const [ofVoter = Number.NaN, own = Number.NaN] = valuesOf("synod_revision");
      assert.deepEqual({ lag: ofVoter - own, hasLeader: valuesOf("has_leader")[1] }, wanted);
    });
  const firewall = (action: "add" | "del"): Promise<string> =>
    standby.run(`ip rule ${action} dport 9000 blackhole\nip rule ${action} sport 9000 blackhole`);

  standby.start(manual.block("learner"));
  await awaitLag({ lag: 0, hasLeader: 1 });
  await site.announce("copied");
  await awaitLag({ lag: 0, hasLeader: 1 });
  const copied = await site.contents();
  await firewall("add");
  await site.announce("lost");
  await awaitLag({ lag: 1, hasLeader: 0 });
  await site.stopServers("SIGKILL");
  await firewall("del");

  await standby.stop("SIGTERM");
  const [recover = "", start = ""] = manual.block("takeOver").split("\n");
  assert.match(await standby.confirm(recover), /MAY BE LOST/);
  standby.start(start);
  await site.judge([second], copied);
  await standby.run(manual.block("removeLost"));

  const returned = hosts.map((host) => host.start(site.serverCommand(host)));
  await site.awaitReady(site.servers());
  await site.announce("in the second store");
  await Promise.all(returned.map((server) => server.prints(/from before a forced recovery/)));
  await site.judge([second], copied);

  await site.stopServers("SIGKILL");
  await first.run("rm -r synod-data");
  first.start(site.serverCommand(first).replace(/--replica \S+/, manual.inline("--join 10.0.0.4:9000")));
  await site.judge([second, site.servers()[0]], copied);
  await until("a healthy cluster", () => standby.run(`synod status --endpoints ${second.endpoint}`));
}
