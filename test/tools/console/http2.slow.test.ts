// Only in a full run.
/** The console by TLS, where the browser speaks HTTP/2 and opens WebSockets beside that. */
import { deepEqual, equal } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { TLS } from "../../client/proxies/proxy.ts";
import { withServers } from "../../support/stores.ts";
import { LACKS_BROWSER, tokenOf, withPages } from "./browser.ts";

test("the console reads, watches and writes over HTTP/2, and a page cannot write by gRPC", { skip: LACKS_BROWSER }, async () => {
  const options = { size: 3, ca: readFileSync(TLS.ca, "utf8"), settings: { cert: TLS.cert, key: TLS.key, plain_text: "true" } };
  await withServers("Synod", options, (servers) =>
    withPages(async (visit) => {
      const key = btoa("city");
      await servers.ask(0, "kv/put", { key, value: btoa("Paris") });
      const page = await visit(`https://${servers.endpoint(0)}/#keys=city`);
      await page.evaluate(`sessionStorage.setItem("token", "${await tokenOf(servers.cluster)}")`);
      await page.reload();
      await page.locator("pre.value", { hasText: "Paris" }).waitFor();
      const watch = `new Promise((resolve, reject) => {
        const socket = new WebSocket("wss://${servers.endpoint(0)}/v3/watch");
        socket.onopen = () => socket.send('{"create_request":{"key":"${key}"}}');
        socket.onmessage = ({ data }) => resolve(JSON.parse(data).result.created);
        socket.onclose = reject;
      })`;
      equal(await page.evaluate(watch), true);
      await servers.ask(1, "kv/put", { key, value: btoa("Rome") });
      await page.locator("pre.value", { hasText: "Rome" }).waitFor();

      await page.getByRole("button", { name: "Edit" }).click();
      await page.getByRole("textbox", { name: "Value" }).fill("Oslo");
      await page.getByRole("button", { name: "Review change" }).click();
      await page.getByRole("button", { name: "Save" }).click();
      await page.getByText(/^Saved at revision/).waitFor();
      const protocols = await page.evaluate("performance.getEntries().flatMap((entry) => entry.nextHopProtocol || [])");
      deepEqual(new Set(protocols as string[]), new Set(["h2"]));
      await page.locator("header .state", { hasText: "healthy" }).waitFor(); // the other members answer too

      const grpc = JSON.stringify({ method: "POST", headers: { "content-type": "application/grpc" }, body: "\0\0\0\0\x06\n\x04city" });
      equal(await page.evaluate(`fetch("/etcdserverpb.KV/DeleteRange", ${grpc}).then(({ status }) => status)`), 403);
      equal((await servers.ask<{ kvs: [{ value: string }] }>(2, "kv/range", { key })).kvs[0].value, btoa("Oslo"));
    }),
  );
});
