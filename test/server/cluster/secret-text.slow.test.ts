/** Lines with spaces in the secret file: a comment that an editor has wrapped, and a secret that the last release took. */
import { match } from "node:assert/strict";
import { test } from "node:test";
import { buildOf, LAST_RELEASE } from "../../support/release.ts";
import { Desk } from "../../tools/advice/desk.ts";

const released = await buildOf(LAST_RELEASE);

const flags = (number: number, list: string, file: string): string =>
  `server --my-addr $C${number} --my-paxos $P${number} --replica ${list} --secret-file ${file}`;

test("the rest of a wrapped comment is no secret", async () => {
  await using desk = await Desk.create();
  const server = `synod ${flags(1, "$P1", "secret")}`;
  await desk.serve(server);
  await desk.stop();
  await desk.run("umask 077; fold -s -w 80 secret > wrapped; mv wrapped secret");
  match(await desk.fails(`timeout 20 ${server}`), /line 2 has spaces.*put # before it/);
  await desk.run("sed -i '2 s/^/#/' secret");
  await desk.serve(server);
});

test("the advised digits stand for a secret with spaces, beside the last release", { skip: released.lack ?? false }, async () => {
  await using desk = await Desk.create();
  const phrase = "correct horse battery staple and 100% more";
  await desk.run(`umask 077; echo '${phrase}' > phrase`);
  const [, command = ""] = /`(printf .*)`/.exec(await desk.fails(`timeout 20 synod ${flags(1, "$P1,$P2", "phrase")}`)) ?? [];
  await desk.run(`umask 077; ${command.replace("LINE", phrase)} | head -c 64 > digits`);
  desk.start(`synod ${flags(1, "$P1,$P2", "digits")}`);
  desk.start(`node ${released.program} ${flags(2, "$P1,$P2", "phrase")}`);
  await desk.repeat("synodctl put city Paris");
});
