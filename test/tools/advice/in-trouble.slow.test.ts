// Only in a full run.
/** The image's etcdctl beside etcd's own, against one Synod server that is in trouble. Both must print the same, and exit alike. */
import { deepEqual, equal, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { LACKS_RECENT_ETCDCTL } from "../../client/etcd/etcdctl.js";
import { Desk } from "./desk.js";

/** In a Desk, `etcdctl` is ours. */
const REAL = spawnSync("sh", ["-c", "command -v etcdctl"], { encoding: "utf8" }).stdout.trim();
const SERVER = "etcd --name m1 --listen-client-urls http://$C1 --listen-peer-urls http://$P1 --quota-backend-bytes 1000000";
const ADD = "member add m2 --peer-urls http://$P2";
const TROUBLES = {
  "is full": "head -c 300000 /dev/zero | tr '\\0' x > value; for n in 1 2 3 4 5; do etcdctl put $n < value || true; done",
  "is fenced": "synod fence --endpoints $C1",
  "has a learner": `etcdctl ${ADD} --learner`,
};
/** What ours keeps of etcdctl 3.5, as docs/reference/commands.md says. */
const OF_RELEASE_35 = /,"clientURLS":\[.*?\]|(?<=alarm:\w+) /g;
const COMMANDS = ["endpoint health", "endpoint health -w json", "alarm list", "get k", "member list", "member list -w json --hex"];

for (const [trouble, cause] of Object.entries(TROUBLES)) {
  test(`etcdctl agrees with etcd's on a server that ${trouble}`, { skip: LACKS_RECENT_ETCDCTL }, async () => {
    await using desk = await Desk.create();
    desk.start(SERVER);
    await desk.shows("etcdctl put k v", /^OK/);
    await desk.run(cause);
    const shownBy = async (program: string, command: string): Promise<string> =>
      (await desk.run(`${program} ${command} 2>&- && echo 0 || echo $?`)).replace(/[\d.]+[mµ]s/g, "TIME").replace(OF_RELEASE_35, "");
    for (const command of COMMANDS) {
      equal(await shownBy("etcdctl", command), await shownBy(REAL, command), command);
    }
  });
}

test("member add with --hex prints an id that member remove takes", async () => {
  await using desk = await Desk.create();
  desk.start(SERVER);
  await desk.shows("etcdctl put k v", /^OK/);
  const { member } = JSON.parse(await desk.run(`etcdctl ${ADD} --learner -w json --hex`));
  equal(member.isLearner, true);
  const { members } = JSON.parse(await desk.run(`etcdctl member remove ${member.ID} -w json --hex`));
  deepEqual(members[0].clientURLS, members[0].clientURLs);
  await desk.run("etcdctl user add root:pw; etcdctl auth enable");
  match(await desk.fails("etcdctl endpoint health"), /log in with --user/);
});
