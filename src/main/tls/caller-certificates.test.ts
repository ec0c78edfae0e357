/** Which certificates count as used, over days of a mocked clock. A certificate is named by the day on which it expires. */
import { deepEqual, equal, ok } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { stillUsed } from "../../api/operator/certificates.ts";
import { CallerCertificates, KEPT_MAX, REMEMBERED_MS } from "./caller-certificates.ts";

const HOUR_MS = 3_600_000;

function begin(t: TestContext) {
  t.mock.timers.enable({ apis: ["Date"], now: HOUR_MS });
  const servers = [new CallerCertificates(), new CallerCertificates()] as const;
  const open = (day: number, { host = "10.0.0.7", name = "shop", at = 0 } = {}): (() => void) => {
    t.mock.timers.tick(1);
    const label = { commonName: name, issuer: "CN=CA", serial: "01", validTo: "" };
    const proof = { kind: "certificate", commonName: name, authority: "AB" } as const;
    return servers[at === 0 ? 0 : 1].note({ address: `${host}:1234`, label, expiresMs: day, proof });
  };
  const used = (): readonly number[] => stillUsed(servers.flatMap((one) => one.list().certificates)).map((use) => Number(use.expiresMs));
  return { server: servers[0], open, used, call: (...given: Parameters<typeof open>) => open(...given)() };
}

test("a daily caller stays beside an hourly one of its name, and leaves when it has stopped", (t) => {
  const { call, used } = begin(t);
  call(300);
  for (let hour = 0; hour < 72; hour++) {
    if (hour % 24 === 0) {
      call(5);
    }
    call(300);
    deepEqual(used(), [5, 300]);
    t.mock.timers.tick(HOUR_MS);
  }
  t.mock.timers.tick(3 * HOUR_MS);
  deepEqual(used(), [300]);
});

test("an idle connection counts until it ends, whatever else its user shows", (t) => {
  const { open, call, used } = begin(t);
  const close = open(5);
  t.mock.timers.tick(2 * REMEMBERED_MS);
  call(300);
  deepEqual(used(), [5, 300]);
  close();
  deepEqual(used(), [300]);
});

test("a renewal ends the use at its host, at any server, but not that of another host or user", (t) => {
  const { call, used } = begin(t);
  call(5);
  call(5, { host: "10.0.0.8" });
  call(6, { name: "mail" });
  call(300, { at: 1 });
  deepEqual(used(), [5, 6, 300]);
  call(300, { host: "10.0.0.8" });
  deepEqual(used(), [6, 300, 300]);
});

test("a flood of hosts or certificates is bounded, and drops neither a connected one nor the first to expire", (t) => {
  const { server, open, call, used } = begin(t);
  open(99_999, { name: "idle" });
  call(400, { name: "nightly" });
  equal(server.list().moreCertificates, false);
  for (let pod = 0; pod < 4 * KEPT_MAX; pod++) {
    call(300, { host: `pod${pod}` });
  }
  deepEqual([...new Set(used())], [300, 400, 99_999]);
  for (let user = 0; user < 4 * KEPT_MAX; user++) {
    call(9000 - user, { name: `user${user}` });
  }
  deepEqual([...used().slice(0, 2), used().at(-1), server.list().moreCertificates], [300, 400, 99_999, true]);
  ok(used().length <= 2 * KEPT_MAX + 1);
});
