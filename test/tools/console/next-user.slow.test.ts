// Only in a full run.
/** What must not pass on in a real browser: a user's text to the tab's next user, and a token to an address that is no member's. */
import { deepEqual, doesNotMatch, equal } from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { test } from "node:test";
import type { Locator, Page } from "playwright-core";
import { synod } from "../../support/processes.ts";
import { CHEAP_LOGINS, withServers } from "../../support/stores.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { LACKS_BROWSER, tokenOf, typeInto, withConsole, withPages } from "./browser.ts";
import { goTo, rowOf } from "./member-rows.ts";

const button = (page: Page, name: string): Locator => page.getByRole("button", { name, exact: true });
const valueBox = (page: Page): Locator => page.getByRole("textbox", { name: "Value" });

async function logInAsAnn(page: Page): Promise<void> {
  await page.getByLabel("User", { exact: true }).fill("ann");
  await page.getByLabel("Password").fill("secret");
  await page.keyboard.press("Enter");
}

test("a user's text stays hers", { skip: LACKS_BROWSER }, (t) =>
  withServers("Synod", { ...CHEAP_LOGINS, size: 3 }, (servers) =>
    withPages(async (visit) => {
      const home = `http://${servers.endpoint(0)}/`;
      const link = `${home}#token=${await tokenOf(servers.cluster)}`;
      const put = (value: string): Promise<unknown> => servers.ask(1, "kv/put", { key: btoa("app/colour"), value: btoa(value) });
      await put("green");
      await servers.addUser("ann", "secret", "app/");
      const linkToKey = `${home}#token=${await tokenOf(servers.cluster)}#keys=payroll`;
      await servers.enableUsers();
      const step = (title: string, body: (page: Page) => Promise<void>): Promise<void> =>
        t.test(title, async () => {
          const page = await visit(`${home}#keys=app%2Fcolour`);
          await using context = page.context();
          context.setDefaultTimeout(PATIENCE_MS);
          await logInAsAnn(page);
          await button(page, "Edit").click();
          await valueBox(page).clear();
          await typeInto(valueBox(page), "hers");
          await body(page);
        });

      await step("a conflict that is answered after the next login does not bring it back", async (page) => {
        await button(page, "Review change").click();
        const network = new EventEmitter();
        const delivery = once(network, "deliver");
        await page.route("**/v3/kv/txn", (route) => delivery.then(() => route.continue()));
        await button(page, "Save").click();
        await put("blue");
        await page.goto(link);
        await button(page, "Discard and log in").click();
        await button(page, "Edit").waitFor();
        const answered = page.waitForEvent("requestfinished", (request) => request.url().endsWith("/txn"));
        network.emit("deliver");
        await answered;
        await put("red");
        await page.getByText("red", { exact: true }).or(page.getByText("hers")).first().waitFor();
        equal(await page.getByText("hers").count(), 0);
      });

      await t.test("a link's logout in another tab takes the key's name from the address", async () => {
        const page = await visit(linkToKey);
        await using context = page.context();
        context.setDefaultTimeout(PATIENCE_MS);
        await page.getByRole("heading", { name: "payroll" }).waitFor();
        const second = await context.newPage();
        await second.goto(linkToKey);
        await button(second, "Log out").click();
        await logInAsAnn(page);
        await page.locator("header .state").waitFor();
        doesNotMatch(page.url() + (await page.content()), /payroll/);
      });

      await step("also if she follows the link to another server, and then chooses to stay", async (page) => {
        await servers.kill(0);
        const asked = page.waitForEvent("dialog").then((dialog) => dialog.dismiss());
        await page.locator(".new-home a").click({ noWaitAfter: true });
        await asked;
        await page.evaluate(`location.href = "${link}"`);
        await button(page, "Keep my changes").click();
        await servers.ask(1, "auth/user/changepw", { name: "ann", password: "secret" });
        await page.getByText("Your login has ended").waitFor();
        await logInAsAnn(page);
        equal(await valueBox(page).inputValue(), "hers");
      });
    }),
  ),
);

test("the page's own server gets no token once it is removed", { skip: LACKS_BROWSER }, () =>
  withConsole({ size: 3 }, async ({ cluster, open }) => {
    const page = await open({ view: `token=${await tokenOf(cluster)}` });
    page.setDefaultTimeout(PATIENCE_MS);
    const home = cluster.server(0);
    const { replicaId } = await cluster.statusOf(0);
    home.mayEnd(true);
    await goTo(page, "Members");
    await rowOf(page, home).waitFor();
    // A page that removes its own server moves to another one.
    equal((await synod(["member", "remove", `${replicaId}`, "--endpoints", cluster.server(1).clientAddress])).status, 0);
    await home.ended();
    await rowOf(page, home).waitFor({ state: "detached" });
    // Any program may take that port now.
    const nextToken = async (): Promise<string | undefined> =>
      (await page.waitForRequest((request) => new URL(request.url()).host === home.clientAddress)).headers()["authorization"];
    await nextToken(); // this round may have begun with the row
    deepEqual([await nextToken(), await nextToken()], [undefined, undefined]);
    await page.getByText("This page came from").waitFor();
  }),
);
