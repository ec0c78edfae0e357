/** The client over TLS with @grpc/grpc-js as the server: what turns TLS on, what it proves, and how a mistake in the options is told. */
import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ServerCredentials } from "@grpc/grpc-js";
import type { TlsOptions } from "../api.ts";
import { connect } from "../connect.ts";
import { failure } from "../testing/failure.ts";
import { startFakeServer } from "../testing/fake-server.ts";

const testdata = join(import.meta.dirname, "../../grpc/testdata");
const file = (name: string): Buffer => readFileSync(join(testdata, `${name}.pem`));
const pem = (name: string): string => file(name).toString();
const OWN = { ca: pem("ca"), cert: pem("client"), key: pem("client-key") };

test("a foreign server that wants a certificate: who is let in, and what the others are told", async (context) => {
  const pair = { cert_chain: file("server"), private_key: file("server-key") };
  const server = await startFakeServer({}, 0, ServerCredentials.createSsl(file("ca"), [pair], true));
  context.after(() => server.kill());
  const ask = async (tls: TlsOptions | undefined, endpoint = server.endpoint): Promise<string | undefined> => {
    await using client = connect(endpoint, { tls });
    return await client.get("k");
  };
  server.store.set("k", "v");
  assert.equal(await ask(OWN), "v");
  assert.equal(await ask({ ...OWN, ca: undefined, insecureSkipVerify: true }), "v");
  const untrusted = await failure(ask(undefined, `https://${server.endpoint}`));
  assert.equal(
    untrusted.message,
    `no connection to ${server.endpoint} (its certificate was signed by an authority that is not trusted here)`,
  );
  assert.match((await failure(ask({ ca: OWN.ca }))).message, /\(it wants a certificate of ours\)/);
  assert.match((await failure(ask({ ...OWN, serverName: "elsewhere" }))).message, /\(its certificate is for DNS:localhost, /);
  assert.deepEqual(server.calls, ["get k", "get k"]);
});

test("a foreign server without TLS is told from one whose certificate is wrong", async (context) => {
  const server = await startFakeServer();
  context.after(() => server.kill());
  await using client = connect(`https://${server.endpoint}`);
  assert.match((await failure(client.get("k"))).message, /\(it does not speak TLS\)$/);
});

test("a tls function is asked once for each connection, so a renewed certificate needs no restart", async (context) => {
  const pair = { cert_chain: file("server"), private_key: file("server-key") };
  const server = await startFakeServer({}, 0, ServerCredentials.createSsl(file("ca"), [pair], true));
  context.after(() => server.kill());
  const answers = [() => Promise.reject(new Error("no file")), async () => ({ ca: OWN.ca }), async () => ({ ...OWN, ca: file("ca") })];
  await using client = connect(server.endpoint, { tls: () => answers.shift()?.() ?? assert.fail("asked too often") });
  assert.equal((await failure(client.get("k"))).message, "the tls function failed: no file");
  assert.match((await failure(client.get("k"))).message, /it wants a certificate of ours/);
  await Promise.all([client.get("a"), client.get("b")]);
  await client.get("c");
});

test("options that cannot work are refused at once", () => {
  const refuses = (tls: TlsOptions, message: RegExp): void =>
    assert.throws(() => connect("a:1", { tls }), { code: "invalid-argument", message });
  refuses({ cert: OWN.cert }, /^tls.cert is given alone; expected a certificate with its key$/);
  refuses({ key: OWN.key }, /^tls.key is given alone/);
  refuses({ ca: OWN.key }, /^tls.ca holds no certificate in PEM form/);
  refuses({ ...OWN, key: pem("server-key") }, /^tls.cert and tls.key cannot be used: key values mismatch$/);
  refuses({ cert: OWN.key, key: OWN.cert }, /^tls.cert and tls.key are swapped$/);
  refuses({ ...OWN, key: OWN.cert }, /^tls.key cannot be used: it holds no private key, but a certificate$/);
  const locked = createPrivateKey(OWN.key).export({ type: "pkcs8", format: "pem", cipher: "aes-128-cbc", passphrase: "p" });
  refuses({ ...OWN, key: locked }, /^tls.key cannot be used: it has a passphrase/);
});
