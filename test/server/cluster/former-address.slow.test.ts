/** A server that is started from another directory, or at another address, finds its store or refuses. It never serves an empty one. */
import { doesNotMatch, equal, match } from "node:assert/strict";
import { networkInterfaces } from "node:os";
import { describe, test } from "node:test";
import { sized } from "../../../src/base/testing/run-settings.ts";
import { buildOf, LAST_RELEASE } from "../../support/release.ts";
import { Desk } from "../../tools/advice/desk.ts";

const released = await buildOf(LAST_RELEASE);
const FORMER = `node ${released.program} server`;
const OWN_ADDRESS = Object.values(networkInterfaces())
  .flat()
  .find((one) => one?.family === "IPv4" && !one.internal)?.address;
const PORT = "$(echo $P1 | cut -d: -f2)";

/** The flags of a server at a host of the loopback network. All have one port for peers. */
function flagsAt(host: number, ...peers: readonly number[]): string {
  const paxos = (one: number): string => `127.0.0.${one}:${PORT}`;
  return `--my-addr $C${host} --my-paxos ${paxos(host)} --replica ${[host, ...peers].map(paxos).join()}`;
}

/** A desk with the folders `a` and `b`, and a lone server's file `a/conf`. */
async function deskWith(...lines: readonly string[]): Promise<Desk> {
  const desk = await Desk.create();
  desk.env["SYNOD_SECRET"] = "";
  await desk.run(`mkdir a b; printf "${["my_addr: $C1", "my_paxos: $P1", "replica: $P1", ...lines].join("\\n")}" > a/conf`);
  return desk;
}

/** Runs `command` while the server of `script` runs. */
async function during(desk: Desk, script: string, command: string): Promise<string> {
  desk.start(script);
  const printed = await desk.repeat(command);
  await desk.stop();
  return printed;
}

const write = (desk: Desk, script: string) => during(desk, script, "synodctl put city Paris");
const read = async (desk: Desk, script: string) => match(await during(desk, script, "synodctl get city"), /^city\nParis$/m);
const refusal = (desk: Desk, script: string) => desk.fails(script.replace("synod server", "timeout 20 $&"));

for (const layout of sized({ short: ["flat"], full: ["flat", "member"] })) {
  describe(`with the layout ${layout}`, { concurrency: true }, () => {
    test("the paths in a file begin at that file, for the server and for a restore", async () => {
      await using desk = await deskWith(`data_layout: ${layout}`, "data_dir: data", "secret_file: secret", "log_file: log");
      await during(desk, "cd a\nsynod server --config conf", "synodctl put city Paris; synod backup monday --secret-file a/secret");
      await read(desk, "cd b\nsynod server --config ../a/conf");
      doesNotMatch(await desk.run("rm -r a/data; synod restore monday --config a/conf"), /data_dir/);
      await read(desk, "cd b\nsynod server --config ../a/conf");
      equal(await desk.run("ls b"), "");
    });

    test("the last release's store, secret and founded_file are not left behind", { skip: released.lack ?? false }, async () => {
      await using desk = await deskWith(`data_layout: ${layout}`, "data_dir: data", "secret_file: secret", "founded_file: founded");
      await during(desk, `cd b\n${FORMER} --config ../a/conf`, "synodctl put city Paris; ls b/founded");
      const refused = await refusal(desk, "cd b; synod server --config ../a/conf");
      const lines = Array.from(refused.matchAll(/try: (\w+: \S+\/b\/\w+)$/gm), ([, line]) => line);
      equal(lines.length, 3, refused);
      equal(await desk.run("ls a"), "conf\n");
      await desk.run(`sed -i '4,$ { /data_layout/!d }' a/conf; printf '${lines.join("\\n")}' >> a/conf`);
      await read(desk, "synod server --config a/conf");
    });

    test("a server without data_dir does not miss the store beside its file", async () => {
      await using desk = await deskWith(`data_layout: ${layout}`);
      await write(desk, "cd a\nsynod server --config conf");
      match(await refusal(desk, "cd b; synod server --config ../a/conf"), /a\/synod-data\/\S+ holds a store.*\ntry: data_dir/);
      await read(desk, "cd b\nsynod server --config ../a/conf --data-dir ../a/synod-data/*");
    });

    test("a server whose host has changed does not serve an empty store in place of its own", async () => {
      await using desk = await Desk.create();
      await write(desk, `synod server ${flagsAt(1)} --data-layout ${layout}`);
      match(await refusal(desk, `synod server ${flagsAt(2)}`), /synod-data\/127\.0\.0\.1_\d+ holds a store.*\ntry: data_dir/);
      desk.start(`synod server ${flagsAt(2)} --data-dir synod-data/127.0.0.1_*`);
      desk.start("synod server --my-addr $C3 --my-paxos $P3 --replica $P3");
      await desk.repeat("synodctl put other store --endpoints $C3");
      await desk.repeat("synodctl get city --endpoints $C2 | grep Paris");
    });

    const skip = released.lack ?? (OWN_ADDRESS === undefined && "this machine has no network address");
    test("on a network only a data_dir allows a bootstrap, but a store goes on without one, and grows", { skip }, async () => {
      await using desk = await Desk.create();
      const at = (number: number) => `${OWN_ADDRESS}:${desk.at(`P${number}`).split(":")[1]}`;
      const lone = (number: number) => `--my-addr $C1 --my-paxos ${at(number)} --replica ${at(number)} --data-layout ${layout}`;
      await write(desk, `${FORMER} ${lone(1)}`);
      match(await refusal(desk, `mkdir b; cd b; synod server ${lone(1)}`), /data_dir is missing/);
      match(await refusal(desk, `synod server ${lone(2)}`), /data_dir is missing/);
      match(await desk.fails(`synod config show ${lone(2)}`), /would not start.*data_dir is missing/);
      desk.start(`synod server ${lone(1)}`);
      desk.start(`synod server --my-addr $C2 --my-paxos ${at(2)} --join ${at(1)}`);
      await desk.repeat("synodctl get city --endpoints $C2 | grep Paris");
    });
  });
}

test("a restored server whose host has changed does not serve an empty store", async () => {
  await using desk = await deskWith();
  await during(desk, "synod server --config a/conf", "synodctl put city Paris; synod backup monday");
  await desk.run("mv synod-data aside; synod restore monday --config a/conf");
  await read(desk, "synod server --config a/conf");
  await desk.run("sed -i '2,3 s/127.0.0.1/127.0.0.2/' a/conf");
  match(await refusal(desk, "synod server --config a/conf"), /holds a store.*\ntry: data_dir/);
});

test("the servers of one list may share their port and their working directory", async () => {
  await using desk = await Desk.create();
  desk.start(`synod server ${flagsAt(1, 2)}`);
  await desk.repeat("ls synod-data/*/synod-format");
  desk.start(`synod server ${flagsAt(2, 1)}`);
  await desk.repeat("synodctl put city Paris");
});
