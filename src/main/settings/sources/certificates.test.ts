/** The settings that name certificates: which belong together, and what they say of plain text. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { refusal, resolve, THREE } from "./testing/resolve.ts";

test("the files of a port belong together; with one for clients, plain text is refused unless allowed", () => {
  const own = "cert:'c' key:'/k'";
  const seen = [own, `${own} client_ca:'a'`, `${own} plain_text:true`, "plain_text:false", "peer_cert:'c' peer_key:'k' peer_ca:'a'"];
  assert.deepEqual(
    seen.map((text) => {
      const { clientCertificate, peerCertificate, plainText } = resolve({ text: `${THREE} ${text}` }).config;
      return [clientCertificate, peerCertificate, plainText];
    }),
    [
      [{ cert: "/w/c", key: "/k", ca: null }, null, false],
      [{ cert: "/w/c", key: "/k", ca: "/w/a" }, null, false],
      [{ cert: "/w/c", key: "/k", ca: null }, null, true],
      [null, null, false],
      [null, { cert: "/w/c", key: "/w/k", ca: "/w/a" }, true],
    ],
  );
  const refused: ReadonlyArray<readonly [text: string, told: RegExp]> = [
    ["cert:'c'", /^cert is set and key is not: private key of cert, PEM \| key:'\/etc\/synod\/key.pem'$/],
    ["client_ca:'a'", /^client_ca is set and cert is not/],
    ["peer_cert:'c' peer_key:'k'", /^peer_cert is set and peer_ca is not/],
    [`${own} client_ca:'a' plain_text:true`, /^plain_text is true and client_ca is set/],
  ];
  for (const [text, told] of refused) {
    assert.match(refusal({ text: `${THREE} ${text}` }), told);
  }
});
