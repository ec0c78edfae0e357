// Only in a full run.
/** The guards of data directories, on a flat store and on one in `member`. Those of the default directory are in former-address. */
import { match } from "node:assert/strict";
import { test } from "node:test";
import { Desk } from "../../tools/advice/desk.ts";

const LONE = "timeout 20 synod server --my-addr $C2 --my-paxos $P1 --replica $P1";

/** Each command meets the stopped store `one/data`. */
const REFUSALS: Readonly<Record<string, RegExp>> = {
  [`${LONE} --data-dir one`]: /but it holds one.*Name \S+one\/data/s,
  [`${LONE},$P2 --data-dir one/data`]: /holds a cluster of one server/,
  "synod recover --from one --to new --address $P1 --yes": /but it holds one.*Name \S+one\/data/s,
  "synod restore monday --to one/data --address $P1": /not empty/,
  "synod snapshot restore one/data/member/snap/db --data-dir new": /is a data directory of Synod/,
  "synod down --wipe --data-dir one": /deleting one\/data by hand/,
  "cp -r one/data 'a #b'; echo 'data-dir: a #b' > literal; synod config show --config-file literal": /as YAML this line means another/,
};

for (const [layout, other] of [
  ["flat", "member"],
  ["member", "flat"],
]) {
  test(`a store with the layout ${layout} is guarded, also from a server that asks for the other`, async () => {
    await using desk = await Desk.create();
    const server = "synod server --my-addr $C1 --my-paxos $P1 --replica $P1 --data-dir one/data";
    desk.start(`${server} --data-layout ${layout}`);
    await desk.repeat("synodctl put city Paris; synod backup monday");
    desk.env["SYNOD_DATA_LAYOUT"] = String(other);
    match(await desk.fails(`${LONE} --data-dir one/data`), /\[locked\]/);
    await desk.stop();

    for (const [command, refusal] of Object.entries(REFUSALS)) {
      match(await desk.fails(command), refusal);
    }
    match(
      await desk.run("echo 'data-dir: one/data' > f; ETCD_DATA_DIR=empty synod config show --config-file f"),
      /^data_dir +\S+one\/data /m,
    );
    desk.start(server);
    match(await desk.repeat("synodctl get city"), /^city\nParis$/m);
  });
}
