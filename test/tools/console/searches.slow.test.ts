// Only in a full run.
/** The searches of Clients and Users in a real browser, while another client changes what they show. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { openHttp } from "../../support/http-ask.ts";
import { CHEAP_LOGINS, withServers } from "../../support/stores.ts";
import { eachOf, PATIENCE_MS, until } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, tokenOf, typeInto, withBrowser } from "./browser.ts";

const OLDER_LEASES = 1100;
const LONG_NAME = `a${"ж".repeat(300)}`;
const base64 = (text: string): string => Buffer.from(text).toString("base64");
const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

/** Waits until a column of a table, counted from 1, has these texts. */
async function expectColumn(page: Page, name: string, column: number, texts: readonly string[]): Promise<void> {
  const region = page.getByRole("region", { name, exact: true });
  await until(`the rows of ${name}`, async () => {
    equal(await region.count(), 1);
    deepEqual(await region.locator(`td:nth-child(${column})`).allTextContents(), texts);
    return true;
  });
}

async function search(page: Page, text: string): Promise<void> {
  await page.getByRole("searchbox").clear();
  await typeInto(page.getByRole("searchbox"), text);
}

async function checkPhone(page: Page): Promise<void> {
  await page.setViewportSize({ width: 320, height: 640 });
  await checkLooks(page);
  equal(await page.evaluate("document.activeElement.type"), "search", "the focus stays in the box");
}

test("the searches of Clients and Users", { skip: LACKS_BROWSER }, (t) =>
  withServers("Synod", { ...CHEAP_LOGINS, size: 3 }, (servers) =>
    withBrowser(
      (server) => servers.endpoint(server),
      async (open) => {
        const page = await open({ view: `token=${await tokenOf(servers.cluster)}` });
        page.setDefaultTimeout(PATIENCE_MS);
        const leader = await servers.leader();
        const [follower, last] = [(leader + 1) % 3, (leader + 2) % 3];
        const claim = async (lock: string, ID: number, name: string): Promise<void> => {
          await servers.ask(leader, "lease/grant", { ID, TTL: 600 });
          await servers.ask(leader, "kv/put", { key: base64(`${lock}/${ID.toString(16)}`), value: base64(name), lease: ID });
        };
        await page.getByRole("link", { name: "Clients" }).click();
        await page.getByText("There is no lease.").waitFor();
        await eachOf(numbers(OLDER_LEASES), 16, (ID) => servers.ask(leader, "lease/grant", { ID, TTL: 600 }));

        await t.test("a lock behind 1,100 older leases is found, and follows its holders", async () => {
          await claim("locks/Night Report", 0xabc123, "worker-7");
          await page.getByText("The oldest 100 of 1,101. Search for the others.").waitFor();
          await page.keyboard.press("/");
          await page.keyboard.type("night r", { delay: 80 });
          await expectColumn(page, "Locks", 2, ["worker-7"]);
          await claim("locks/Night Report", 0xabc124, "worker-2");
          await expectColumn(page, "Leases", 1, ["abc123", "abc124"]);
          await servers.ask(leader, "lease/revoke", { ID: 0xabc123 });
          await expectColumn(page, "Locks", 2, ["worker-2"]);
          await expectColumn(page, "Leases", 1, ["abc124"]);
        });

        await t.test("it is found by its holder and by its lease, and nothing by another text", async () => {
          for (const text of ["WORKER-2", "0000000000abc124", `${0xabc124}`]) {
            await search(page, "no such");
            await page.getByText("No lease was found.").waitFor();
            await search(page, text);
            await expectColumn(page, "Locks", 1, ["locks/Night Report"]);
          }
        });

        await t.test("a lease and a watch are found by their client's address at another server", async () => {
          const grant = await openHttp(servers.endpoint(follower), "/v3/lease/grant", JSON.stringify({ ID: 0xdef456, TTL: 600 }));
          await search(page, `127.0.0.1:${grant.socket.localPort}`);
          await expectColumn(page, "Leases", 1, ["def456"]);
          const request = JSON.stringify({ create_request: { key: base64(LONG_NAME) } });
          const watch = await openHttp(servers.endpoint(follower), "/v3/watch", request);
          await search(page, `:${watch.socket.localPort}`);
          await expectColumn(page, "Watches", 1, [`${LONG_NAME.slice(0, 100)}…`]);
          await checkPhone(page);
          watch.destroy();
          grant.destroy();
          await expectColumn(page, "Watches", 1, []);
        });

        await t.test("the search of Users ignores case in all scripts, keeps spaces, and follows", async () => {
          await eachOf(["Жанна Ли", "ЖаннаЛи", "Straße", LONG_NAME], 1, (name) => servers.ask(leader, "auth/role/add", { name }));
          await page.getByRole("link", { name: "Users" }).click();
          await search(page, "STRASS");
          await expectColumn(page, "Roles", 1, ["Straße"]);
          await search(page, "жанна л");
          await expectColumn(page, "Roles", 1, ["Жанна Ли"]);
          await servers.ask(leader, "auth/role/delete", { role: "Жанна Ли" });
          await page.getByRole("region", { name: "Roles" }).getByText("None matches.").waitFor();
          await eachOf(numbers(198), 16, (number) => servers.ask(leader, "auth/role/add", { name: `team-${number}` }));
          await search(page, "");
          await page.getByText("1 more is not shown").waitFor();
          await checkPhone(page);
        });

        await t.test("both views say when they cannot follow", async () => {
          const clients = await open({ view: "clients" });
          clients.setDefaultTimeout(PATIENCE_MS);
          await clients.getByText("The oldest 100 of").waitFor();
          await servers.kill(follower);
          const watches = clients.getByRole("region", { name: "Watches" });
          await watches.getByText(`Incomplete: ${servers.endpoint(follower)} does not answer.`).waitFor();
          await Promise.all([servers.kill(leader), servers.kill(last)]);
          await clients.locator(".clients").getByText("This may be out of date").waitFor();
          equal(await clients.getByText("The oldest 100 of").count(), 1);
          await page.locator(".users").getByText("This may be out of date").waitFor();
        });
      },
    ),
  ),
);
