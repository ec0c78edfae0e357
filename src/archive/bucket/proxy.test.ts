/** Which proxy an address gets. Nothing is sent. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { proxyFor } from "./proxy.ts";

const choose = (url: string, https: string, none?: string) => proxyFor(new URL(url), { http: undefined, https, none });

test("NO_PROXY takes names, domains, ports, addresses and networks", () => {
  for (const [none, direct, proxied] of [
    ["*", ["s3.test", "10.0.0.1"], []],
    ["", [], ["s3.test", "s3.test."]],
    ["a.test, S3.test", ["s3.test", "b.s3.test:9000"], ["ms3.test", "s3.test.other"]],
    [".s3.test *.other", ["s3.test", "b.s3.test", "b.other"], ["another"]],
    ["s3.test:443,b.test:9000", ["s3.test", "a.b.test:9000"], ["s3.test:9000", "b.test"]],
    ["10.1.0.0/16,0.0.1,::1,[::2]:443,fd00::/8", ["10.1.2.3", "[::1]", "[::2]", "[fd00::5]"], ["10.0.0.1", "[::2]:1", "s3.test"]],
  ] as const) {
    const found = [...direct, ...proxied].filter((host) => choose(`https://${host}`, "proxy.test", none) === undefined);
    assert.deepEqual(found, direct, none);
  }
});

test("a proxy is HTTP unless it says otherwise, and its login becomes a header", () => {
  assert.deepEqual(choose("https://s3.test", "proxy.test:3128"), { origin: "http://proxy.test:3128", headers: {} });
  assert.deepEqual(choose("https://s3.test", "https://a%5Cb:c%2F@d%@proxy.test/"), {
    origin: "https://proxy.test",
    headers: { "proxy-authorization": `Basic ${btoa("a\\b:c/@d%")}` },
  });
});

test("a wrong proxy is refused where it is needed, and not quoted", () => {
  for (const wrong of ["socks5://a:hidden@proxy.test", "http://hidden:1/2@proxy.test", "a:hidden", "http://", "hidden:1\\2@proxy.test"]) {
    assert.throws(
      () => choose("https://s3.test", wrong),
      (error) => /HTTPS_PROXY is not the address/.test(inspect(error)) && !/hidden/.test(inspect(error)),
    );
    assert.equal(choose("http://s3.test", wrong), undefined);
  }
});
