/** `--initial-cluster-token` on real servers. A full run plays the first script on etcd too. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ONLY_IN_FULL } from "../../../../src/base/testing/run-settings.ts";
import type { Host } from "../../../support/host.ts";
import { buildOf, LAST_RELEASE } from "../../../support/release.ts";
import { LACKS_ETCD_35, play } from "./play.ts";

const released = await buildOf(LAST_RELEASE);
const LIST = [0, 1, 2].map((n) => `n${n}=http://127.0.0.1:$P${n}`).join();
const WAIT = "env SYNOD_FOUNDING_WAIT_MS=1000";
const AT_2 = "ETCDCTL_ENDPOINTS=127.0.0.1:$C2 etcdctl";
const member = (n: number, token: string, program = "etcd") =>
  `${WAIT} ${program} $N${n} --data-dir d${n} --initial-cluster ${LIST} --initial-cluster-token ${token}`;
const STAGING = `${WAIT} etcd $N2 --data-dir new --initial-cluster n2=http://127.0.0.1:$P2 --initial-cluster-token staging`;

/** Three members with a key, of which the last is dead. */
async function startProd(host: Host, program?: string) {
  const servers = [0, 1, 2].map((n) => host.start(member(n, "prod", program)));
  await host.repeat(`${AT_2} put city Paris`);
  await servers[2]?.status("SIGKILL");
  return servers;
}

for (const store of ["etcd", "Synod"] as const) {
  const skip = store === "etcd" && (ONLY_IN_FULL || LACKS_ETCD_35);
  test(`a new cluster on a dead member's address stays apart, also after a restart: ${store}`, { skip }, () =>
    play(store, async (host) => {
      await startProd(host);
      for (const expected of ["", "own\nkey\n"]) {
        const staging = host.start(STAGING);
        assert.equal(await host.repeat(`${AT_2} get '' --prefix`), expected);
        if (store === "Synod") {
          await staging.prints(/calls from another cluster, with another token/);
        }
        await host.run(`${AT_2} del '' --prefix; ${AT_2} put own key`);
        await staging.status("SIGKILL");
      }
      assert.equal(await host.repeat("etcdctl get '' --prefix"), "city\nParis\n");
    }),
  );
}

test(
  "a cluster that has stayed apart does so without its token too, and the last release opens its directory",
  { skip: ONLY_IN_FULL || (released.lack ?? false) },
  () =>
    play("Synod", async (host) => {
      await startProd(host);
      const first = host.start(STAGING);
      await host.repeat(`${AT_2} put own key; ls new/member/other-cluster-*`);
      await first.status("SIGKILL");
      const second = host.start(STAGING.replace(" --initial-cluster-token staging", ""));
      await second.prints(/calls from another cluster, with another token/);
      await host.repeat(`${AT_2} put own key`);
      await host.stop();
      host.start(STAGING.replace(" etcd ", ` node ${released.program} server `));
      await host.repeat(`${AT_2} get own`, /key/);
    }),
);

test("a changed token stops no member, and a wiped one joins by a member with its token", { skip: ONLY_IN_FULL }, () =>
  play("Synod", async (host) => {
    const [first] = await startProd(host);
    await first?.status("SIGTERM");
    host.start(member(0, "'é t\"'"));
    await host.repeat("etcdctl put city Rome");
    await host.run("rm -r d2");
    host.start(member(2, "prod"));
    await host.repeat(`${AT_2} get city`, /Rome/);
  }),
);

test("a wiped member with a token joins members of the last release, which name none", { skip: released.lack ?? false }, () =>
  play("Synod", async (host) => {
    await startProd(host, `node ${released.program} server`);
    await host.run("rm -r d2");
    host.start(member(2, "prod"));
    await host.repeat(`${AT_2} get city`, /Paris/);
  }),
);

test("founded_file keeps a server with another token from a bootstrap", { skip: ONLY_IN_FULL }, () =>
  play("Synod", async (host) => {
    await startProd(host);
    await host.run("touch founded");
    host.start(`${STAGING} --founded-file founded`);
    await host.repeat("ETCDCTL_ENDPOINTS=127.0.0.1:$C2 synod status || true", /cluster_token/);
  }),
);
