/** Which entry of etcd's list a new server takes for itself. */
import { equal } from "node:assert/strict";
import dns from "node:dns/promises";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { findAlias } from "./alias.ts";
import { resolveServerConfig } from "./settings/server-config.ts";
import { readSources } from "./settings/sources/read-sources.ts";

test("a new server never takes the entry of another --name, though stale DNS leads that one to it", async (t) => {
  const names: Record<string, string> = { "a.test": "127.0.0.1", "b.test": "127.0.0.2" };
  t.mock.method(dns, "lookup", async (host: string) => [{ address: names[host] ?? host, family: 4 }]);
  syncBuiltinESMExports();
  const env = {
    ETCD_NAME: "a",
    ETCD_INITIAL_CLUSTER: "b=http://b.test:2380,a=http://a.test:2380",
    ETCD_INITIAL_ADVERTISE_PEER_URLS: "http://127.0.0.2:2380",
  };
  const { config } = resolveServerConfig({ ...readSources(undefined, {}, env), version: "test", workingDir: "/" });
  equal(await findAlias(config, null), undefined);
  names["a.test"] = "127.0.0.2";
  equal(await findAlias(config, null), "a.test:2380");
});
