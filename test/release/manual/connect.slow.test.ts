// Only in a full run.
/** The example of docs/develop/client.md with TLS and a user, from its text. Only the servers' names and ports differ. */
import { equal, notEqual, rejects } from "node:assert/strict";
import { test } from "node:test";
import { blocks, section, shell } from "./reader.ts";

const SETTINGS = [
  "SYNOD_CERT=synod-certs/server-localhost.crt",
  "SYNOD_KEY=synod-certs/server-localhost.key",
  "SYNOD_CLIENT_CA=synod-certs/client-ca.crt",
  "SYNOD_ROOT_PASSWORD_FILE=synod-certs/root-password",
];

test("a program connects with its three files, and also with a password", async (t) => {
  const { port, up, run, save } = await shell(t);
  await run("synod certs");
  await run("synod certs --user shop");
  await up(`env ${SETTINGS.join(" ")} synod up 1 --port ${port} --paxos-port ${port + 5}`);
  await run("synod user add shop:sesame");
  await run("synod role add shop");
  await run("synod role grant-permission shop readwrite shop/ --prefix");
  await run("synod user grant-role shop shop");
  await run("cp synod-certs/ca.crt synod-certs/user-shop.crt synod-certs/user-shop.key .");

  const [printed = []] = blocks(section("docs/develop/client.md", "With TLS and a user"), "ts");
  const program = printed.join("\n").replaceAll(/\bdb\d:/g, "localhost:");
  save("app.mjs", [program]);
  equal(await run("node app.mjs"), "yes\n");

  const withLogin = program.replace("// login:", "login:");
  notEqual(withLogin, program);
  save("app.mjs", [withLogin]);
  save("password", ["sesame", ""]);
  equal(await run("node app.mjs"), "yes\n");
  save("password", ["barley"]);
  await rejects(run("node app.mjs"), /unauthenticated/);
});
