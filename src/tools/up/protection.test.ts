/** What a later `synod up` takes over from the last one. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { showSettings } from "../../main/settings/server-config.ts";
import { loadSources } from "../../main/settings/sources/read-sources.ts";
import { lackingIn, type Protection, protectionOf } from "./protection.ts";

async function savedOf(variables: Protection): Promise<Protection> {
  Object.assign(process.env, variables);
  return protectionOf(showSettings({ ...(await loadSources(undefined, {})), workingDir: "/" }));
}

test("the settings for certificates of servers and for logins are kept, but not a permission of plain text", async () => {
  const kept = {
    ...{ SYNOD_PEER_CERT: "/c", SYNOD_PEER_KEY: "/k", SYNOD_PEER_CA: "/ca", SYNOD_PEER_NAMES: "a,b" },
    ...{ SYNOD_CERT_USERS: "false", SYNOD_TOKEN_TTL_MS: "9000", SYNOD_JWT_METHOD: "HS256", SYNOD_JWT_KEY: "/j" },
  };
  deepEqual(lackingIn({}, await savedOf({ ...kept, SYNOD_PLAIN_TEXT: "true" })), kept);
  deepEqual(lackingIn(kept, await savedOf({ SYNOD_PLAIN_TEXT: "false" })), { SYNOD_PLAIN_TEXT: "false" });
});

test("other variables in the cluster's file never reach the servers", () => {
  deepEqual(lackingIn({}, { NODE_OPTIONS: "--require /x", SYNOD_ADMIN_FROM: "anywhere", SYNOD_CERT: "/c" }), { SYNOD_CERT: "/c" });
});
