// Only in a full run.
/** What the page and `synod status` advise for a server that is paused, loading or stopped. */
import { doesNotMatch, equal, match } from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { lockDirectory } from "../../../src/main/adapters/node-directory-lock.ts";
import { ending, SECRET, spawnSynod, synod } from "../../support/processes.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { LACKS_BROWSER, withConsole, withPages } from "./browser.ts";
import { goTo, rowOf, verdictAfter } from "./member-rows.ts";

/** A paused server is waited for this long. */
const SOON = ["--dial-timeout", "5s"];

test("advice on a server that gives no status", { skip: LACKS_BROWSER }, async (t) => {
  await withConsole({ size: 3 }, async ({ cluster, open }) => {
    const page = await open();
    page.setDefaultTimeout(PATIENCE_MS);
    const status = async (...flags: readonly string[]): Promise<string> =>
      (await synod(["status", "--endpoints", cluster.endpoints.join(), ...flags])).stdout;
    const secretFile = join(cluster.folder, "secret");
    writeFileSync(secretFile, SECRET, { mode: 0o600 });
    const server = cluster.server(2);

    await t.test("nobody is told to start a paused server", async () => {
      await verdictAfter(page, /^All is well\.$/);
      server.signal("SIGSTOP");
      try {
        const texts = [await verdictAfter(page, /^Server \d does not answer\. /), await status(...SOON)];
        doesNotMatch((await synod(["status", "--endpoints", server.clientAddress, ...SOON])).stdout, /synod up/);
        for (const text of texts) {
          doesNotMatch(text, /Start server/);
          match(text, /Bring back server \d .* may be stopped, paused, loading/);
        }
      } finally {
        server.signal("SIGCONT");
      }
    });

    await t.test("the command line knows a stopped server, and the page claims nothing", async () => {
      await verdictAfter(page, /^All is well\.$/);
      await server.kill();
      match(await verdictAfter(page, /^Server \d does not answer\. /), /may be stopped, paused, loading/);
      match(await status(), /Start server \d \S+ again/);
    });

    await t.test("a loading server is said to start", async () => {
      await server.kill();
      const lock = await lockDirectory(server.dataDir);
      // With etcd's flags, a server waits for the lock of its directory. That makes its start as long as the test needs it.
      const peer = `http://${server.paxosAddress}`;
      const flags = ["--data-dir", server.dataDir, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer];
      const url = `http://${server.clientAddress}`;
      const loading = spawnSynod(["server", ...flags, "--listen-client-urls", url, "--advertise-client-urls", url]);
      try {
        for (const text of [await verdictAfter(page, /^Server \d is starting/), await status("--secret-file", secretFile)]) {
          match(text, /is starting/);
          doesNotMatch(text, /Start server|network/);
        }
        match(await status(), /may be stopped, paused, loading/, "without the secret, a loading server closes the connection");
        await rowOf(page, server).getByText("starting").waitFor();
      } finally {
        loading.kill("SIGKILL");
        await ending(loading);
        await lock.release();
        server.start();
      }
      await verdictAfter(page, /^All is well\.$/);
    });

    await t.test("a server that the page knows under two names has one row when it dies", async () => {
      const [home] = cluster.servers;
      await withPages(async (visit) => {
        const aliased = await visit(`http://${home?.clientAddress.replace("127.0.0.1", "localhost")}/`);
        await verdictAfter(aliased, /^All is well\.$/);
        await home?.kill();
        await verdictAfter(aliased, /^Servers? \d.* not answer\. /);
        equal(await aliased.locator(".servers tbody tr").count(), 3);
      });
    });

    await t.test("when no server answers, the header and Members say that, and no more", async () => {
      await goTo(page, "Members");
      await Promise.all(cluster.servers.map((one) => one.kill()));
      await page.locator("header .state", { hasText: "no answer" }).waitFor();
      await page.getByText("No server answers.").waitFor();
      doesNotMatch(await page.locator("body").innerText(), /blocked|via |Start |coordinates|came from/);
    });
  });
});
