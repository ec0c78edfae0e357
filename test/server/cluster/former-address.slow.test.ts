/** Servers without `data_dir` in one working directory, one of which changes its host. */
import { match } from "node:assert/strict";
import { test } from "node:test";
import { Desk } from "../../tools/advice/desk.js";

/** A server at a host of the loopback network. All have one port for peers. */
const server = (host: number, ...peers: readonly number[]): string => {
  const paxos = (one: number): string => `127.0.0.${one}:\${P1##*:}`;
  return `synod server --my-addr $C${host} --my-paxos ${paxos(host)} --replica ${[host, ...peers].map(paxos).join()}`;
};

test("a server whose host has changed does not serve an empty store in place of its own", async () => {
  await using desk = await Desk.create();
  const first = desk.start(server(1));
  await desk.repeat("synodctl put city Paris");
  await first.status("SIGTERM");

  match(await desk.fails(server(2)), /synod-data\/127\.0\.0\.1_\d+ holds a store from another my_paxos.*\ntry: data_dir/);
  desk.start(`${server(2)} --data-dir synod-data/127.0.0.1_*`);
  desk.start("synod server --my-addr $C3 --my-paxos $P3 --replica $P3");
  await desk.repeat("synodctl put other store --endpoints $C3");
  await desk.repeat("synodctl get city --endpoints $C2 | grep Paris");
});

test("the servers of one list may share their port and their working directory", async () => {
  await using desk = await Desk.create();
  desk.start(server(1, 2));
  await desk.repeat("ls synod-data/*/synod-format");
  desk.start(server(2, 1));
  await desk.repeat("synodctl put city Paris");
});
