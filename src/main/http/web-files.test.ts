/** The files of the web page as a browser gets them: their types, what may be kept, and what the page may do. Over real sockets, from a real folder. */
import { deepEqual, equal, match } from "node:assert/strict";
import { rmSync, utimesSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { before, test } from "node:test";
import zlib from "node:zlib";
import { ask, serve, WEB_FOLDER } from "./testing/serving.ts";

const SCRIPT = "// a script\n".repeat(200);
const write = (name: string, text: string): void => writeFileSync(join(WEB_FOLDER, name), text);
const GET = { method: "GET" };

before(() => {
  write("index.html", "<!doctype html>");
  write("app-0K3XQ2ZP.js", SCRIPT);
  write("relay.js", SCRIPT);
  write("notes.sh", "not for browsers");
  write(".hidden.js", "not for browsers");
});

test("the page and the files beside it, each with its type; nothing else of the machine", async (t) => {
  const { port } = await serve(t);
  const page = await ask(port, "/", GET);
  deepEqual([page.status, page.headers["content-type"], page.text], [200, "text/html; charset=utf-8", "<!doctype html>"]);
  const script = await ask(port, "/app-0K3XQ2ZP.js?v=1", GET);
  deepEqual([script.status, script.headers["content-type"], script.text], [200, "text/javascript; charset=utf-8", SCRIPT]);
  const outside = [
    "/../package.json",
    "/%2e%2e/package.json",
    "/..%2fpackage.json",
    "//etc/passwd.txt",
    "/.hidden.js",
    "/notes.sh",
    "/a.js",
  ];
  for (const path of outside) {
    equal((await ask(port, path, GET)).status, 404, path);
  }
  const head = await ask(port, "/", { method: "HEAD" });
  deepEqual([head.status, head.headers["content-length"], head.text], [200, "15", ""]);
  equal((await ask(port, "/", { method: "POST" })).status, 405);
});

test("a file is read and packed once for all who ask at the same time", async (t) => {
  const { port } = await serve(t);
  const pack = t.mock.method(zlib, "gzip");
  syncBuiltinESMExports();
  const answers = await Promise.all(Array.from({ length: 20 }, () => ask(port, "/app-0K3XQ2ZP.js", GET)));
  deepEqual([...new Set(answers.map(({ text }) => text))], [SCRIPT]);
  equal(pack.mock.callCount(), 1);
  pack.mock.restore();
  syncBuiltinESMExports();
});

test("a name with a hash is kept for ever, others are asked for again and sent only if they changed", async (t) => {
  const { port } = await serve(t);
  match(`${(await ask(port, "/app-0K3XQ2ZP.js", GET)).headers["cache-control"]}`, /immutable/);
  const { headers } = await ask(port, "/", GET);
  equal(headers["cache-control"], "no-cache");
  const again = { method: "GET", headers: { "if-none-match": `${headers.etag}` } };
  const same = await ask(port, "/", again);
  deepEqual([same.status, same.text], [304, ""]);
  match(`${same.headers["content-security-policy"]}`, /connect-src/);
  write("index.html", "<!doctype html><p>new");
  utimesSync(join(WEB_FOLDER, "index.html"), 0, 0);
  equal((await ask(port, "/", again)).text, "<!doctype html><p>new");
  write("index.html", "<!doctype html>");
});

test("files are compressed for those who take that", async (t) => {
  const { port } = await serve(t);
  const lengthFor = async (encodings: string): Promise<readonly unknown[]> => {
    const { headers } = await ask(port, "/app-0K3XQ2ZP.js", { method: "HEAD", headers: { "accept-encoding": encodings } });
    return [headers["content-encoding"], Number(headers["content-length"]) < SCRIPT.length];
  };
  deepEqual(await lengthFor("gzip, deflate"), ["gzip", true]);
  deepEqual(await lengthFor("gzip;q=0, br"), [undefined, false]);
  const answer = await fetch(`http://127.0.0.1:${port}/app-0K3XQ2ZP.js`);
  equal(await answer.text(), SCRIPT, "as Node's fetch unpacks it");
});

test("the page may run its own files alone, and ask its own server alone", async (t) => {
  const { port } = await serve(t);
  const { headers } = await ask(port, "/", GET);
  const policy = new Map(`${headers["content-security-policy"]}`.split("; ").map((rule) => [rule.replace(/ .*/, ""), rule]));
  equal(policy.get("default-src"), "default-src 'none'");
  equal(policy.get("script-src"), "script-src 'self'");
  equal(policy.get("connect-src"), "connect-src 'self'");
  deepEqual([headers["x-content-type-options"], headers["referrer-policy"]], ["nosniff", "no-referrer"]);
});

test("the page's worker may ask the members alone, is told which they are, and is neither kept nor lent to other websites", async (t) => {
  const { port } = await serve(t);
  const { headers, text } = await ask(port, "/relay.js", GET);
  equal(headers["content-security-policy"], "default-src 'none'; connect-src http://127.0.0.1:8000");
  equal(text, `const MEMBERS = ["http://127.0.0.1:8000"];\n${SCRIPT}`);
  deepEqual([headers["cache-control"], headers.etag, headers["cross-origin-resource-policy"]], ["no-store", undefined, "same-origin"]);
});

test("a server without the files says so", async (t) => {
  const { port } = await serve(t);
  rmSync(join(WEB_FOLDER, "index.html"));
  const { status, text } = await ask(port, "/", GET);
  deepEqual([status, /no web console/.test(text)], [404, true]);
  write("index.html", "<!doctype html>");
});
