// Only in a full run.
/** The console in a real browser while users are on: the login, what each user sees and may change, and the end of a login. */
import { deepEqual, doesNotMatch, equal } from "node:assert/strict";
import { test } from "node:test";
import type { Locator, Page } from "playwright-core";
import { CHEAP_LOGINS, ROOT_PASSWORD, withServers } from "../../support/stores.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, tokenOf, withBrowser } from "./browser.ts";

const MARKUP = "<img src=x onerror=alert(1)>\u202e";
const MARKUP_SHOWN = "<img src=x onerror=alert(1)>\\u202e";

const button = (page: Page, name: string | RegExp): Locator => page.getByRole("button", { name });
const textOf = async (page: Page): Promise<string> => (await page.locator("body").textContent()) ?? "";
const goTo = (page: Page, name: string): Promise<void> => page.getByRole("link", { name, exact: true }).click();
const rowsOf = (page: Page, name: string): Promise<string[]> => page.getByRole("region", { name }).locator("tbody tr").allTextContents();

async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

async function checkBothLooks(page: Page): Promise<void> {
  for (const [width, colorScheme] of [
    [390, "dark"],
    [1280, "light"],
  ] as const) {
    await page.setViewportSize({ width, height: 900 });
    await page.emulateMedia({ colorScheme });
    await checkLooks(page);
  }
}

test("the console with users", { skip: LACKS_BROWSER }, (t) =>
  withServers("Synod", CHEAP_LOGINS, (servers) =>
    withBrowser(
      (server) => servers.endpoint(server),
      async (open) => {
        const consoleToken = await tokenOf(servers.cluster);
        const rightOn = (key: string) => ({ key: btoa(key) });
        for (const key of ["app/limits", "notice", "payroll"]) {
          await servers.ask(0, "kv/put", { key: btoa(key), value: btoa(`value of ${key}`) });
        }
        await servers.addUser("ann", "pass:wörd", "app/");
        await servers.addUser(MARKUP, "secret", "<b>");
        const page = await open({ view: "users" });
        page.setDefaultTimeout(PATIENCE_MS);

        await t.test("turning users on replaces an open page by the form", async () => {
          await page.getByText("Authentication is disabled").waitFor();
          await servers.enableUsers();
          await button(page, "Log in").waitFor();
          doesNotMatch(await textOf(page), /127\.0\.0\.1|healthy|has ended/);
          await logIn(page, "ann", "wrong");
          await page.getByRole("alert").getByText("The name or the password is wrong.").waitFor();
          await checkBothLooks(page);
        });

        await t.test("a user sees her own rights, and is told what needs root", async () => {
          await logIn(page, "ann", "pass:wörd");
          await page.getByRole("region", { name: "Roles" }).waitFor();
          deepEqual(
            [await rowsOf(page, "Users"), await rowsOf(page, "Roles")],
            [["annann"], ["annread and write: keys that begin with app/"]],
          );
          await page.getByRole("link", { name: "Clients" }).waitFor({ state: "detached" });
          for (const [view, title] of [
            ["clients", "Clients"],
            ["members", "Members"],
          ] as const) {
            await page.evaluate(`location.hash = "${view}"`);
            await page.getByRole("heading", { name: title, level: 1 }).waitFor();
            await page.getByText("needs the role root").waitFor();
          }
          await goTo(page, "Cluster");
          await page.getByRole("heading", { name: "Recent events" }).waitFor();
        });

        await t.test("keys follow her rights as they change", async () => {
          await goTo(page, "Keys");
          await page.getByText("app/", { exact: true }).waitFor();
          doesNotMatch(await textOf(page), /notice|payroll/);
          await servers.ask(0, "auth/role/grant", { name: "ann", perm: rightOn("notice") });
          await page.getByText("notice", { exact: true }).click();
          await page.getByText("value of notice").first().waitFor();
          await servers.ask(0, "auth/role/revoke", { role: "ann", ...rightOn("notice") });
          await page.getByText("You may not read this key.").waitFor();
          await page.locator(".rows").getByText("notice", { exact: true }).waitFor({ state: "detached" });
          doesNotMatch(await textOf(page), /value of notice/);
        });

        await t.test("an ended token leads back to the form, and her change waits for her", async () => {
          await page.evaluate('location.hash = "#keys=app%2Flimits"');
          await button(page, "Edit").click();
          await page.getByRole("textbox", { name: "Value" }).fill("changed");
          await servers.ask(0, "auth/user/changepw", { name: "ann", password: "new" });
          await page.getByText("Your login has ended").waitFor();
          await logIn(page, "ann", "new");
          await button(page, "Review change").click();
          await button(page, /^Save/).click();
          await page.getByText(/^Saved at revision/).waitFor();
          const { kvs } = await servers.ask<{ kvs: { value: string }[] }>(0, "kv/range", rightOn("app/limits"));
          equal(kvs[0]?.value, btoa("changed"));
        });

        await t.test("a login outlasts a reload, but not the logout", async () => {
          await page.reload();
          await button(page, "Log out ann").click();
          await button(page, "Log in").waitFor();
          deepEqual(await page.evaluate("[Object.values(sessionStorage).join(''), location.hash]"), ["", ""]);
        });

        await t.test("root and the token of synod console see all users, as text, and the clients", async () => {
          await logIn(page, "root", ROOT_PASSWORD);
          for (const one of [page, await open({ view: `token=${consoleToken}` })]) {
            await goTo(one, "Clients");
            await one.getByRole("heading", { name: /^Leases/ }).waitFor();
            await goTo(one, "Users");
            await one.getByRole("region", { name: "Roles" }).getByText("<b>").waitFor();
            deepEqual(await rowsOf(one, "Users"), [MARKUP_SHOWN.repeat(2), "annann", "rootroot"]);
          }
          await checkBothLooks(page);
          await page.getByRole("searchbox").fill("nn");
          await page.getByText("<b>").waitFor({ state: "detached" });
          await page.getByRole("region", { name: "Roles" }).waitFor();
          deepEqual(await rowsOf(page, "Users"), ["annann"]);
        });

        await t.test("a token of synod console that does not hold leads to the form", async () => {
          const late = await open({ view: `token=${consoleToken.replace(/^\d+/, "1")}` });
          await button(late, "Log in").waitFor();
        });
      },
    ),
  ),
);
