// Only in a full run.
/** A folder is deleted and brought back in a browser, beside a second client. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { synod } from "../../support/processes.ts";
import { checkLooks, LACKS_BROWSER } from "./browser.ts";
import { agree, folder, hold, LANES, numbered, release, says, shows } from "./folder-page.ts";
import { becomes, button, focusOf, type Other, type Scene, withScenes } from "./keys-page.ts";

async function asksByKeyboard({ page, other }: Scene): Promise<void> {
  await shows(page, "0 keys");
  await button(page, "Bring back …").click();
  await says(page, /^The history since the last compaction has no deletion here/);
  await button(page, "Cancel").click();
  await other.putAll(numbered("ask/", 200));
  await shows(page, "200 keys");
  await button(page, "Delete folder …").focus();
  for (const key of ["Escape", "Enter"]) {
    await page.keyboard.press("Enter");
    await says(page, "Delete 200 keys?");
    deepEqual(await page.locator(".ask li").allTextContents(), [...numbered("ask/", 5), "and 195 more"]);
    equal(await focusOf(page), "Cancel");
    await checkLooks(page);
    await page.keyboard.press(key);
    await becomes(() => focusOf(page), "Delete folder …");
  }
  await shows(page, "200 keys");
  await page.keyboard.press("Enter");
  await says(page, "Delete 200 keys?");
  await page.keyboard.press("Shift+Tab");
  await page.keyboard.press("Enter");
  await says(page, /Deleted 200 keys at revision \d+\.$/);
  equal(await focusOf(page), "Bring back …");
  await shows(page, "0 keys");
}

async function showsRoom({ page, other, servers }: Scene): Promise<void> {
  await other.ask("kv/put", { key: btoa("room/a/k"), value: btoa("v".repeat(796)) });
  for (const words of [
    ["room/", "1MiB"],
    ["room/a/", "1000"],
    ["room/a/<b>", "0"],
    ["room/b/", "1"],
  ]) {
    equal((await synod(["quota", "set", ...words, "--endpoints", servers.endpoint(0)])).status, 0);
  }
  const lines = [
    "room/ uses 900 B of its quota of 1 MiB",
    "room/a/ uses 900 B of its quota of 1000 B",
    "room/a/<b> uses 0 B of its quota of 0 B",
  ];
  await becomes(async () => (await page.locator(".quotas li").allTextContents()).join("\n"), lines.join("\n"));
  equal(await page.locator(".quotas .high").count(), 1);
  equal(await page.locator(".folder .facts span").textContent(), "900 B");
  equal(await page.locator("tr", { hasText: "room/" }).locator("td").last().textContent(), "900 B");
  await checkLooks(page);
  for (const prefix of ["room/", "room/a/", "room/a/<b>", "room/b/"]) {
    await synod(["quota", "remove", prefix, "--endpoints", servers.endpoint(0)]);
  }
  await page.locator(".quotas").waitFor({ state: "detached" });
}

async function keepsLaterWrites({ page, other }: Scene): Promise<void> {
  const binary = { key: btoa("later/\xff\0"), value: btoa("\xfe\0") };
  await other.ask("kv/put", binary);
  await other.ask("lease/grant", { ID: 5, TTL: 600 });
  await other.put("later/lock", "held", 5);
  await button(page, "Delete folder …").click();
  await says(page, "1 key with a lease, which cannot be brought back");
  await other.put("later/0100", "theirs");
  await other.put("later/0200-new", "theirs");
  await button(page, "Delete 302 keys").click();
  await says(page, /Deleted 301 keys at .* Kept 2 keys that somebody wrote after the preview/);
  await page.reload();
  await other.put("later/0001", "theirs");
  await other.put("later/0002", "theirs").then(() => other.delete("later/0002"));
  await button(page, "Bring back …").click();
  await page.getByLabel("Deleted:").selectOption({ index: 1 });
  await says(page, "2 keys left alone, written or deleted since");
  await checkLooks(page);
  await other.put("later/0003", "theirs");
  await other.put("later/0004", "theirs").then(() => other.delete("later/0004"));
  await button(page, "Bring back 298 keys").click();
  await says(page, "Brought back 296 keys.");
  await says(page, "2 keys left alone, written or deleted after the preview");
  const values = await Promise.all([...numbered("later/", 6), "later/0100", "later/lock"].map(other.get));
  deepEqual(values, ["v", "theirs", undefined, "theirs", undefined, "v", "theirs", undefined]);
  equal((await other.ask<{ kvs: { value: string }[] }>("kv/range", { key: binary.key })).kvs[0]?.value, binary.value);
}

async function refusesBusy({ page, other }: Scene): Promise<void> {
  await button(page, "Delete folder …").click();
  await says(page, "Delete 400 keys?");
  await other.putAll(numbered("busy/", 400).filter((_, at) => at % 2 === 0));
  await button(page, "Delete 400 keys").click();
  await says(page, /^Not deleted: others have written .* Try again\. .* synod del --prefix /);
  await shows(page, "400 keys");
  await agree(page, "Delete folder …", "Delete 400 keys");
  await shows(page, "0 keys");
}

async function stopsAndGoesOn({ page, other }: Scene): Promise<void> {
  const held = await hold(page, LANES);
  await agree(page, "Bring back …", "Bring back 1,000 keys");
  const routes = await held();
  await says(page, "384 of 1,000 keys done.");
  equal(await focusOf(page), "Stop");
  await page.keyboard.press("Enter");
  await release(routes);
  await page.getByText("stopped after at least 768 of 1,000 keys").waitFor();
  await shows(page, "768 keys");
  await checkLooks(page);
  await other.put("stop/0999", "theirs");
  await other.delete("stop/0000");
  await agree(page, "Go on …", "Bring back 231 keys");
  await says(page, "Brought back 231 keys.");
  deepEqual([await other.get("stop/0000"), await other.get("stop/0998"), await other.get("stop/0999")], [undefined, "v", "theirs"]);
}

async function goesOnAfterReload({ page, other }: Scene): Promise<void> {
  const held = await hold(page, LANES);
  await agree(page, "Bring back …", "Bring back 1,000 keys");
  await held();
  const asked = page.waitForEvent("dialog").then((dialog) => dialog.accept());
  await Promise.all([page.reload(), asked]);
  await other.put("reload/0999", "theirs");
  await other.delete("reload/0000");
  await agree(page, "Go on …", "Bring back 615 keys");
  await shows(page, "999 keys");
  deepEqual([await other.get("reload/0000"), await other.get("reload/0999")], [undefined, "theirs"]);
}

async function losesAnswers({ page }: Scene): Promise<void> {
  for (const [opener, answer, result] of [
    ["Delete folder …", "Delete 300 keys", "No key was left to delete."],
    ["Bring back …", "Bring back 300 keys", "Brought back 300 keys."],
  ] as const) {
    const held = await hold(page, 0, 1);
    await agree(page, opener, answer);
    const [route] = await held();
    await route?.fetch().then(() => route.abort());
    await says(page, result);
  }
  await shows(page, "300 keys");
}

async function choosesDeletion({ page, other }: Scene): Promise<void> {
  await other.putAll([...numbered("some/a/", 3), ...numbered("some/b/", 4), "some/c", "some/d"]);
  await other.deletePrefix("some/a/");
  await other.deletePrefix("some/b/");
  await other.delete("some/c").then(() => other.delete("some/d"));
  await button(page, "Bring back …").click();
  await says(page, "Bring back 1 key?");
  const offers = await page.locator(".ask option").allTextContents();
  match(
    offers.join("; "),
    /^2 keys, one by one, up to revision \d+; 1 key at revision \d+; 4 keys at revision \d+; 3 keys at revision \d+$/,
  );
  await page.getByLabel("Deleted:").selectOption({ index: 0 });
  await button(page, "Bring back 2 keys").click();
  await shows(page, "2 keys");
  deepEqual([await other.get("some/c"), await other.get("some/b/0000")], ["v", undefined]);
}

async function survivesCompaction({ page, other }: Scene): Promise<void> {
  const held = await hold(page, LANES);
  await agree(page, "Bring back …", "Bring back 1,000 keys");
  const routes = await held();
  await other.ask("kv/compaction", { revision: await other.put("tick") });
  await page.evaluate('location.hash = "#keys=tick"');
  await page.locator("pre.value").waitFor();
  await release(routes);
  await becomes(() => other.get("gone/0999"), "v");
  await page.goBack();
  await shows(page, "1,000 keys");
}

async function comesTooLate({ page, other }: Scene): Promise<void> {
  await button(page, "Bring back …").click();
  await says(page, "Bring back 3 keys?");
  await other.put("tick");
  await other.ask("kv/compaction", { revision: await other.put("tick") });
  await says(page, "The history was compacted after this preview.");
  deepEqual(await page.locator(".ask button").allTextContents(), ["Cancel"]);
}

async function carriesLargeValues({ page, other }: Scene): Promise<void> {
  const value = "v".repeat(1_400_000);
  await Promise.all(numbered("large/", 5).map((key) => other.put(key, value)));
  await agree(page, "Delete folder …", "Delete 5 keys");
  await agree(page, "Bring back …", "Bring back 5 keys");
  await says(page, "Brought back 5 keys.");
  equal(await other.get("large/0004"), value);
}

async function offersByRights({ page }: Scene): Promise<void> {
  await says(page, "You may not change all keys of this folder.");
  equal(await page.locator(".folder button").count(), 0);
  await page.evaluate('location.hash = "#keys=team%2Fbob%2F"');
  await shows(page, "1 key");
  await says(page, "You may not change all keys of this folder.");
  equal(await page.locator(".folder button").count(), 0);
  await page.evaluate('location.hash = "#keys=other%2F"');
  await page.getByText("You may not read all keys of this folder.").waitFor();
  await page.evaluate('location.hash = "#keys=team%2Fann%2F"');
  await agree(page, "Delete folder …", "Delete 2 keys");
  await agree(page, "Bring back …", "Bring back 2 keys");
  await says(page, "Brought back 2 keys.");
}

test("a folder in the console", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 1, async (scene) => {
    await scene("its count follows, and its question begins on the harmless button", { view: "keys=ask%2F" }, asksByKeyboard);
    await scene("later writes stay, also across a reload", { ...folder("later", 300, "full"), width: 320 }, keepsLaterWrites);
    await scene("it is not deleted while others write all over it", folder("busy", 400, "full"), refusesBusy);
    await scene("bringing it back can be stopped, and goes on", { ...folder("stop", 1000, "deleted"), scheme: "dark" }, stopsAndGoesOn);
    await scene("it also goes on after a reload", folder("reload", 1000, "deleted"), goesOnAfterReload);
    await scene("a lost answer does no harm", folder("lost", 300, "full"), losesAnswers);
    await scene("one of several deletions can be chosen", { view: "keys=some%2F" }, choosesDeletion);
    await scene("neither a compaction nor a look at a key stops it", folder("gone", 1000, "deleted"), survivesCompaction);
    await scene("a compaction after the preview ends it for good", folder("late", 3, "deleted"), comesTooLate);
    await scene("it shows its size and its quotas", { view: "keys=room%2Fa%2F" }, showsRoom);
    await scene("large values come back", { view: "keys=large%2F" }, carriesLargeValues);
    const before = async (other: Other, servers: Scene["servers"]): Promise<void> => {
      await other.putAll(["team/ann/a", "team/ann/b", "team/bob/a"]);
      await servers.addUser("ann", "ann", "team/ann/");
      await other.ask("auth/role/grant", { name: "ann", perm: { permType: "READ", key: btoa("team/"), range_end: btoa("team0") } });
      await servers.enableUsers();
    };
    await scene(
      "only a user with the rights to all of it is offered anything",
      { view: "keys=team%2F", user: "ann", before },
      offersByRights,
    );
  }),
);

test("a folder comes back while the page's server dies", { skip: LACKS_BROWSER }, (t) =>
  withScenes(t, 3, (scene) =>
    scene("at another server", { ...folder("dies", 1000, "deleted"), server: 1 }, async ({ page, servers }) => {
      const held = await hold(page, LANES);
      await agree(page, "Bring back …", "Bring back 1,000 keys");
      const routes = await held();
      await servers.kill(servers.endpoints.indexOf(new URL(routes[0]?.request().url() ?? "").host));
      await release(routes);
      await says(page, "Brought back 1,000 keys.");
      await shows(page, "1,000 keys");
    }),
  ),
);
