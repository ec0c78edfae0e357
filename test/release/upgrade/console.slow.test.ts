// Only in a full run.
/** The page of an upgraded server beside members of 0.8.0, which know no logout and no search of Clients. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { askHttp } from "../../support/http-ask.ts";
import { SECRET } from "../../support/processes.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";
import { LACKS_BROWSER, typeInto, withPages } from "../../tools/console/browser.ts";
import { releaseOf, withRelease } from "./mixed-cluster.ts";

const release = await releaseOf("49cc86ab");

test("the page during an upgrade from 0.8.0", { skip: release.skip || LACKS_BROWSER }, (t) =>
  withRelease(release, { size: 3, settings: { bcrypt_cost: 4 }, observer: { secret: SECRET } }, ({ cluster, start }) =>
    withPages(async (visit) => {
      const [home, old] = [cluster.server(0), cluster.server(1)];
      const post = (path: string, request: object, authorization = "") =>
        askHttp(old.clientAddress, `/v3/${path}`, JSON.stringify(request), { headers: { authorization } });
      await post("auth/user/add", { name: "root", password: "secret" });
      await post("auth/user/grant", { user: "root", role: "root" });
      await post("auth/enable", {});
      await home.stop();
      start(0, "new");
      await cluster.awaitEqual();
      const page = await visit(`http://${home.clientAddress}/#clients`);
      page.setDefaultTimeout(PATIENCE_MS);
      await page.getByLabel("User", { exact: true }).fill("root");
      await page.getByLabel("Password").fill("secret");
      await page.keyboard.press("Enter");
      await page.getByText("There is no lease.").waitFor();
      await home.stop();
      await page.getByText("This page came from").waitFor();

      await t.test("a search of Clients says that an older server cannot search", async () => {
        await typeInto(page.getByRole("searchbox"), "locks");
        await page.getByText("runs an older release, which cannot search").first().waitFor();
      });

      await t.test("one upgraded server ends a user's token, although the page talks to an older one", async () => {
        start(0, "new");
        await page.locator("header .state").getByText("healthy").waitFor();
        equal(await page.getByText(`via ${home.clientAddress}`).count(), 0);
        const token = await page.evaluate<string>('sessionStorage.getItem("token")');
        await page.getByRole("button", { name: "Log out root" }).click();
        equal(await page.getByText(/^You are logged out/).innerText(), "You are logged out.");
        await until(
          "the older server to refuse the token",
          async () => (await post("kv/range", { key: btoa("a") }, token)).status === 401 || null,
        );
      });
    }),
  ),
);
