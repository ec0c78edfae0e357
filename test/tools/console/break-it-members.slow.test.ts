// Only in a full run.
/** Break it tells the truth about a cluster of `synod up` whose members change, whose servers stand still, and which ends. */
import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Admin } from "../../../src/api/gen/admin_pb.ts";
import { Trial } from "../../../src/api/gen/trial_pb.ts";
import { ending, freePorts, startSynod } from "../../support/processes.ts";
import { serverTimeouts } from "../../support/timeouts.ts";
import { PATIENCE_MS, until } from "../../support/wait.ts";
import { click, command, costs, openAt, rowOf, says, servers, withUp } from "./break-it-page.ts";
import { checkLooks, LACKS_BROWSER } from "./browser.ts";

test("Break it has the page's members", { skip: LACKS_BROWSER }, async (t) => {
  await withUp(3, async (up, visit) => {
    const page = await openAt(visit, up, up.endpoints[0]);
    await says(page, "3 of 3 voters");
    const [client, paxos] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const { paxosAddress } = await up.call(Admin.method.status, {});
    const flags = ["--join", paxosAddress, "--my-paxos", `${paxos}`, "--my-addr", `${client}`, "--data-dir", join(up.folder, "joiner")];
    const patience = ["env", ...Object.entries(serverTimeouts(4)).map((pair) => pair.join("="))];
    const joiner = startSynod(["server", ...flags], join(up.folder, "joiner.log"), (line) => [...patience, ...line]);
    try {
      await until("the joiner to vote", async () => ((await up.call(Admin.method.status, {})).voters.length === 4 ? true : null));

      await t.test("a server that joins by hand gets a row, and counts", async () => {
        await rowOf(page, 4).getByText("did not start it").waitFor();
        await says(page, /4 of 4 voters can talk to each other, 3 are needed\..* It goes on\./);
      });

      await t.test("the view works at that server, too", async () => {
        const there = await openAt(visit, up, client);
        await says(there, "It goes on.");
        await click(there, "Slow disk: server 2");
        await click(there, "Fix disk: server 2");
        await says(there, "Made the disk of server 2");
        await there.context().close();
      });

      // Whoever coordinated at the join breaks ties.
      const tieBreak = Number((await up.call(Admin.method.status, {})).configuration?.tieBreak);
      const cut = [1, 2, 3].filter((id) => id !== tieBreak).slice(-2);

      await t.test("half with the tie-break is a quorum, in the sentence and in the dots", async () => {
        for (const id of cut) {
          await click(page, `Cut off: server ${id}`);
        }
        await says(page, /2 of 4 voters can talk to each other, 2 are needed\./);
        equal(await page.locator(".quorum .pebbles").getAttribute("aria-label"), "2 of 4, 2 needed");
      });

      await t.test("a server that is cut off is cut off from the joiner, too", async () => {
        const others = [1, 2, 3].filter((id) => id !== cut[1]);
        await until("it to hear nobody", async () => ((await up.call(Admin.method.status, {}, others)).live.length === 1 ? true : null));
        await click(page, "Undo everything");
        await says(page, /4 of 4 voters.* It goes on\./);
      });

      await t.test("a removed server goes, and Undo everything does not start it", async () => {
        await click(page, "Kill: server 3");
        await command(up, "member", "remove", "3");
        await click(page, "Slow disk: server 2");
        await rowOf(page, 2).getByRole("button", { name: "Fix disk" }).waitFor();
        await click(page, "Undo everything");
        await rowOf(page, 2).getByRole("button", { name: "Slow disk" }).waitFor();
        await rowOf(page, 3).waitFor({ state: "detached" });
        deepEqual([...up.pids.keys()].sort(), [1, 2]);
        doesNotMatch(up.output, /ended with status/);
      });

      await t.test("it fits a small phone", async () => {
        await page.setViewportSize({ width: 320, height: 640 });
        await checkLooks(page);
      });
    } finally {
      joiner.kill("SIGKILL");
      await ending(joiner);
    }
  });
});

test("each sentence of Break it is true", { skip: LACKS_BROWSER }, async (t) => {
  await withUp(3, async (up, visit) => {
    await up.call(Trial.method.fault, { kind: "slow-disk", servers: [3] });
    const page = await openAt(visit, up, up.endpoints[0]);

    await t.test("of a fault from before the test client ran, it says that it was not measured", async () => {
      match(await costs(page).first().innerText(), /Not measured/);
    });

    await t.test("the focus stays on a button that has done its work", async () => {
      await says(page, "It goes on.");
      for (const [name, then] of [
        ["Undo everything", "Undo everything"],
        ["Slow disk: server 2", "Fix disk"],
      ] as const) {
        await page.getByRole("button", { name }).press("Enter");
        await page.getByRole("button", { name: "Undo everything", disabled: name === then }).waitFor();
        equal(await page.locator(":focus").innerText(), then);
      }
    });

    await t.test("Undo everything is not credited with a later handover", async () => {
      await click(page, "Undo everything");
      await costs(page).first().getByText("Undid everything").waitFor();
      const coordinator = servers(page).getByRole("listitem").filter({ hasText: "coordinates" }).locator(".strong");
      const before = await coordinator.innerText();
      await command(up, "handover");
      await coordinator.filter({ hasNotText: before }).waitFor();
      await click(page, "Slow disk: server 2");
      await costs(page).first().getByText("Slowed").waitFor();
      doesNotMatch(await costs(page).nth(1).innerText(), /took over/);
    });

    await t.test("a double click is one fault", async () => {
      await page.getByRole("button", { name: "Slow disk: server 3" }).dblclick();
      await rowOf(page, 3).getByRole("button", { name: "Fix disk" }).waitFor();
      await costs(page)
        .first()
        .filter({ hasText: "server 3" })
        .getByText(/No write|Writes had stopped/)
        .waitFor();
      doesNotMatch(await page.getByRole("main").innerText(), /Your last click/);
    });

    await t.test("no click is dropped after the page's own server is paused", async () => {
      await click(page, "Pause: server 1");
      await click(page, "Pause: server 2");
      await costs(page).first().getByText("Paused server 2").waitFor();
      await says(page, "Writes wait until enough voters are back.");
    });

    await t.test("a long wait is not shown beside 0 errors", async () => {
      await says(page, /No write for ([6-9]|\d\d)\.\d s so far/);
      doesNotMatch(await page.locator(".proof").innerText(), /\b0\s+errors/);
      await click(page, "Undo everything");
      await says(page, /3 of 3 voters.* It goes on\./);
    });

    await t.test("a click arrives while a server is paused from a shell", async () => {
      const pid = up.pids.get(1) ?? Number.NaN;
      process.kill(pid, "SIGSTOP");
      try {
        await click(page, "Slow disk: server 3");
        await costs(page).first().getByText("Slowed the disk of server 3").waitFor();
      } finally {
        process.kill(pid, "SIGCONT");
      }
    });

    await t.test("once synod up has ended, nothing is said to go on", async () => {
      await up.stop();
      await says(page, "This may be out of date");
      await servers(page).getByText("no answer").nth(2).waitFor();
      doesNotMatch(await servers(page).innerText(), /It goes on|can talk|coordinates/);
      equal(await servers(page).getByRole("button", { disabled: false }).count(), 0);
    });
  });
});

test("a server that is cut off is still told as that once it has lost its vote", { skip: LACKS_BROWSER }, async () => {
  await withUp(5, async (up, visit) => {
    await up.call(Trial.method.fault, { kind: "cut-off", servers: [4] });
    await until("server 4 to lose its vote", async () => ((await up.call(Admin.method.status, {}, [4])).voters.length === 4 ? true : null));
    await up.call(Trial.method.fault, { kind: "kill", servers: [5] });
    const page = await visit(`http://${up.endpoints[0]}/`);
    page.setDefaultTimeout(PATIENCE_MS);
    await says(page, "Server 5 does not answer. Server 4 takes no writes.");
    match(await page.getByRole("row", { name: "Server 4" }).innerText(), /cut off/);
  });
});
