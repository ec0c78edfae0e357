/** The two kinds of move, by the commands of docs/etcd/migration.md and docs/etcd/mirror.md. They must never touch a client. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ending, SYNOD, startLogged } from "../../support/processes.ts";
import { Hopeless, until, within } from "../../support/wait.ts";
import { NODES, type Programs, run } from "./control-plane.ts";
import { OPERATOR, type Trip } from "./trip.ts";

/** The mirror's last two reports show a backlog below 100. */
const IN_STEP = /(backlog \d\d?;.*\n(Following.*\n)?.*){2}$/;
const CATCH_UP_MS_MAX = 180_000;

/** `synod migrate`: the other store takes over the addresses and directories. */
export async function moveInPlace({ plane, etcd }: Trip, to: Programs): Promise<void> {
  const flags = [
    ...plane.tlsFlags,
    `--user=${OPERATOR}`,
    ...(to === etcd ? ["--to=etcd", `--etcdutl=${etcd.tool}`, "--accept=peer-names"] : []),
  ];
  const migrate = (step: string) =>
    Promise.all(NODES.map((node) => run(plane.commandOn(node, [SYNOD, "migrate", step, ...flags, "--", ...plane.flagsFor(node, to)]))));
  await migrate("check");
  await migrate("copy");
  await plane.stop("SIGTERM");
  await migrate("switch");
  await plane.start(to, "joined");
  await migrate("verify");
}

/** `synod make-mirror --exact` to the spare site. The switch turns when the mirror says so. */
export async function moveByMirror(trip: Trip, to: Programs): Promise<void> {
  const { plane, spare, folder, relays } = trip;
  const login = [...plane.tlsFlags, `--user=${OPERATOR}`];
  const old = [`--endpoints=${plane.endpoints}`, ...login];
  const file = join(folder, `for-${to.name}-${Date.now()}.db`);
  const destination = [spare.endpoints, ...login.map((flag) => flag.replace("--", "--dest-"))];
  const mirror = startLogged([SYNOD, "make-mirror", "--exact", ...destination, ...old], `${file}.log`);
  const says = (what: string, text: RegExp) =>
    until(
      what,
      () => {
        const found = text.exec(readFileSync(`${file}.log`, "utf8"));
        if (found === null && mirror.exitCode !== null) {
          throw new Hopeless("the mirror has stopped");
        }
        return found;
      },
      CATCH_UP_MS_MAX,
    );
  await run([SYNOD, "snapshot", "save", file, `--endpoints=https://${plane.addressOf(0)}`, ...login]);
  await spare.restore(to, file, ...(to.tool === SYNOD ? ["--bump-revision=0"] : []));
  await spare.start(to, "joined");
  await says("a short backlog; the machine may be too slow for this rate", IN_STEP);
  const revision = /\d+/.exec(await run([SYNOD, "fence", ...old]));
  await says("identical stores", new RegExp(`Identical at ${revision}:`));
  await plane.stop("SIGKILL");
  await says("the word to switch", /: switch the clients/);
  for (const [node, relay] of relays.entries()) {
    relay.address = spare.addressOf(node);
  }
  assert.equal((await within("the mirror's end", ending(mirror))).status, 0);
  [trip.plane, trip.spare] = [spare, plane];
}
