/** Links and logouts in a real browser: every way back to a token after its logout, and what happens to text that is not saved. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { chromium, type Locator, type Page } from "playwright-core";
import { ONLY_IN_FULL } from "../../../src/base/testing/run-settings.ts";
import { newWebAddress } from "../../../src/main/web-address.ts";
import { askHttp, openHttp } from "../../support/http-ask.ts";
import { SECRET } from "../../support/processes.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, type Servers, withServers } from "../../support/stores.ts";
import { PATIENCE_MS, until, within } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, LAUNCH, tokenOf, typeInto, withPages } from "./browser.ts";

const button = (page: Page, name: string | RegExp): Locator => page.getByRole("button", { name, exact: true });
const logoutButton = (page: Page): Locator => button(page, /^Log out/).first();
const valueBox = (page: Page): Locator => page.getByRole("textbox", { name: "Value" });
const tokenIn = (link: string): string => link.slice(link.indexOf("=") + 1);
const storedToken = (page: Page): Promise<string> => page.evaluate('sessionStorage.getItem("token")');

/** The status with which each running server answers a page that writes with `token`. */
function statusesWith(servers: Servers, token: string): Promise<number[]> {
  const running = servers.cluster.servers.filter(({ running }) => running);
  return Promise.all(
    running.map(async ({ clientAddress }) => {
      const headers = { origin: `http://${clientAddress}`, authorization: `Bearer ${token}` };
      return (await askHttp(clientAddress, "/v3/kv/put", JSON.stringify({ key: btoa("app/probe") }), { headers })).status;
    }),
  );
}

/** Opens a watch, and returns the promise of its end. */
async function watchWith(servers: Servers, token: string): Promise<{ readonly ended: Promise<unknown> }> {
  const request = JSON.stringify({ create_request: { key: btoa("app/quiet") } });
  const stream = await openHttp(servers.endpoint(2), "/v3/watch", request, { headers: { authorization: `Bearer ${token}` } });
  const ended = new Promise((resolve) => stream.on("error", resolve).on("close", resolve));
  await new Promise((resolve) => stream.on("data", resolve));
  return { ended };
}

/** The addresses that Back and Forward lead to. */
async function historyOf(page: Page): Promise<string> {
  const { entries } = await (await page.context().newCDPSession(page)).send("Page.getNavigationHistory");
  return entries.map(({ url }) => url).join(" ");
}

/** A tab that begins with a copy of this one's storage, as a duplicated one does. */
async function duplicate(page: Page): Promise<Page> {
  const [copy] = await Promise.all([page.waitForEvent("popup"), page.evaluate("void open(location.href)")]);
  await logoutButton(copy).waitFor();
  return copy;
}

async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
}

async function beginEdit(page: Page): Promise<void> {
  await page.evaluate('location.hash = "#keys=app%2Fcolour"');
  await button(page, "Edit").click();
  await valueBox(page).clear();
  await typeInto(valueBox(page), "unsaved");
}

async function checkNoDraft(page: Page): Promise<void> {
  await page.evaluate('location.hash = "#keys=app%2Fcolour"');
  await button(page, "Edit").waitFor();
  doesNotMatch(await page.evaluate("JSON.stringify(sessionStorage)"), /unsaved/);
}

test("links and logouts", { skip: LACKS_BROWSER }, (t) =>
  withServers("Synod", { ...CHEAP_LOGINS, size: 3 }, (servers) =>
    withPages(async (visit) => {
      const home = `http://${servers.endpoint(0)}/`;
      const { clusterId } = await servers.cluster.statusOf(0);
      const newLink = (): Promise<string> => newWebAddress(`http://${servers.endpoint(0)}`, SECRET, clusterId);
      const open = async (url: string): Promise<Page> => {
        const page = await visit(url);
        page.context().setDefaultTimeout(PATIENCE_MS);
        await page.locator("header .state, .login").waitFor();
        return page;
      };
      const step = (title: string, body: (page: Page, link: string) => Promise<void>, skip = ONLY_IN_FULL): Promise<void> =>
        t.test(title, { skip }, async () => {
          const page = await open(`${home}#members`);
          await using _ = page.context();
          await body(page, await newLink());
        });
      const quickStep: typeof step = (title, body) => step(title, body, false);
      await servers.ask(0, "kv/put", { key: btoa("app/colour"), value: btoa("green") });

      await quickStep("a link works in an open tab, and leaves its address and history", async (page, link) => {
        await page.goto(link);
        await logoutButton(page).waitFor();
        equal(page.url(), `${home}#members`);
        doesNotMatch(await historyOf(page), /token/);
      });

      await step("a malformed link leaves them too, and costs no login", async (page, link) => {
        const fresh = await open(`${link}%`);
        await using _ = fresh.context();
        await fresh.getByText("This link is damaged").waitFor();
        await page.goto(link);
        for (const damaged of [`${link}%`, link.slice(0, -1), `${link}ж`, `${home}#token=`]) {
          await page.goto(damaged);
          await button(page, "Dismiss").click();
        }
        equal(await storedToken(page), tokenIn(link));
        doesNotMatch(`${await historyOf(page)} ${await historyOf(fresh)}`, /token/);
      });

      await quickStep("a logout ends the token and its streams at every server, and no other token", async (page, link) => {
        const other = await newLink();
        await page.goto("about:blank");
        await page.goto(link);
        const { ended } = await watchWith(servers, tokenIn(link));
        deepEqual(await statusesWith(servers, tokenIn(link)), [200, 200, 200]);
        await page.locator("header .state").waitFor();
        await logoutButton(page).click();
        await within("the watch to end", ended);
        await page.getByText("You are logged out at all servers.").waitFor();
        // The last character of base64 has two spare bits.
        const respelled = tokenIn(link).replace(/.$/, (last) => String.fromCharCode(last.charCodeAt(0) + 1));
        for (const token of [tokenIn(link), respelled]) {
          deepEqual(await statusesWith(servers, token), [401, 401, 401]);
        }
        deepEqual(await statusesWith(servers, tokenIn(other)), [200, 200, 200]);
        const elsewhere = await open(link);
        await using _ = elsewhere.context();
        await elsewhere.getByText("The server does not accept this link").waitFor();
        equal(await logoutButton(elsewhere).count(), 0);
        await elsewhere.setViewportSize({ width: 320, height: 640 });
        await checkLooks(elsewhere);
      });

      await step("a logout asks before it drops text, and the harmless answer has the focus", async (page, link) => {
        await page.goto(link);
        await beginEdit(page);
        for (const key of ["Enter", "Escape"]) {
          await logoutButton(page).press("Enter");
          await page.getByRole("dialog").waitFor();
          await checkLooks(page);
          await page.keyboard.press(key);
          await page.getByRole("dialog").waitFor({ state: "detached" });
          match(await page.evaluate("document.activeElement.textContent"), /^Log out/);
        }
        await page.goto(await newLink());
        await until("the new token", async () => (await storedToken(page)) !== tokenIn(link) || null);
        equal(await valueBox(page).inputValue(), "unsaved", "a new link is the same user");
        await logoutButton(page).click();
        await button(page, "Discard and log out").click();
        await page.getByText(/^You are logged out/).waitFor();
        await page.goto(await newLink());
        await checkNoDraft(page);
      });

      await step("a server that missed the logout is named, and this browser does not use the link again", async (page, link) => {
        await page.goto(link);
        const copy = await duplicate(page);
        await page.getByRole("link", { name: "Keys", exact: true }).click();
        await page.locator("header .state").waitFor();
        await servers.kill(0);
        await logoutButton(page).click();
        await page.getByText(`${servers.endpoint(0)} did not confirm`).waitFor();
        await logoutButton(copy).waitFor({ state: "detached" });
        servers.restart(0);
        await servers.leader();
        deepEqual(await statusesWith(servers, tokenIn(link)), [401, 401, 401]);
        for (const comeBack of [() => page.goBack(), () => page.reload(), () => copy.reload()]) {
          await comeBack();
          await Promise.all([page, copy].map((tab) => tab.locator("header .state").waitFor()));
          deepEqual([await logoutButton(page).count(), await logoutButton(copy).count()], [0, 0]);
        }
        const later = await page.context().newPage();
        await later.goto(link);
        await later.getByText("This link has ended with a logout").waitFor();
        equal(await logoutButton(later).count(), 0);
      });

      await step("a token that has moved on to another server's address is not found again by Back", async (page, link) => {
        await page.goto(link);
        await logoutButton(page).waitFor();
        await servers.kill(0);
        await page.locator(".new-home a").click();
        await page.waitForURL((url) => url.host !== servers.endpoint(0));
        await page.locator("header .state").waitFor();
        await logoutButton(page).click();
        await page.getByText(`${servers.endpoint(0)} did not confirm`).waitFor();
        servers.restart(0);
        await servers.leader();
        await page.goBack();
        await page.locator("header .state").waitFor();
        deepEqual([new URL(page.url()).host, await logoutButton(page).count()], [servers.endpoint(0), 0]);
      });

      await servers.addUser("ann", "secret", "app/");
      await servers.enableUsers();

      await step("a link works at the login form", async (page, link) => {
        await button(page, "Log in").waitFor();
        await page.goto(link);
        await page.locator("header .state").waitFor();
        await logoutButton(page).click();
        await button(page, "Log in").waitFor();
        await page.goBack();
        await page.reload();
        await button(page, "Log in").waitFor();
      });

      await step("a link, or another user, asks before it drops a user's text", async (page, link) => {
        await logIn(page, "ann", "secret");
        await beginEdit(page);
        await page.goto(link);
        await button(page, "Keep my changes").click();
        doesNotMatch(await historyOf(page), /token/);
        equal(await valueBox(page).inputValue(), "unsaved");
        await servers.ask(0, "auth/user/changepw", { name: "ann", password: "secret" });
        await page.getByText("Your login has ended").waitFor();
        await logIn(page, "root", ROOT_PASSWORD);
        await button(page, "Keep my changes").click();
        await logIn(page, "ann", "secret");
        equal(await valueBox(page).inputValue(), "unsaved");
        await page.goto(link);
        await button(page, "Discard and log in").click();
        await checkNoDraft(page);
      });

      await quickStep("a user's logout ends her token and its streams for good", async (page) => {
        await logIn(page, "ann", "secret");
        await page.locator("header .state").waitFor();
        const token = await storedToken(page);
        const { ended } = await watchWith(servers, token);
        await logoutButton(page).click();
        await within("the watch to end", ended);
        await page.getByText("You are logged out.", { exact: true }).waitFor();
        await servers.kill(1);
        servers.restart(1);
        await servers.leader();
        deepEqual(await statusesWith(servers, token), [401, 401, 401]);
      });

      await step("the form goes when users are turned off", async (page) => {
        await button(page, "Log in").waitFor();
        await servers.ask(0, "auth/disable");
        await page.locator("header .state").waitFor();
        await servers.ask(0, "auth/enable");
      });

      await step("without a quorum, a user's logout says that the token has not ended", async (page) => {
        await logIn(page, "ann", "secret");
        await page.locator("header .state").waitFor();
        await Promise.all([servers.kill(1), servers.kill(2)]);
        await logoutButton(page).click();
        await page.getByText("no server confirmed").waitFor();
        await button(page, "Log in").waitFor();
      });
    }),
  ),
);

test("a logout says that a JWT stays valid", { skip: ONLY_IN_FULL || LACKS_BROWSER }, async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "synod-test-"));
  const key = join(folder.path, "jwt-key.pem");
  writeFileSync(key, generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
  await withServers("Synod", { settings: { ...CHEAP_LOGINS.settings, jwt_method: "EdDSA", jwt_key: key } }, (servers) =>
    withPages(async (visit) => {
      await servers.enableUsers();
      const page = await visit(`http://${servers.endpoint(0)}/`);
      page.context().setDefaultTimeout(PATIENCE_MS);
      await logIn(page, "root", ROOT_PASSWORD);
      await logoutButton(page).waitFor();
      const copy = await duplicate(page);
      await logoutButton(page).click();
      await page.getByText("The servers cannot end a signed token").waitFor();
      await button(copy, "Log in").waitFor();
    }),
  );
});

test("a page that comes back from the browser's cache has lost its token", { skip: ONLY_IN_FULL || LACKS_BROWSER }, () =>
  withServers("Synod", {}, async (servers) => {
    await using browser = await chromium.launch({ ...LAUNCH, ignoreDefaultArgs: ["--disable-back-forward-cache"] });
    const page = await (await browser.newContext()).newPage();
    const home = `http://${servers.endpoint(0)}/`;
    await page.goto(`${home}#token=${await tokenOf(servers.cluster)}`);
    await page.getByRole("link", { name: "Users" }).click();
    // Playwright loses track of a page from that cache, so the page itself notes what it shows once its own listeners have run.
    await page.evaluate(`addEventListener("pageshow", () => localStorage.setItem("restored", document.body.textContent))`);
    await page.goto(`${home}?again`);
    await logoutButton(page).click();
    await page.getByText(/^You are logged out/).waitFor();
    const witness = await page.context().newPage();
    await witness.goto(`${home}version`);
    await page.evaluate("history.back()");
    equal(await until("the page to be restored", () => witness.evaluate<string | null>('localStorage.getItem("restored")')), "");
  }),
);
