// Only in a full run.
/**
 * The calls with which kubeadm adds and removes a control plane node. They come from another host than the server's, at its advertised
 * address, with a client certificate. The commands are etcdctl's.
 */
import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CutNetwork } from "../../support/cut-network.ts";
import { networkTest } from "../../support/own-network.ts";
import { ending, runProgram, SYNOD, SYNODCTL, startLogged, synod } from "../../support/processes.ts";
import { until, within } from "../../support/wait.ts";

await networkTest(import.meta.url, "kubeadm adds a learner, promotes it, and removes a member", 120_000, async () => {
  const network = new CutNetwork(2);
  const folder = mkdtempSync(join(tmpdir(), "kubeadm-"));
  const hosts = [network.addressOf(0), network.addressOf(1)] as const;
  const made = await synod(["certs", "--dir", folder, "--user", "kubeadm", ...hosts.flatMap((host) => ["--server", host])]);
  assert.equal(made.status, 0, made.stderr);

  const start = (node: 0 | 1) => {
    const [host, files] = [hosts[node], join(folder, `server-${hosts[node]}`)];
    const list = hosts.slice(0, node + 1).map((one, at) => `node${at}=https://${one}:2380`);
    const flags = [
      ...[`--name=node${node}`, `--data-dir=${folder}/data${node}`],
      ...[`--initial-cluster=${list}`, `--initial-cluster-state=${node === 0 ? "new" : "existing"}`],
      ...[`--listen-client-urls=https://127.0.0.1:2379,https://${host}:2379`, `--advertise-client-urls=https://${host}:2379`],
      ...[`--listen-peer-urls=https://${host}:2380`, `--initial-advertise-peer-urls=https://${host}:2380`],
      ...[`--cert-file=${files}.crt`, `--key-file=${files}.key`, `--trusted-ca-file=${folder}/client-ca.crt`, "--client-cert-auth=true"],
      ...[`--peer-cert-file=${files}.crt`, `--peer-key-file=${files}.key`, `--peer-trusted-ca-file=${folder}/ca.crt`],
    ];
    return startLogged(network.commandOn(node, [SYNOD, "server", ...flags]), join(folder, `node${node}.log`));
  };
  /** Asks `node` from the other host. */
  const ctl = async (node: 0 | 1, words: string): Promise<string> => {
    const access = [`--cacert=${folder}/ca.crt`, `--cert=${folder}/user-kubeadm.crt`, `--key=${folder}/user-kubeadm.key`];
    const line = [SYNODCTL, `--endpoints=https://${hosts[node]}:2379`, ...access, ...words.split(" ")];
    const [command = "", ...args] = network.commandOn(1 - node, line);
    const { status, stdout, stderr } = await runProgram(command, args);
    assert.equal(status, 0, stderr);
    return stdout;
  };
  const idIn = (text: string): string => /[0-9a-f]{8,16}/.exec(text)?.[0] ?? "";

  const first = start(0);
  await until("the first server", () => ctl(0, "put city Paris"));
  const firstId = idIn(await ctl(0, "member list"));
  const learner = idIn(await ctl(0, `member add node1 --learner --peer-urls=https://${hosts[1]}:2380`));
  await assert.rejects(ctl(0, `member promote ${learner}`), /has not joined yet/); // kubeadm tries again
  const second = start(1);
  await until("the learner to start", async () => /started, node1, .*, true$/m.test(await ctl(0, "member list")) || null);
  await until("its promotion", () => ctl(0, `member promote ${learner}`));
  await ctl(1, `snapshot save ${folder}/snapshot.db`);
  await ctl(0, `member remove ${firstId}`); // `kubeadm reset` may ask the very member that it removes
  assert.equal((await within("the removed server to end", ending(first))).status, 78);
  assert.match(await ctl(1, "member list"), /^\w+, started, node1, .*, false\n$/);
  assert.equal(await ctl(1, "get city"), "city\nParis\n");
  second.kill("SIGKILL");
});
