// Only in a full run.
/** Work on a folder that cannot end: the page says where it stopped and how to finish it, and only to whom it may. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { synod } from "../../support/processes.ts";
import { CHEAP_LOGINS, ROOT_PASSWORD, withServers } from "../../support/stores.ts";
import { PATIENCE_MS } from "../../support/wait.ts";
import { checkLooks, LACKS_BROWSER, tokenOf, withPages } from "./browser.ts";
import { agree, folder, hold, LANES, numbered, release, says, shows } from "./folder-page.ts";
import { becomes, button, clientOf, logIn, type Scene, withScenes } from "./keys-page.ts";

const NAME = /ann(\/|%2F)hers/;

const notes = (page: Page): Promise<string> => page.locator(".unfinished p").allTextContents().then(String);
const tells = (page: Page, text: RegExp): Promise<void> => page.locator(".unfinished").getByText(text).waitFor();
const logOut = (page: Page): Promise<void> => button(page, /^Log out/).click();
/** All that the tab's next user can look at. */
const traces = (page: Page): Promise<string> =>
  page.evaluate("JSON.stringify([location.href, document.body.innerHTML, sessionStorage, localStorage])");

/** Begins to bring back 1,000 keys. 384 are back, and as many are on their way until the returned function is called. */
async function halfWay(page: Page): Promise<() => Promise<unknown>> {
  const held = await hold(page, LANES);
  await agree(page, "Bring back …", "Bring back 1,000 keys");
  const routes = await held();
  await says(page, "384 of 1,000 keys done.");
  equal(await notes(page), "");
  return () => release(routes);
}

async function finish(page: Page, missing: number): Promise<void> {
  await page.locator(".unfinished a").click();
  await agree(page, "Go on …", `Bring back ${missing} keys`);
  await says(page, `Brought back ${missing} keys.`);
  await becomes(() => notes(page), "");
}

async function reload(page: Page): Promise<void> {
  page.once("dialog", (dialog) => void dialog.accept());
  await page.reload();
}

async function preselectsNewest({ page, other }: Scene): Promise<void> {
  await other.putAll(["new/a", "new/b"]);
  await other.delete("new/a").then(() => other.delete("new/b"));
  await button(page, "Bring back …").click();
  await says(page, /^Bring back .*\?$/);
  match(await page.locator(".ask option:checked").innerText(), /^1 key at/);
  deepEqual(await page.locator(".ask li").allTextContents(), ["new/b"]);
}

async function needsRoom({ page, servers }: Scene): Promise<void> {
  const quota = async (...words: string[]) => equal((await synod(["quota", ...words, "--endpoints", servers.endpoint(0)])).status, 0);
  // Ten keys begin with this prefix, and each counts 10 + 1 + 96 bytes.
  await quota("set", "tight/001", "1069");
  await button(page, "Bring back …").click();
  await says(page, /quota of tight\/001 lacks 1 B/);
  deepEqual(await page.locator(".ask button").allTextContents(), ["Cancel"]);
  await checkLooks(page);
  await quota("set", "tight/001", "1070");
  await button(page, "Bring back 30 keys").click();
  await says(page, "Brought back 30 keys.");
  await quota("remove", "tight/001");
}

async function outlivesReload({ page, other }: Scene): Promise<void> {
  await halfWay(page);
  await page.getByRole("link", { name: "Cluster", exact: true }).click();
  await reload(page);
  await tells(page, /again\/ stopped.* 384 of 1,000 keys/);
  await checkLooks(page);
  await other.putAll(["again/x/1", "again/x/2"]);
  await other.deletePrefix("again/x/");
  await finish(page, 616);
  await shows(page, "1,000 keys");
}

async function sparesLaterChanges({ page, other }: Scene): Promise<void> {
  await halfWay(page);
  await reload(page);
  const keys = ["later/0000", "later/0001", "later/0900", "later/0901"] as const;
  for (const key of keys) {
    await other.put(key, "theirs");
  }
  await other.delete(keys[0]).then(() => other.delete(keys[2]));
  await button(page, "Go on …").click();
  await says(page, "4 keys left alone, written or deleted since");
  await button(page, "Bring back 614 keys").click();
  await says(page, "Brought back 614 keys.");
  deepEqual(await Promise.all(keys.map(other.get)), [undefined, "theirs", undefined, "theirs"]);
}

/** Returns the revision before the first deletion. */
async function stopsAmidSingles({ page, other }: Scene): Promise<number> {
  const before = await other.put("beside");
  for (const key of numbered("singly/", 5)) {
    await other.delete(key);
  }
  const held = await hold(page, 0, 1);
  await button(page, "Bring back …").click();
  await page.getByLabel("Deleted:").selectOption({ index: 0 });
  await button(page, "Bring back 5 keys").click();
  await held();
  await reload(page);
  return before;
}

async function needsItsFirstDeletion(scene: Scene): Promise<void> {
  const { page, other } = scene;
  const before = await stopsAmidSingles(scene);
  await other.ask("kv/compaction", { revision: before + 2 });
  await tells(page, /compacted.* synod archive revert/);
  await becomes(() => button(page, "Go on …").count(), 0);
}

async function needsNoEarlierHistory(scene: Scene): Promise<void> {
  const { page, other } = scene;
  await other.ask("kv/compaction", { revision: await stopsAmidSingles(scene) });
  await reload(page);
  await page.locator("header .state").waitFor();
  await finish(page, 5);
}

async function endsAtNextLogin({ page, other, servers }: Scene): Promise<void> {
  const goOn = await halfWay(page);
  await page.evaluate(`location.hash = "#token=${await tokenOf(servers.cluster)}"`);
  await page.waitForURL(/#keys/);
  await goOn();
  await tells(page, /768 of 1,000 keys/);
  equal(await other.get("link/0999"), undefined);
  await finish(page, 232);
}

async function failsOutOfSight({ page, servers }: Scene): Promise<void> {
  const goOn = await halfWay(page);
  await page.getByRole("link", { name: "Cluster", exact: true }).click();
  await synod(["quota", "set", "away/", "1", "--endpoints", servers.endpoint(0)]);
  await goOn();
  await tells(page, /away\/ stopped.* 384 of 1,000 keys/);
  await synod(["quota", "remove", "away/", "--endpoints", servers.endpoint(0)]);
  await finish(page, 616);
}

async function isCompacted({ page, other }: Scene): Promise<void> {
  await halfWay(page);
  await reload(page);
  await button(page, "New key").click(); // the link must lead past this form
  await page.getByRole("link", { name: "Cluster", exact: true }).click();
  await page.locator("table.servers").waitFor();
  await page.locator(".unfinished a").click();
  await button(page, "Go on …").waitFor();
  await other.ask("kv/compaction", { revision: /revision (\d+)/.exec(await notes(page))?.[1] });
  await tells(page, /compacted.* synod archive revert/);
  await becomes(() => button(page, "Go on …").count(), 0);
  await button(page, "Dismiss").click();
  await reload(page);
  await shows(page, "384 keys");
  equal(await notes(page), "");
}

async function deletesUnanswered({ page }: Scene): Promise<void> {
  const held = await hold(page, 0, 1);
  await agree(page, "Delete folder …", "Delete 300 keys");
  await held();
  await reload(page);
  await tells(page, /^Deleting 300 keys of doomed\/ was not confirmed/);
  await agree(page, "Delete folder …", "Delete 300 keys");
  await shows(page, "0 keys");
  await becomes(() => notes(page), "");
}

async function waitsForHer({ page }: Scene): Promise<void> {
  const goOn = await halfWay(page);
  await logOut(page);
  await page.getByText("You are logged out.").waitFor();
  await goOn();
  await logIn(page, "bob");
  await page.locator("header .state").waitFor();
  doesNotMatch(await traces(page), NAME);
  equal(await notes(page), "");
  await logOut(page);
  await logIn(page, "ann");
  await tells(page, /ann\/hers\/ stopped.* 384 of 1,000 keys/);
  await finish(page, 616);
}

async function losesItsName({ page }: Scene): Promise<void> {
  await halfWay(page);
  await logOut(page);
  await reload(page);
  await logIn(page, "ann");
  await tells(page, /a folder stopped.* 384 of 1,000 keys/);
  await page.evaluate('location.hash = "#keys=ann%2Fnameless%2F"');
  await agree(page, "Bring back …", "Bring back 616 keys");
  await says(page, "Brought back 616 keys.");
  await becomes(() => notes(page), "");
}

test("work on a folder", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 1, async (scene) => {
    await scene("the newest deletion is preselected", folder("new", 5, "deleted"), preselectsNewest);
    await scene("what a quota would refuse is not offered", { ...folder("tight", 30, "deleted"), width: 390 }, needsRoom);
    await scene("after a reload it goes on with the same deletion", { ...folder("again", 1000, "deleted"), width: 390 }, outlivesReload);
    await scene("going on leaves alone what was written or deleted since", folder("later", 1000, "deleted"), sparesLaterChanges);
    await scene("it does not go on under the next login", folder("link", 1000, "deleted"), endsAtNextLogin);
    await scene("a failure is told in another view too", folder("away", 1000, "deleted"), failsOutOfSight);
    await scene("after a compaction it is not offered", folder("past", 1000, "deleted"), isCompacted);
    await scene("nor if the first of single deletions is compacted", folder("singly", 5, "full"), needsItsFirstDeletion);
    await scene("a compaction just before the deletion does no harm", folder("singly", 5, "full"), needsNoEarlierHistory);
    await scene("a deletion without an answer is told", folder("doomed", 300, "full"), deletesUnanswered);
    const hers = folder("ann/hers", 1000, "deleted");
    const before = async (other: Scene["other"], servers: Scene["servers"]): Promise<void> => {
      await hers.before(other);
      await servers.addUser("ann", "ann", "ann/");
      await servers.addUser("bob", "bob", "bob/");
      await servers.enableUsers();
    };
    await scene("after a logout only its user is told", { ...hers, user: "ann", before }, waitsForHer);
    await scene("also after a logout and a reload", { ...folder("ann/nameless", 1000, "deleted"), user: "ann" }, losesItsName);
  }),
);

test("a JWT expires while a folder comes back", { skip: LACKS_BROWSER }, async () => {
  using keys = mkdtempDisposableSync(join(tmpdir(), "synod-test-"));
  const key = join(keys.path, "jwt-key.pem");
  writeFileSync(key, generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
  const settings = { ...CHEAP_LOGINS.settings, jwt_method: "EdDSA", jwt_key: key, token_ttl_ms: 15_000 };
  await withServers("Synod", { settings }, (servers) =>
    withPages(async (visit) => {
      const other = clientOf(servers);
      await folder("ann/hers", 1000, "deleted").before(other);
      await servers.addUser("ann", "ann", "ann/");
      await servers.addUser("bob", "bob", "bob/");
      await servers.enableUsers();
      const page = await visit(`http://${servers.endpoint(0)}/#keys=ann%2Fhers%2F`);
      page.setDefaultTimeout(PATIENCE_MS);
      await logIn(page, "ann");
      await hold(page, LANES, Number.POSITIVE_INFINITY);
      await agree(page, "Bring back …", "Bring back 1,000 keys");
      await page.getByText("Your login has ended").waitFor();
      await page.unroute("**/v3/kv/txn");
      await logIn(page, "bob");
      await page.locator("header .state").waitFor();
      doesNotMatch(await traces(page), NAME);
      await logOut(page);
      await logIn(page, "ann");
      await tells(page, /ann\/hers\/ stopped.* 384 of 1,000 keys/);
      await finish(page, 616);
      await servers.logIn("root", ROOT_PASSWORD);
      equal(await other.get(numbered("ann/hers/", 1000).at(-1) ?? ""), "v");
    }),
  );
});
