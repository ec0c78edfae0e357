/** `synod certs` as a user runs it: the files, what later runs keep, and what it refuses. certs.slow.test.ts starts servers with them. */
import { deepEqual, equal, match, notEqual, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { synod } from "../../support/processes.ts";

const LACKS_OPENSSL = spawnSync("openssl", ["version"]).status !== 0 && "openssl is not installed";
const ODD_USER = "#../é, O=x 'y'";

test("synod certs", async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "synod-certs-"));
  t.after(() => rmSync(cwd, { recursive: true }));
  const path = (name: string) => join(cwd, "synod-certs", name);
  const cert = (stem: string) => new X509Certificate(readFileSync(path(`${stem}.crt`)));
  const files = () => Object.fromEntries(readdirSync(path("")).map((name) => [name, readFileSync(path(name), "utf8")]));
  const openssl = (...words: string[]) => spawnSync("openssl", words, { cwd: path("") }).status;
  const certs = async (...words: string[]) => {
    const { status, stdout, stderr } = await synod(["certs", ...words], { cwd });
    equal(status, 0, stderr);
    return stdout;
  };
  const printed = await certs("--server", "DB1.example.org, 10.0.0.1,*.db.svc,bücher.example", "--server", "[fd00::2]", "--user", ODD_USER);

  await t.test("certificates have their names, and secrets are neither readable by others nor printed", () => {
    const server = cert("server-db1.example.org");
    ok(["db1.example.org", "a.db.svc", "xn--bcher-kva.example", "localhost"].every((host) => server.checkHost(host)));
    ok(server.checkIP("10.0.0.1") && server.checkIP("::1") && cert("server-fd00%3a%3a2").checkIP("fd00::2"));
    equal(server.toLegacyObject().subject.CN, undefined);
    deepEqual({ ...cert("user-%23..%2fé%2c%20O%3dx%20%27y%27").toLegacyObject().subject }, { CN: ODD_USER });
    const secrets = Object.entries(files()).filter(([name]) => !name.endsWith(".crt"));
    equal(secrets.length, 8);
    for (const [name, text] of secrets) {
      equal(statSync(path(name)).mode & 0o777, 0o600, name);
      ok(text.split("\n").every((line) => line === "" || !printed.includes(line)));
    }
    ok(printed.includes("--replica db1.example.org:9000 --replica '[fd00::2]:9000' "), printed);
  });

  await t.test("openssl takes a server as a server and a peer, and a user only as a user", { skip: LACKS_OPENSSL }, () => {
    const verifies = (ca: string, purpose: string, stem: string) =>
      openssl("verify", "-x509_strict", "-CAfile", `${ca}.crt`, "-purpose", purpose, `${stem}.crt`) === 0;
    const usesOf = (stem: string) => [
      verifies("ca", "sslserver", stem),
      verifies("ca", "sslclient", stem),
      verifies("client-ca", "sslclient", stem),
    ];
    deepEqual(usesOf("server-db1.example.org"), [true, true, false]);
    deepEqual(usesOf("user-root"), [false, false, true]);
  });

  await t.test("a later run adds and renews, and keeps every key and host", async () => {
    const { "server-db1.example.org.crt": earlier, ...before } = files();
    const hosts = cert("server-db1.example.org").subjectAltName?.split(", ") ?? [];
    match(await certs("--user", "alice", "--server", "db1.example.org,10.0.0.9", "--days", "9999"), /\(renewed\)/);
    const { "server-db1.example.org.crt": later, "user-alice.crt": _cert, "user-alice.key": _key, ...after } = files();
    deepEqual(after, before);
    notEqual(later, earlier);
    const renewed = cert("server-db1.example.org");
    deepEqual(renewed.subjectAltName?.split(", ").sort(), [...hosts, "IP Address:10.0.0.9"].sort());
    deepEqual(renewed.publicKey.export({ format: "jwk" }), new X509Certificate(earlier ?? "").publicKey.export({ format: "jwk" }));
    equal(renewed.validTo, cert("ca").validTo);
    ok(cert("user-alice").verify(cert("client-ca").publicKey));
  });

  await t.test("new CAs for the same servers keep the secret and the password, and those of another cluster do not", async () => {
    const secretsIn = (folder: string) => ["secret", "root-password"].map((name) => readFileSync(join(cwd, folder, name), "utf8"));
    match(await certs("--dir", "new", "--server", "db9", "--server", "db1.example.org"), /keeps its secret.*\n.*"Replace the CAs"/);
    deepEqual(secretsIn("new"), secretsIn("synod-certs"));
    await certs("--dir", "staging", "--server", "db9");
    equal(new Set([...secretsIn("staging"), ...secretsIn("synod-certs")]).size, 4);
  });

  await t.test("of several CAs in a file, the one signs that has the key", async () => {
    const own = cert("client-ca");
    writeFileSync(path("client-ca.crt"), `${readFileSync(join(cwd, "new", "client-ca.crt"))}${own}`);
    await certs("--user", "alice");
    ok(cert("user-alice").checkIssued(own) && cert("user-alice").verify(own.publicKey));
  });

  await t.test("a refusal says why, and changes no file", async () => {
    copyFileSync(path("user-alice.key"), path("ca.key"));
    copyFileSync(path("user-alice.crt"), path("user-bob.crt"));
    writeFileSync(path("user-eve.key"), "my notes");
    const before = files();
    const cases: ReadonlyArray<readonly [string[], RegExp]> = [
      [[], /has a CA already/],
      [["--server", "db4:8000"], /without a port/],
      [["--server", "0.0.0.0"], /that clients dial/],
      [["--server", "db4", "--server", "DB4"], /two servers are named db4/],
      [["--server", "db4"], /ca.crt is not the CA certificate of/],
      [["--user", "a\x1b[2J"], /'a\\x1b\[2J'; expected 1 to 64/],
      [["--user", "bob"], /certificate of another user/],
      [["--user", "carol", "--user", "eve"], /user-eve.key holds no private key/],
    ];
    await Promise.all(cases.map(async ([words, told]) => match((await synod(["certs", ...words], { cwd })).stderr, told)));
    deepEqual(files(), before);
    rmSync(path("client-ca.key"));
    match((await synod(["certs", "--user", "carol"], { cwd })).stderr, /client-ca.key is missing/);
  });

  await t.test("it signs with an RSA CA that openssl made", { skip: LACKS_OPENSSL }, async () => {
    rmSync(path(""), { recursive: true });
    mkdirSync(path(""));
    // The configuration of Apple's openssl would not mark it as a CA.
    writeFileSync(
      path("own.cnf"),
      "[req]\ndistinguished_name=name\nx509_extensions=ca\n[name]\n[ca]\nbasicConstraints=CA:TRUE\nsubjectKeyIdentifier=hash\n",
    );
    equal(
      openssl(
        "req",
        "-x509",
        "-config",
        "own.cnf",
        "-newkey",
        "rsa:2048",
        "-nodes",
        "-subj",
        "/O=Ours/CN=CA",
        "-keyout",
        "ca.key",
        "-out",
        "ca.crt",
      ),
      0,
    );
    await certs("--server", "db1");
    equal(openssl("verify", "-CAfile", "ca.crt", "server-db1.crt"), 0);
  });
});
