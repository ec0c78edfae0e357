/** Real servers among variables that are no settings. src/main/settings/sources/misspelling.test.ts has the long lists. */
import { doesNotMatch, match } from "node:assert/strict";
import { test } from "node:test";
import { Desk } from "../../tools/advice/desk.ts";

const OWN = "--my-addr $C1 --my-paxos $P1 --replica $P1";
const AS_ETCD = "--listen-client-urls http://$C1 --listen-peer-urls http://$P1";

test("a variable that would be dropped stops the start, before any data is made", async () => {
  await using desk = await Desk.create();
  const refusal = (variable: string, flags: string) => desk.fails(`${variable} timeout 20 synod server ${flags}`);
  match(await refusal("ETCD_ROOT_PASSWD=sesame", AS_ETCD), /^try: ETCD_ROOT_PASSWORD /m);
  match(await refusal("SYNOD_ROOT_PASSWD=sesame", AS_ETCD), /^try: SYNOD_ROOT_PASSWORD /m);
  match(await refusal("SYNOD_DATADIR=volume", OWN), /^try: removing it.*SYNOD_DATA_DIR /ms);
  match(await refusal("ETCD_DATA_DIR=volume", OWN), /^try: removing it.*SYNOD_DATA_DIR /ms);
  doesNotMatch(await desk.run("ls"), /volume|synod-data|\.etcd/);
});

test("the image's default command starts with Synod's own variables, among those of others", async () => {
  await using desk = await Desk.create();
  const others = { SYNOD_VERSION: "1", ETCD_VER: "v3.7.0", ETCD_ENDPOINTS: "a:1", SYNOD_PEER_PORT: "tcp://10.96.0.5:2380" };
  desk.start("env SYNOD_MY_ADDR=$C1 SYNOD_MY_PAXOS=$P1 SYNOD_REPLICA=$P1 etcd", others);
  await desk.repeat("synodctl put city Paris");
  doesNotMatch(await desk.run("synod status"), /SYNOD_|ETCD_/);
});
