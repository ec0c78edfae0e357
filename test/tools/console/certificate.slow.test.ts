// Only in a full run.
/**
 * The console at servers that demand a client certificate, set up by the steps of docs/operate/console.md. Chromium itself verifies the
 * servers and shows the certificate: the tools of NSS do what its settings would, in a home of its own.
 */
import { deepEqual, equal, match } from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { type BrowserContext, chromium, type Page } from "playwright-core";
import { ROOT, synod } from "../../support/processes.ts";
import { type Servers, withServers } from "../../support/stores.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";
import { LACKS_BROWSER, LAUNCH, typeInto } from "./browser.ts";

const LACKS_TOOLS =
  ["certutil", "pk12util", "openssl"].some((program) => spawnSync(program, ["-help"]).error !== undefined) &&
  "certutil, pk12util or openssl is not installed: apt-get install libnss3-tools openssl";
const FILE_PASSWORD = "for the file";
/** Stands for the click in the browser's question which certificate to show. */
const CHOICE = {
  profile: { content_settings: { exceptions: { auto_select_certificate: { "https://127.0.0.1:*,*": { setting: { filters: [{}] } } } } } },
};

/** Starts a browser that trusts the servers' authority, and has the certificate in `bundle` if one is named. */
async function launchIn(home: string, certs: string, bundle?: string): Promise<BrowserContext> {
  const [database, profile] = [join(home, ".pki", "nssdb"), join(home, "profile")];
  mkdirSync(database, { recursive: true });
  mkdirSync(join(profile, "Default"), { recursive: true });
  writeFileSync(join(profile, "Default", "Preferences"), JSON.stringify(CHOICE));
  const run = (program: string, ...words: readonly string[]): unknown =>
    execFileSync(program, ["-d", `sql:${database}`, ...words], { cwd: certs });
  run("certutil", "-N", "--empty-password");
  run("certutil", "-A", "-n", "Synod", "-t", "C,,", "-i", "ca.crt");
  if (bundle !== undefined) {
    run("pk12util", "-i", bundle, "-W", FILE_PASSWORD);
  }
  const context = await chromium.launchPersistentContext(profile, { ...LAUNCH, env: { PATH: process.env["PATH"] ?? "", HOME: home } });
  context.setDefaultTimeout(PATIENCE_MS);
  return context;
}

/** Runs the manual's command, and returns the file that it writes. */
function bundleIn(certs: string): string {
  const manual = readFileSync(join(ROOT, "docs", "operate", "console.md"), "utf8");
  const words = /`openssl (pkcs12 [^`]+)`/.exec(manual)?.[1]?.split(" ") ?? [];
  execFileSync("openssl", [...words, "-passout", `pass:${FILE_PASSWORD}`], { cwd: certs });
  return words.at(-1) ?? "";
}

/** Resolves once every server has told the page its status. */
async function hearAll(page: Page, servers: Servers): Promise<void> {
  const hear = (endpoint: string): Promise<unknown> =>
    page.waitForResponse((response) => response.url() === `https://${endpoint}/synod/Admin/Status` && response.ok());
  await Promise.all(servers.endpoints.map(hear));
  await page.locator("header .state").getByText("healthy", { exact: true }).waitFor();
}

test("the console with a client certificate", { skip: LACKS_BROWSER || LACKS_TOOLS }, async (t) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "synod-test-"));
  await synod(["certs"], { cwd: folder.path });
  const certs = join(folder.path, "synod-certs");
  const read = (name: string): string => readFileSync(join(certs, name), "utf8");
  const settings = {
    cert: join(certs, "server-localhost.crt"),
    key: join(certs, "server-localhost.key"),
    client_ca: join(certs, "client-ca.crt"),
    root_password_file: join(certs, "root-password"),
  };
  const own = { cert: read("user-root.crt"), key: read("user-root.key") };
  const password = read("root-password").trim();
  await withServers("Synod", { size: 3, settings, ca: read("ca.crt"), own, waits: false }, async (servers) => {
    await until("root to log in", () => servers.logIn("root", password));
    await servers.leader();
    const { stdout, stderr } = await synod(["console", "--endpoints", servers.endpoint(0)]);
    match(stderr, /The browser needs a certificate/);
    const link = stdout.trim();

    await t.test("without the certificate, not even the link opens the page", async () => {
      await using context = await launchIn(join(folder.path, "stranger"), certs);
      const answer = await (await context.newPage()).goto(link);
      equal(answer?.status(), 401);
      match((await answer?.text()) ?? "", /You showed no certificate/);
    });

    await using context = await launchIn(join(folder.path, "operator"), certs, bundleIn(certs));
    const page = await context.newPage();
    const errors: Error[] = [];
    page.on("pageerror", (error) => errors.push(error));
    const button = (name: string | RegExp) => page.getByRole("button", { name });

    await t.test("the link reaches all servers, and so does its logout", async () => {
      await page.goto(link);
      await hearAll(page, servers);
      await button(/^Log out/).click();
      await page.getByText("You are logged out at all servers.").waitFor();
    });

    await t.test("root's certificate is no login, and a password reaches all servers", async () => {
      await typeInto(page.getByLabel("User", { exact: true }), "root");
      await page.getByLabel("Password").fill(password);
      await page.keyboard.press("Enter");
      await hearAll(page, servers);
    });

    await t.test("after its own server has died, the page watches and writes at another", async () => {
      const key = btoa("city");
      await servers.ask(1, "kv/put", { key, value: btoa("Paris") });
      await page.evaluate('location.hash = "#keys=city"');
      await page.locator("pre.value", { hasText: "Paris" }).waitFor();
      await servers.kill(0);
      await servers.leader();
      await servers.ask(1, "kv/put", { key, value: btoa("Rome") });
      await page.locator("pre.value", { hasText: "Rome" }).waitFor();
      await button("Edit").click();
      await page.getByRole("textbox", { name: "Value" }).fill("Oslo");
      await button("Review change").click();
      await button(/^Save/).click();
      await page.getByText(/^Saved at revision/).waitFor();
      equal((await servers.ask<{ kvs: [{ value: string }] }>(2, "kv/range", { key })).kvs[0].value, btoa("Oslo"));
    });
    deepEqual(errors, []);
  });
});
