/** Runbooks that spell a member's address in more than one way, or look for it in the list of members. */
import { lookup } from "node:dns/promises";
import { hostname } from "node:os";
import type { Runbook } from "./play.ts";

/** Synod takes `localhost` for 127.0.0.1 without asking, so it would show nothing. This is another name of the loopback interface. */
async function loopbackName(): Promise<{ readonly name: string; readonly address: string } | undefined> {
  for (const name of ["ip6-localhost", "localhost.localdomain", hostname().toLowerCase()]) {
    const { address = "" } = await lookup(name).catch(() => ({ address: "" }));
    if (address === "::1" || address.startsWith("127.")) {
      return { name, address: address === "::1" ? "[::1]" : address };
    }
  }
  return undefined;
}

const LOOPBACK = await loopbackName();
/** The reason to skip the runbooks with a host name, or false. */
export const LACKS_NAME = LOOPBACK === undefined && "no name but localhost resolves to the loopback interface";
export const { name: NAME = "", address: ADDRESS = "" } = LOOPBACK ?? {};

/** The flags of a server that knows itself by its address. */
export const byAddress = (i: number): string =>
  `$N${i} --listen-peer-urls http://${ADDRESS}:$P${i} --initial-advertise-peer-urls http://${ADDRESS}:$P${i} --data-dir d${i}`;

const BY_NAME: Readonly<Record<string, Runbook>> = {
  "the list and `member add --learner` have host names, and each server's own flags its address": async (host) => {
    const list = `--initial-cluster n0=http://${NAME}:$P0`;
    await host.serve(`etcd ${byAddress(0)} ${list}`);
    await host.repeat(`etcdctl member list | grep unstarted || etcdctl member add n1 --learner --peer-urls http://${NAME}:$P1`);
    const members = `n0, http://${NAME}:${host.env["P0"]}, false\n n1, http://${NAME}:${host.env["P1"]}, true`;
    const joiner = `etcd ${byAddress(1)} ${list},n1=http://${NAME}:$P1 --initial-cluster-state existing`;
    const listed = () => host.repeat("etcdctl member list | cut -d, -f3,4,6 | sort", new RegExp(`^ ${members}\n$`));
    host.start(joiner);
    await listed();
    await host.stop();
    host.start(`etcd ${byAddress(0)}`);
    host.start(joiner);
    await host.repeat("etcdctl put city Paris");
    await host.repeat("ETCDCTL_ENDPOINTS=127.0.0.1:$C1 etcdctl get city --consistency s", /Paris/);
    await listed();
  },
};

export const ADDRESSES: Readonly<Record<string, Runbook>> = {
  ...(LACKS_NAME ? {} : BY_NAME),

  "a member is found by its URL as it was given, with --peer-auto-tls": async (host) => {
    const url = "https://localhost:$P0";
    await host.serve(`etcd $N0 --peer-auto-tls --listen-peer-urls ${url} --initial-advertise-peer-urls ${url} --initial-cluster n0=${url}`);
    await host.repeat(`etcdctl member list | grep -F "n0, ${url},"`);
    const urls = "http://127.0.0.1:$P1,http://localhost:$P2";
    await host.repeat(`etcdctl member list | grep unstarted || etcdctl member add n1 --learner --peer-urls ${urls}`);
    await host.repeat(`etcdctl member list | grep -F "${urls},"`);
  },

  "a test asks for port 0, and reads the port from the log": async (host) => {
    const any = "http://127.0.0.1:0";
    const server = await host.serve(`etcd --listen-client-urls ${any} --advertise-client-urls ${any} --listen-peer-urls ${any}`);
    const [, endpoint] = /(?:Clients connect to |serving client traffic.*"address":")([\d.:]+\d)/.exec(server.output) ?? [];
    await host.repeat(`ETCDCTL_ENDPOINTS=${endpoint} etcdctl put city Paris`);
  },
};
