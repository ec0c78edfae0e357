// Only in a full run.
/** The hint that a command gives for each kind of failure, from real failures, and what `synod status` makes of a failed handshake. */
import { deepEqual, doesNotMatch, match } from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createServer as createTlsServer, type TlsOptions } from "node:tls";
import { ROOT, SYNOD } from "../../support/processes.ts";
import { Relay } from "../../support/relay.ts";
import { buildOf, LAST_RELEASE } from "../../support/release.ts";
import { Desk } from "./desk.ts";

const DATA = join(ROOT, "src/grpc/testdata");
const pairOf = (name: string): string => `--cert ${DATA}/${name}.pem --key ${DATA}/${name}-key.pem`;
const pem = (name: string): Buffer => readFileSync(join(DATA, `${name}.pem`));
const CA = `--cacert ${DATA}/ca.pem`;
const MUTUAL_TLS = `${pairOf("server")} --client-ca ${DATA}/ca.pem`;

const WITH_CERTIFICATE = "--cert FILE --key FILE";
const WITH_AUTHORITY = "--cacert FILE";
const WITHOUT_TLS = "the same without https:// and --cacert, or set cert and key on the server";

/** Each command must fail. Its hint is given by its first line, and is undefined where the message has the remedy. */
async function checkHints(desk: Desk, rows: ReadonlyArray<readonly [command: string, hint: string | undefined]>): Promise<void> {
  const outputs = await Promise.all(rows.map(([command]) => desk.fails(`ETCDCTL_ENDPOINTS= ${command} --command-timeout 3s`)));
  const found = rows.map(([command], at) => [command, /^try: (.*)/m.exec(outputs[at] ?? "")?.[1]]);
  deepEqual(found, rows);
}

async function listening(context: TestContext, server: Server): Promise<string> {
  context.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** As a proxy for plain HTTP answers a handshake. */
function plainServer(): Server {
  return createServer((socket) => socket.on("error", () => {}).once("data", () => socket.end("HTTP/1.1 400 Bad request\r\n\r\n")));
}

test("each failure to connect has its hint, also beside a server that is down", async (context) => {
  await using desk = await Desk.create();
  const serving = (name: string, more: TlsOptions = {}): Promise<string> =>
    listening(context, createTlsServer({ cert: pem(name), key: pem(`${name}-key`), ...more }));
  const demanding = await serving("server", { requestCert: true, ca: pem("ca") });
  const proxy = await Relay.to(desk.at("C1"));
  context.after(() => proxy.close());
  const get = "synodctl get a --endpoints";
  await checkHints(desk, [
    [`${get} https://${demanding}`, WITH_AUTHORITY],
    [`${get} https://${demanding},https://$C1`, WITH_AUTHORITY],
    [`${get} https://$C1,https://${demanding}`, WITH_AUTHORITY],
    [`${get} ${demanding} ${CA}`, WITH_CERTIFICATE],
    [`${get} ${await serving("expired")} ${CA}`, "a new certificate on that server; it takes the new files while it runs"],
    [`${get} ${await listening(context, plainServer())} ${CA}`, WITHOUT_TLS],
    [`${get} ${proxy.endpoint} ${CA}`, WITHOUT_TLS],
    [`synod status --endpoints ${proxy.endpoint} ${CA}`, WITHOUT_TLS],
    [
      `${get} $C1 --cert ${DATA}/client.pem --key ${DATA}/other-key.pem`,
      "--cacert, --cert and --key with files in PEM form that belong together",
    ],
    [`${get} $C1`, "the address of a running server: --endpoints HOST:PORT"],
    ["synod member list --endpoints $C1", "synod up"],
    ["synod status --endpoints $C1", "synod up"],
  ]);
});

async function checkRefusals(program: string): Promise<void> {
  await using desk = await Desk.create();
  desk.env["SYNOD_SECRET"] = "";
  for (const [n, flags] of [MUTUAL_TLS, ""].entries()) {
    desk.start(`${program} server --my-addr $C${n + 1} --my-paxos $P${n + 1} --replica $P${n + 1} --secret-file secret${n} ${flags}`);
  }
  await desk.shows(`synodctl put data/a 1 ${CA} ${pairOf("client")}`, /OK/);
  await desk.shows("synodctl put data/a $(printf %0999d 1) --endpoints $C2", /OK/);
  await checkHints(desk, [
    ["synodctl get a --endpoints $C1", undefined],
    [`synodctl get a --endpoints $C1 ${CA}`, undefined],
    [`synodctl get a --endpoints $C1 ${CA} ${pairOf("other")}`, WITH_CERTIFICATE],
    [`synodctl get a --endpoints $C2 ${CA}`, WITHOUT_TLS],
    ["synod member list --endpoints $C1 --secret-file secret1", "--secret-file FILE"],
    [`synod handover --endpoints $C1 ${CA}`, undefined],
    ["synodctl put a 1234567890 --endpoints $C2 --max-request-bytes 5", "a higher --max-request-bytes"],
    ["synodctl get data/a --endpoints $C2 --max-recv-bytes 500", "a higher --max-recv-bytes, or fewer keys at a time"],
    ["synodctl get a --stream --sort-by value --endpoints $C2", "the same without --stream"],
    ["synodctl lock data --endpoints $C2", "a name under a prefix of its own, such as locks/nightly"],
    [
      `synodctl make-mirror $C1 --endpoints $C2 --dest-cacert ${DATA}/ca.pem ${pairOf("other").replaceAll("--", "--dest-")}`,
      "--dest-cert FILE --dest-key FILE",
    ],
  ]);
}

test("each refusal of a server has its hint", () => checkRefusals(SYNOD));

test("each refusal of a server of the last release has the same hint", async (context) => {
  const { program, lack } = await buildOf(LAST_RELEASE);
  await (program === undefined ? context.skip(lack) : checkRefusals(`node ${program}`));
});

test("status warns of a member without TLS, and not of a dead one behind a TCP proxy", async (context) => {
  await using desk = await Desk.create();
  const proxy = await Relay.to(desk.at("C3"));
  context.after(() => proxy.close());
  const start = (n: number, flags: string) =>
    desk.start(`synod server --my-paxos $P${n} --replica $P1,$P2,$P3 --remove-after-ms 0 ${flags}`);
  const proxied = `--my-addr ${proxy.endpoint} --client-listen $C3`;
  start(1, `--my-addr $C1 ${MUTUAL_TLS}`);
  start(2, `--my-addr $C2 ${MUTUAL_TLS}`);
  const third = start(3, `${proxied} ${MUTUAL_TLS}`);
  const status = `synod status ${CA} ${pairOf("client")}`;
  await desk.shows(status, /^healthy: 3 of 3/m);
  await third.status("SIGKILL");
  const output = await desk.fails(status);
  match(output, /2 of 3 servers answer/);
  doesNotMatch(output, /get the same data|refuses/);
  const warning = new RegExp(`may get the same data at ${proxy.endpoint}, without TLS, client_ca`);
  proxy.address = await listening(context, plainServer());
  match(await desk.fails(status), warning);
  proxy.address = desk.at("C3");
  start(3, proxied);
  await desk.shows(`synodctl endpoint health --endpoints $C3`, /is healthy/);
  await desk.shows(status, /get the same data/);
});
