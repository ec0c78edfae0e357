/** Runbooks that look into the data directory, delete it, or replace it. */
import assert from "node:assert/strict";
import type { Host } from "../../../support/host.ts";
import { pem } from "../start/configurations.ts";
import type { Runbook } from "./play.ts";

export const ALONE = "--initial-cluster n0=http://127.0.0.1:$P0";
export const START = `etcd $N0 ${ALONE} --data-dir d`;
const OWN = "--name n0 --initial-advertise-peer-urls http://127.0.0.1:$P0";
const TWO = `${ALONE},n1=http://127.0.0.1:$P1`;

/** Leaves the snapshot s.db, in which the city is Paris, and the directory d, in which it is Rome. */
export async function withSnapshot(host: Host, start = START): Promise<void> {
  await host.serve(start);
  await host.repeat("etcdctl put city Paris");
  await host.repeat("etcdctl snapshot save s.db");
  await host.repeat("etcdctl put city Rome");
  await host.stop();
}

/** Starts a server, reads the city, and stops it. */
export async function cityOf(host: Host, start = START): Promise<string> {
  await host.serve(start);
  const city = await host.repeat("etcdctl get city --print-value-only");
  await host.stop();
  return city.trim();
}

export const DIRECTORIES: Readonly<Record<string, Runbook>> = {
  "member/ is tested for, replaced by a staged restore, moved back, and deleted, beside foreign files": async (host) => {
    await host.run("mkdir d; touch d/.gitkeep; echo 1f > d/member_id");
    await withSnapshot(host);
    await host.run("test -d d/member; test -d d/member/wal");
    await host.run(`etcdutl snapshot restore s.db --data-dir staged ${OWN} ${ALONE}; mv d/member old; mv staged/member d/`);
    assert.equal(await cityOf(host), "Paris");
    await host.run("rm -rf d/member; mv old d/member");
    assert.equal(await cityOf(host), "Rome");
    await host.run("rm -rf d/member");
    assert.equal(await cityOf(host), "");
    assert.equal(await host.run("ls -A d; cat d/member_id"), ".gitkeep\nmember\nmember_id\n1f\n");
  },

  "the host's own etcdutl restores without a list, as Kubernetes' manual has it": async (host) => {
    await withSnapshot(host);
    await host.run("rm -rf d; $REAL/etcdutl snapshot restore s.db --data-dir d --bump-revision 1000 --mark-compacted");
    await host.serve(START);
    await host.repeat("etcdctl get city -w fields", /"Revision" : 10\d\d\n.*"Value" : "Paris"/s);
    await host.repeat("etcdctl put city Oslo");
    await host.stop();
    assert.equal(await cityOf(host), "Oslo");
  },

  "the host's own etcdutl restores two members, whose flags then have no list": async (host) => {
    await withSnapshot(host);
    await host.run(`$REAL/etcdutl snapshot restore s.db --data-dir r0 ${OWN} ${TWO}
      $REAL/etcdutl snapshot restore s.db --data-dir r1 --name n1 --initial-advertise-peer-urls http://127.0.0.1:$P1 ${TWO}`);
    host.start("etcd $N0 --data-dir r0");
    host.start("etcd $N1 --data-dir r1");
    await host.repeat("ETCDCTL_ENDPOINTS=127.0.0.1:$C1 etcdctl get city", /Paris/);
    await host.repeat("etcdctl member list | cut -d, -f3 | sort", /^ n0\n n1\n$/);
  },

  "kOps reads a backup through a lone server on sockets, which needs no port": async (host) => {
    await withSnapshot(host);
    await host.serve(START); // it holds the ports that the sockets are named after
    const [client, peer] = ["unixs://127.0.0.1:$C0", "unixs://127.0.0.1:$P0"];
    const member = `--name restore --initial-cluster restore=${peer} --initial-cluster-token data --initial-advertise-peer-urls ${peer}`;
    const tls = (port: string) =>
      `--${port}cert-file ${pem("server")} --${port}key-file ${pem("server-key")} --${port}trusted-ca-file ${pem("ca")} --${port}client-cert-auth`;
    const login = `--cacert ${pem("ca")} --cert ${pem("client")} --key ${pem("client-key")}`;
    for (const [folder, tool] of Object.entries({ own: "etcdutl", real: "$REAL/etcdutl" })) {
      await host.run(`mkdir ${folder}; ${tool} snapshot restore s.db --data-dir ${folder}/data ${member}`);
      const urls = `--listen-peer-urls ${peer} --listen-client-urls ${client} --advertise-client-urls ${client}`;
      host.start(`cd ${folder}\netcd --force-new-cluster --data-dir data ${member} ${urls} ${tls("")} ${tls("peer-")}`);
      await host.repeat(`cd ${folder}; ETCDCTL_ENDPOINTS=${client} $REAL/etcdctl ${login} get city`, /Paris/);
    }
  },

  "a restore that lists one member beats the old list in the flags": async (host) => {
    await withSnapshot(host);
    for (const tool of ["etcdutl", "$REAL/etcdutl"]) {
      await host.run(`rm -rf d; ${tool} snapshot restore s.db --data-dir d ${OWN} ${ALONE}`);
      assert.equal(await cityOf(host, `etcd $N0 ${TWO} --data-dir d`), "Paris");
    }
    assert.equal(await cityOf(host, `etcd $N0 ${TWO} --data-dir d`), "Paris");
  },
};
