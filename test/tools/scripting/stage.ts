/** The server and the files that rows.ts promises to every command. */
import { equal } from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { askHttp } from "../../support/http-ask.ts";
import { User } from "../commands/user.ts";
import type { Row } from "./rows.ts";
import { Script } from "./script.ts";

export const user = await User.create();
await Promise.all(Array.from({ length: 400 }, (_, at) => user.db.put(`large/${at}`, "x".repeat(200))));
const shared = new Script(user);
await shared.output(`synod backup backup; cp -r ${user.cluster.server(0).dataDir} stopped`);
{
  using archiver = shared.start("exec synod archive run archive");
  await archiver.prints(/base/);
  await user.db.put("archived", "");
  equal(await archiver.status("SIGTERM"), 0, archiver.output);
}
const archived = await user.db.revision();

async function ask(path: string, request: object) {
  return JSON.parse((await askHttp(user.cluster.endpoints.join(), `/v3/${path}`, JSON.stringify(request))).text);
}

export async function prepare(name: string, { before }: Row): Promise<Script> {
  const script = new Script(user);
  const put = (value: string) => ask("kv/put", { key: btoa(`${script.name}\xe9/k`), value: btoa(value) });
  const [{ header }, , { ID }] = [await put("old"), await put("caf\xe9"), await ask("lease/grant", { TTL: 3600 })];
  await ask("auth/role/add", { name: script.name });
  await (name.startsWith("user") && ask("auth/user/add", { name: script.name, password: "secret" }));
  const given = {
    REV: header.revision,
    LEASE: BigInt(ID).toString(16),
    SHARED: shared.cwd,
    ARCHIVED: `${archived}`,
    MEMBER: BigInt(header.member_id).toString(16),
    PAXOS: user.cluster.server(0).paxosAddress,
  };
  Object.assign(script.env, given, { VISUAL: "cp edited", TMPDIR: script.cwd });
  mkdirSync(join(script.cwd, "out"));
  await (before && script.output(before));
  return script;
}
