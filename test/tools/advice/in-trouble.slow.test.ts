// Only in a full run.
/** The image's etcdctl beside etcd's own, against one Synod server that is in trouble. Both must print the same, and exit alike. */
import { deepEqual, equal, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { LACKS_RECENT_ETCDCTL } from "../../client/etcd/etcdctl.ts";
import type { Variables } from "../../support/host.ts";
import type { Running } from "../../support/running.ts";
import { Desk } from "./desk.ts";

/** In a Desk, `etcdctl` is ours. */
const REAL = spawnSync("sh", ["-c", "command -v etcdctl"], { encoding: "utf8" }).stdout.trim();
const SERVER = "etcd --name m1 --listen-client-urls http://$C1 --listen-peer-urls http://$P1 --quota-backend-bytes 1000000";
const ADD = "member add m2 --peer-urls http://$P2";
const SECOND = `etcd --name m2 --listen-client-urls http://$C2 --listen-peer-urls http://$P2 --initial-advertise-peer-urls http://$P2 --initial-cluster m1=http://$P1,m2=http://$P2 --initial-cluster-state existing`;
const FILL = "head -c 300000 /dev/zero | tr '\\0' x > value; for n in 1 2 3 4 5; do etcdctl put $n < value || true; done";
const FENCE = "synod fence --endpoints $C1";

type Trouble = {
  readonly cause: (desk: Desk) => Promise<unknown>;
  /** Brings back the alarm that `alarm disarm` ends. */
  readonly again?: string;
  /** For each command. */
  readonly flags?: string;
  /** The commands that would wait for ever, because etcd's etcdctl ignores --command-timeout for them. */
  readonly endless?: RegExp;
};

const TROUBLES: Readonly<Record<string, Trouble>> = {
  "is full": { cause: (desk) => desk.run(FILL) },
  "is fenced": { cause: (desk) => desk.run(FENCE), again: FENCE },
  "has a learner": { cause: (desk) => desk.run(`etcdctl ${ADD} --learner`) },
  "is a learner": {
    async cause(desk) {
      await startLearner(desk);
      desk.env["ETCDCTL_ENDPOINTS"] = desk.at("C2");
    },
  },
  "has no quorum": {
    async cause(desk) {
      const second = await startLearner(desk);
      await desk.shows("synod member promote 2", /votes/);
      await second.status("SIGKILL");
      await desk.shows("synod status", /too few for a quorum/);
    },
    flags: "--command-timeout 1s",
    endless: /^txn .*put|^lease timetolive/,
  },
};

/** Each program has a key `$OWN`, a lease `$LEASE` and a revision `$REVISION` of its own to use up. */
const COMMANDS = [
  "endpoint health",
  "endpoint health -w json",
  "endpoint status -w json",
  "endpoint hashkv -w json",
  "alarm list",
  "member list --consistency s",
  "member list --consistency l",
  "member list --consistency s -w json --hex",
  "get k",
  "get k --consistency s",
  "put k v",
  "del $OWN",
  String.raw`txn <<< $'\nget k --print-value-only --stream\n\n'`,
  String.raw`txn <<< $'value("k") = "v"\n\nput k v\n\n'`,
  "lease list",
  "lease grant 600",
  "lease timetolive $LEASE",
  "lease keep-alive --once $LEASE",
  "lease revoke $LEASE",
  "compaction $REVISION",
  "defrag",
  "alarm disarm",
];
/** What differs between two runs of one program. */
const OF_THE_RUN = /(?<=took = |"took":")[\d.]+[mµ]?s|(?<=^lease )\w{16}|(?<=remaining\()\d+|(?<=^compacted revision )\d+/gm;
/** Errors may be worded differently. */
const TIMED_OUT = /(?<="error":")(?:context deadline exceeded|[^"]* in time[^"]*)/g;
/** What ours keeps of etcdctl 3.5. */
const OF_RELEASE_35 = /,"name":""|,"clientURLS":\[.*?\]|(?<=alarm:\w+) |(?<=^Finished defragmenting .*\])\. took.*/gm;
/** Go's protobuf adds a space between fields in about half of all builds, so that nobody relies on its text. */
const OF_THE_BUILD = /(?<=^memberID:\d+ ) /gm;

async function startLearner(desk: Desk): Promise<Running> {
  await desk.run(`etcdctl ${ADD} --learner`);
  const second = desk.start(SECOND);
  await desk.shows("etcdctl get k --consistency s --endpoints $C2", /^k\nv/);
  return second;
}

/** Puts the key `name`, and grants a lease. */
async function ownOf(desk: Desk, name: string): Promise<Variables> {
  const { header } = JSON.parse(await desk.run(`etcdctl put ${name} v -w json`));
  const [, lease = ""] = (await desk.run("etcdctl lease grant 600")).split(" ");
  return { OWN: name, LEASE: lease, REVISION: String(header.revision) };
}

for (const [name, { cause, again, flags = "", endless }] of Object.entries(TROUBLES)) {
  test(`etcdctl agrees with etcd's on a server that ${name}`, { skip: LACKS_RECENT_ETCDCTL }, async () => {
    await using desk = await Desk.create();
    desk.start(SERVER);
    await desk.shows("etcdctl put k v", /^OK/);
    const [ours, etcds] = [await ownOf(desk, "ours"), await ownOf(desk, "etcds")];
    await cause(desk);
    const shownBy = async (program: string, command: string, own: Variables): Promise<string> => {
      if (command === "alarm disarm" && again !== undefined) {
        await desk.run(again);
      }
      const shown = await desk.run(`${program} ${flags} ${command} 2>&- && echo 0 || echo $?`, own);
      return shown.replace(OF_RELEASE_35, "").replace(OF_THE_BUILD, "").replace(OF_THE_RUN, "X").replace(TIMED_OUT, "timed out");
    };
    for (const command of COMMANDS.filter((one) => !endless?.test(one))) {
      equal(await shownBy("etcdctl", command, ours), await shownBy(REAL, command, etcds), command);
    }
  });
}

test("a refused keep-alive --once exits with 2 as etcdctl, and with 1 as synod", async () => {
  await using desk = await Desk.create();
  desk.start(SERVER);
  await desk.shows("etcdctl put k v", /^OK/);
  const { LEASE } = await ownOf(desk, "own");
  await desk.run(`etcdctl put k v --lease ${LEASE}; etcdctl user add root:pw; etcdctl auth enable`);
  const statusOf = (program: string) => desk.run(`${program} lease keep-alive --once ${LEASE} --endpoints $C1 2>&- || echo $?`);
  deepEqual([await statusOf("etcdctl"), await statusOf("synod")], ["2\n", "1\n"]);
});

test("member add with --hex prints an id that member remove takes", async () => {
  await using desk = await Desk.create();
  desk.start(SERVER);
  await desk.shows("etcdctl put k v", /^OK/);
  const { member } = JSON.parse(await desk.run(`etcdctl ${ADD} --learner -w json --hex`));
  equal(member.isLearner, true);
  const listed = JSON.parse(await desk.run("etcdctl member list -w json --hex"));
  const unstarted = listed.members.find(({ ID }: { ID: string }) => ID === member.ID);
  deepEqual([unstarted.name, unstarted.clientURLS], ["", []], "scripts tell an unstarted member by its empty fields");
  const { members } = JSON.parse(await desk.run(`etcdctl member remove ${member.ID} -w json --hex`));
  deepEqual(members[0].clientURLS, members[0].clientURLs);
  await desk.run("etcdctl user add root:pw; etcdctl auth enable");
  match(await desk.fails("etcdctl endpoint health"), /log in with --user/);
});
