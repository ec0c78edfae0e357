/** Runs under Jest, in a project that has both packages and the files of `synod certs`. It reaches the code that is loaded on use. */
const { once } = require("node:events");
const { mkdtempSync, promises, readFileSync } = require("node:fs");
const { startCluster, startServer } = require("synod");
const bundled = require("synod/client");
const { connect, json, StoreError } = require("synod-client");
const WebSocket = require("ws");

jest.setTimeout(60_000);

// Node's warnings go to the real `process`, of which Jest gives a test only a copy.
const warnings = [];
require("node:vm")
  .runInThisContext("process")
  .on("warning", ({ message }) => warnings.push(message));
afterAll(() => expect(warnings).toEqual([]));

const opened = [];
afterEach(async () => {
  for (const one of opened.splice(0).reverse()) {
    await (one.stop?.() ?? one.close());
  }
});

function kept(one) {
  opened.push(one);
  return one;
}

async function open(options, clientOptions) {
  const server = kept(await startServer(options));
  return { server, db: kept(connect(server.endpoint, { timeoutMs: 60_000, ...clientOptions })) };
}

async function putAndGet(db) {
  await db.as(json()).put("a", { n: [1] });
  expect(await db.as(json()).get("a")).toStrictEqual({ n: [1] });
}

test("a cluster in memory", async () => {
  const db = kept(connect(kept(await startCluster(3, { inMemory: true })).endpoints, { timeoutMs: 60_000 }));
  await db.lock("lock", () => putAndGet(db));
  await expect(db.put("a", 3)).rejects.toBeInstanceOf(StoreError);
});

test("on disk: a new directory, its lock, a restart and a forced recovery", async () => {
  const folder = mkdtempSync("data-");
  const options = { dataDir: `${folder}/new`, secretFile: `${folder}/secret` };
  const first = await open(options);
  await first.db.put("city", "Paris");
  await expect(startServer(options)).rejects.toMatchObject({ name: "StorageFailure", kind: "locked" });
  await first.server.stop();
  for (const forceNewCluster of [false, true]) {
    const { server, db } = await open({ ...options, forceNewCluster });
    expect(await db.get("city")).toBe("Paris");
    await server.stop();
  }
});

test.each(["none", "HS256", "ES256"])("TLS and users, with the JWT method %s", async (jwtMethod) => {
  const [cert, key] = ["synod-certs/server-localhost.crt", "synod-certs/server-localhost.key"];
  const { db } = await open(
    { inMemory: true, cert, key, rootPassword: "secret", bcryptCost: 4, ...(jwtMethod !== "none" && { jwtMethod, jwtKey: key }) },
    { tls: { ca: readFileSync("synod-certs/ca.crt") }, login: { user: "root", password: "secret" } },
  );
  await putAndGet(db);
});

test("a certificate that the server makes", async () => {
  const { db } = await open({ dataDir: mkdtempSync("data-"), selfSigned: true }, { tls: { insecureSkipVerify: true } });
  await putAndGet(db);
});

test("JSON, a WebSocket, the metrics and the console", async () => {
  const { endpoint } = kept(await startServer({ inMemory: true }));
  const ask = async (path, body) => (await fetch(`http://${endpoint}${path}`, body && { method: "POST", body })).text();
  const socket = kept(new WebSocket(`ws://${endpoint}/v3/watch`));
  await once(socket, "open");
  socket.send('{"create_request":{"key":"YQ=="}}');
  await once(socket, "message");
  const [event] = await Promise.all([once(socket, "message"), ask("/v3/kv/put", '{"key":"YQ==","value":"Yg=="}')]);
  expect(String(event)).toContain('"value":"Yg=="');
  expect(await ask("/metrics")).toContain("etcd_server_has_leader 1");
  expect(await ask("/main.css")).toContain("color:");
});

test("the client in synod/client, also after Jest has reset its modules", async () => {
  const { endpoint } = kept(await startServer({ inMemory: true }));
  jest.resetModules();
  const client = bundled.connect(endpoint, { timeoutMs: 60_000 });
  await client.put("a", "b");
  expect(await client.get("a")).toBe("b");
  await client.close();
});

test("a promise of Node is not stored as a value", async () => {
  const { db } = await open({ inMemory: true });
  await expect(db.as(json()).update("a", () => promises.readFile("package.json"))).rejects.toThrow("a promise");
});
