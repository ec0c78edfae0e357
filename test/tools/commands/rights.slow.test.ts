// Only in a full run.
/** What commands show and say to a user with few rights, on Synod and on a real etcd. */
import { equal, match } from "node:assert/strict";
import { connect } from "../../../src/client/index.ts";
import { runProgram, SYNODCTL } from "../../support/processes.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, testOnBoth } from "../../support/stores.ts";
import { PATIENCE_MS } from "../../support/wait.ts";

/** More than a page of `ls` holds. */
const MANY_KEYS = 510;

testOnBoth("a user with few rights", CHEAP_LOGINS, async (servers, t) => {
  await using db = connect(servers.endpoints, { timeoutMs: PATIENCE_MS });
  const keys = [
    "app/colour",
    "config/limits",
    "config/secret",
    "other",
    "z/a",
    "z/c",
    ...Array.from({ length: MANY_KEYS }, (_, at) => `z/b${at}`),
  ];
  await Promise.all(keys.map((key) => db.put(key, "v")));
  await servers.addUser("ada", "pw", "app/");
  await servers.enableUsers();
  const env = { ETCDCTL_ENDPOINTS: servers.endpoint(0), ETCDCTL_COMMAND_TIMEOUT: "60s" };
  const as = (user: string) => async (line: string) => {
    const { stdout, stderr } = await runProgram(SYNODCTL, line.split(" "), { env: { ...env, ETCDCTL_USER: user } });
    return (stdout + stderr).replaceAll(SYNODCTL, "synodctl").replace(/\S*\/synodctl /g, "synodctl ");
  };
  const [ada, root] = [as("ada:pw"), as(`root:${ROOT_PASSWORD}`)];

  await t.test("a refusal names the user, the key, the right, and a remedy that works", async () => {
    const refusal = await ada("get config/limits");
    match(refusal, /etcdserver: permission denied: user "ada" needs the right to read "config\/limits"\n/);
    await root(/try: synodctl (.*)/.exec(refusal)?.[1]?.replace("ROLE", "ada") ?? "");
    equal(await ada("get config/limits"), "config/limits\nv\n");
    match(await ada("del z/ --prefix"), /to write all keys that begin with "z\/"\ntry: .* ROLE write z\/ --prefix\n/);
    match(await ada("watch other"), /user "ada" needs the right to read "other"/);
    match(await ada("user list"), /user "ada" needs the role root/);
    match(await as("")("get other"), /user name is empty\ntry: --user NAME\n.*authentication is enabled/);
  });

  await t.test("a right to one key that looks like many is granted with a warning", async () => {
    match(await root("role grant-permission ada read config/*"), /^Role ada updated\nWarning: .*one key.* config\/ --prefix/);
    match(await root("role grant-permission ada read logs/"), /Warning: .*one key.* logs\/ --prefix/);
    equal(await root("role grant-permission ada read z/a z/c"), "Role ada updated\n");
  });

  await t.test("ls and tree show what the user may read, and say so", async () => {
    await root("role grant-permission ada write other");
    const remark = "Only the keys that ada may read are shown.\n";
    equal((await ada("ls")).replace(/ +/g, " "), `app/ 1 key\nconfig/ 1 key\nz/ ${MANY_KEYS + 1} keys\n${remark}`);
    equal(await ada("tree config/"), `config/\n└─ limits = v\n1 key\n${remark}`);
    equal(await ada("ls app/"), "colour\n");
    match(await ada("ls other"), /permission denied/);
  });
});
