// Only in a full run.
/** How Clients names those who call, hold locks and watch, while users are on. */
import { doesNotMatch, equal } from "node:assert/strict";
import { test } from "node:test";
import { askHttp, openHttp } from "../../support/http-ask.ts";
import { CHEAP_LOGINS, withServers } from "../../support/stores.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";
import { LACKS_BROWSER, tokenOf, withBrowser } from "./browser.ts";
import { goTo } from "./member-rows.ts";

const ANN = /^ann at 127\.0\.0\.1:\d+$/;

test("the names of clients", { skip: LACKS_BROWSER }, (t) =>
  withServers("Synod", { ...CHEAP_LOGINS, size: 1 }, (servers) =>
    withBrowser(
      (server) => servers.endpoint(server),
      async (open) => {
        const token = await tokenOf(servers.cluster);
        await servers.addUser("ann", "secret", "jobs/");
        await servers.addUser("bob", "secret", "mail/");
        await servers.enableUsers();
        const headersOf = async (name: string) => {
          const { text } = await askHttp(servers.endpoint(0), "/v3/auth/authenticate", JSON.stringify({ name, password: "secret" }));
          return { authorization: String(JSON.parse(text).token) };
        };
        const [ann, bob] = [await headersOf("ann"), await headersOf("bob")];
        const ask = (headers: typeof ann, path: string, body: object) =>
          askHttp(servers.endpoint(0), `/v3/${path}`, JSON.stringify(body), { headers });
        const page = await open({ view: `token=${token}` });
        page.setDefaultTimeout(PATIENCE_MS);
        await goTo(page, "Clients");
        const region = (name: string) => page.getByRole("region", { name });

        await t.test("the sum of a user's programs stands beside none of their connections", async () => {
          const row = region("Callers").getByRole("row").filter({ hasText: "ann" });
          const text = await until("her writes to be shown", async () => {
            await ask(ann, "kv/put", { key: btoa("jobs/load") });
            return (await row.allInnerTexts())[0] ?? null;
          });
          doesNotMatch(text, /127\.0\.0\.1/);
        });

        await ask(ann, "lease/grant", { ID: 0x2f, TTL: 600 });
        await ask(ann, "kv/put", { key: btoa("jobs/report/2f"), lease: 0x2f });
        const watch = await openHttp(servers.endpoint(0), "/v3/watch", JSON.stringify({ create_request: { key: btoa("jobs/a") } }), {
          headers: ann,
        });

        await t.test("a lock and a watch are shown with their user", async () => {
          await region("Locks").getByRole("cell", { name: ANN }).waitFor();
          await region("Watches").getByRole("cell", { name: ANN }).waitFor();
        });

        await t.test("a search for the user finds them, also after another user's refused calls for that lease", async () => {
          equal((await ask(bob, "lease/grant", { ID: 0x2f, TTL: 600 })).status === 200, false);
          doesNotMatch((await ask(bob, "lease/keepalive", { ID: 0x2f })).text, /"TTL"/);
          await page.getByRole("searchbox").fill("bob");
          await page.getByText("No lock was found.").waitFor();
          await page.getByText("No watch was found.").waitFor();
          await page.getByRole("searchbox").fill("ann");
          await region("Locks").getByRole("cell", { name: ANN }).waitFor();
          await region("Watches").getByRole("cell", { name: ANN }).waitFor();
        });
        watch.destroy();
      },
    ),
  ),
);
