/** The flags that a printed command gets from the running one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Environment, Flags } from "../terminal/flags.ts";
import { flagsAgain } from "./flags-again.ts";
import { flagLookup, settingLookup } from "./options.ts";

const again = (flags: Flags, environment: Environment = {}): string =>
  flagsAgain(settingLookup({ endpoints: ["a:1", "b:2"], ...flags }, environment), environment).replace(" --endpoints=a:1,b:2", "");

test("a printed command gets the connection's flags and variables, quoted for a shell", () => {
  assert.equal(flagsAgain(settingLookup({}, { ETCDCTL_ENDPOINTS: "https://[::1]:2379" }), {}), " --endpoints='https://[::1]:2379'");
  assert.equal(again({ cacert: "my $ca.crt", insecureTransport: false }), " --cacert='my $ca.crt' --insecure-transport=false");
});

test("a printed command gets no password and no token", () => {
  assert.equal(again({ user: "root:secret" }), " --user=root");
  assert.equal(again({ password: "secret" }, { ETCDCTL_USER: "root" }), " --user=root");
  assert.equal(again({ user: "root:secret" }, { ETCDCTL_PASSWORD: "other" }), " --user=root");
  assert.equal(again({ authJwtToken: "secret" }), " --auth-jwt-token=TOKEN");
  assert.equal(again({}, { ETCDCTL_AUTH_JWT_TOKEN: "secret" }), "");
});

test("a printed command turns off the variables of another cluster", () => {
  const environment = { ETCDCTL_DISCOVERY_SRV: "old.example", ETCDCTL_PASSWORD: "secret", ETCDCTL_INSECURE_SKIP_TLS_VERIFY: "true" };
  assert.equal(
    flagsAgain(flagLookup({ endpoints: "new:1" }), environment),
    " --endpoints=new:1 --discovery-srv='' --insecure-skip-tls-verify=false --password=''",
  );
});
