/** The caller, as read from the address that Node gives for the other end of a socket. */
import { deepEqual } from "node:assert/strict";
import { test } from "node:test";
import { callerOf, originOf } from "./caller.ts";

test("a caller has an address for people, and is of this machine where that is a loopback address", () => {
  const table: readonly (readonly [string | undefined, string, boolean])[] = [
    ["127.0.0.1", "127.0.0.1:7", true],
    ["::ffff:127.0.0.2", "127.0.0.2:7", true],
    ["::1", "::1:7", true],
    ["::ffff:127.0.0.6", "127.0.0.6:7", false],
    ["::ffff:10.127.0.1", "10.127.0.1:7", false],
    ["fe80::127", "fe80::127:7", false],
    [undefined, "unknown:7", false],
  ];
  for (const [remoteAddress, address, isLoopback] of table) {
    deepEqual(callerOf({ remoteAddress, remotePort: 7 }), { address, isLoopback, isEncrypted: false, proof: null });
  }
});

test("callers of one IPv6 network have one origin, whichever way their addresses are written", () => {
  const table: readonly (readonly [string | undefined, string])[] = [
    ["10.0.0.1", "10.0.0.1"],
    ["::ffff:10.0.0.1", "::ffff:10.0.0.1"],
    ["2001:db8:1:2:3:4:5:6", "2001:db8:1:2"],
    ["2001:db8:1:2::6", "2001:db8:1:2"],
    ["2001:db8::3:4:5:6", "2001:db8:0:0"],
    ["2001:db8::2:3:4:5:6", "2001:db8:0:2"],
    ["2001:db8::", "2001:db8:0:0"],
    ["fe80::1%eth0", "fe80:0:0:0"],
    ["::1", "0:0:0:0"],
    [undefined, ""],
  ];
  for (const [remoteAddress, origin] of table) {
    deepEqual([remoteAddress, originOf({ remoteAddress })], [remoteAddress, origin]);
  }
});
