/** Tests the reading of addresses: a table of texts with the host, port and canonical form of each, or the problem that is named. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  asksForTls,
  isLoopback,
  isSameAddress,
  isWildcard,
  joinAddress,
  parseAddress,
  splitAddress,
  splitAddresses,
  urlOf,
} from "./address.ts";

const GOOD: ReadonlyArray<readonly [text: string, host: string, port: number, canonical: string]> = [
  ["127.0.0.1:9000", "127.0.0.1", 9000, "127.0.0.1:9000"],
  ["localhost:8000", "localhost", 8000, "127.0.0.1:8000"],
  ["LOCALHOST:8000", "localhost", 8000, "127.0.0.1:8000"],
  ["0.0.0.0:9000", "0.0.0.0", 9000, "127.0.0.1:9000"],
  [":9000", "0.0.0.0", 9000, "127.0.0.1:9000"],
  ["[::]:9000", "::", 9000, "[::1]:9000"],
  ["[::1]:8000", "::1", 8000, "[::1]:8000"],
  ["[2001:DB8::7]:1", "2001:db8::7", 1, "[2001:db8::7]:1"],
  ["[::ffff:10.0.0.1]:65535", "::ffff:10.0.0.1", 65535, "[::ffff:10.0.0.1]:65535"],
  ["db-1.example.org:443", "db-1.example.org", 443, "db-1.example.org:443"],
  [" node_2:9000 ", "node_2", 9000, "node_2:9000"],
];

for (const [text, host, port, canonical] of GOOD) {
  test(`address ${JSON.stringify(text)} is ${canonical}`, () => {
    assert.deepEqual(parseAddress(text), { host, port, canonical });
  });
}

test("a list may have commas, spaces and line ends", () => {
  for (const text of ["a:1,b:2", "a:1 b:2", " a:1 ,\tb:2, ", "a:1\nb:2\n", "a:1,\r\n  b:2"]) {
    assert.deepEqual(splitAddresses(text), ["a:1", "b:2"]);
  }
  assert.deepEqual(splitAddresses("a:1 unix:///my run/s@1 unixs://t\nb:2"), ["a:1", "unix:///my run/s@1", "unixs://t", "b:2"]);
  assert.deepEqual(splitAddresses("a  7000 10.0.0.1:2"), ["a  7000", "10.0.0.1:2"]);
  assert.doesNotMatch(splitAddresses("unix:///s\nhttp://ada:my secret@a:1").join(), /my|secret/);
});

const BAD: ReadonlyArray<readonly [text: string, problem: string]> = [
  ["", "is empty"],
  ["   ", "is empty"],
  ["localhost", "has no port"],
  ["[::1]", "has no port"],
  ["localhost:", "has the port ''"],
  ["localhost:0", "has the port '0'"],
  ["localhost:65536", "has the port '65536'"],
  ["localhost:08000", "has the port '08000'"],
  ["localhost:80a", "has the port '80a'"],
  ["localhost:-1", "has the port '-1'"],
  ["::1:9000", "has more than one colon: IPv6 goes in brackets"],
  ["[::1:9000", "opens a bracket that does not end before the port"],
  ["[::1]9000", "opens a bracket that does not end before the port"],
  ["[localhost]:9000", "has brackets, but is not an IPv6 address"],
  ["[1:2]:9000", "has the host '1:2', which is not an IPv6 address"],
  ["[1::2::3]:9000", "has the host '1::2::3', which is not an IPv6 address"],
  ["[12345::]:9000", "has the host '12345::', which is not an IPv6 address"],
  ["256.0.0.1:9000", "has the host '256.0.0.1', which is not an IPv4 address"],
  ["1.2.3:9000", "has the host '1.2.3', which is not an IPv4 address"],
  ["01.2.3.4:9000", "has the host '01.2.3.4', which is not an IPv4 address"],
  ["a b:9000", "has the host 'a b', which is not a host name"],
  ["-a:9000", "has the host '-a', which is not a host name"],
  ["http://localhost:8000", "begins with http://, which is not part of an address here"],
];

for (const [text, problem] of BAD) {
  test(`address ${JSON.stringify(text)} ${problem}`, () => {
    const result = parseAddress(text);
    assert.equal("problem" in result ? result.problem : "none", problem);
  });
}

test("a default port and a scheme are taken only where asked for", () => {
  assert.deepEqual(parseAddress("localhost", { defaultPort: 8000 }), { host: "localhost", port: 8000, canonical: "127.0.0.1:8000" });
  const withScheme = parseAddress("http://localhost:8001/", { allowScheme: true });
  assert.equal("canonical" in withScheme && withScheme.canonical, "127.0.0.1:8001");
  const tls = parseAddress("https://localhost:8001", { allowScheme: true });
  assert.equal("canonical" in tls && tls.canonical, "127.0.0.1:8001");
  assert.deepEqual(["https://a:1", " HTTPS://a:1", "http://a:1", "a:1"].map(asksForTls), [true, true, false, false]);
  const other = parseAddress("unix://a:1", { allowScheme: true });
  assert.match("problem" in other ? other.problem : "", /begins with unix:/);
});

test("wildcards and loopback", () => {
  assert.deepEqual(["0.0.0.0", "::", "127.0.0.1", "localhost"].map(isWildcard), [true, true, false, false]);
  assert.deepEqual(["0.0.0.0", "::", "127.9.0.1", "localhost", "10.0.0.1", "db"].map(isLoopback), [true, true, true, true, false, false]);
  assert.equal(isLoopback("127.rack.example.org"), false);
});

test("no text is loopback because a URL would find such a host in it", () => {
  const hosts = ["127.1", "127.0.0.01", "127.0.0.1.", "0x7f.1", "2130706433", "::1%lo", "::1]#", "::\t1", "db@[::1", ":@x127.0.0.1x/"];
  assert.deepEqual(hosts.filter(isLoopback), []);
  assert.equal(isWildcard("::]/"), false);
  assert.equal(isSameAddress("[db@[::1]:1", "[::1]:1"), false);
});

test("spellings of one IPv6 address are one address", () => {
  const groups = [
    ["::1", "0:0:0:0:0:0:0:1", "::0001", "0::0.0.0.1"],
    ["fd00::2:0:0:3", "fd00:0:0:0:2::3"],
    ["fd00:0:0:2::3", "fd00::2:0:0:0:3"],
    ["10::", "0010:0::"],
    ["1::"],
  ];
  const hosts = groups.flatMap((group) => group.map((host) => ({ address: joinAddress(host, 1), group })));
  for (const one of hosts) {
    for (const other of hosts) {
      assert.equal(isSameAddress(one.address, other.address), one.group === other.group, `${one.address} ${other.address}`);
    }
  }
  assert.deepEqual([isLoopback("0:0:0:0:0:0:0:1"), isWildcard("::0"), isSameAddress("[::1]:1", "[::1]:2")], [true, true, false]);
});

test("a Unix socket keeps its path as written, and is taken only where it is allowed", () => {
  const address = "unix:///Run/a:1";
  const parsed = parseAddress("unixs:///Run/a:1", { allowScheme: true, allowSocket: true });
  assert.deepEqual(parsed, { ...splitAddress(address), canonical: address });
  assert.deepEqual([joinAddress(address, 0), urlOf(address, true), isLoopback(address)], [address, "unixs:///Run/a:1", true]);
  assert.ok("problem" in parseAddress(address, { allowScheme: true }));
  assert.ok("problem" in parseAddress("unixs:///Run/a:1", { allowSocket: true }), "a setting must not drop the TLS");
});

test("the examples for a wrong address have the default port, or the usual one of clients or of servers", () => {
  for (const [options, port] of [
    [{}, 9000],
    [{ allowSocket: true }, 8000],
    [{ allowSocket: true, defaultPort: 2379 }, 2379],
  ] as const) {
    const result = parseAddress("a:b:c", options);
    assert.match("allowed" in result ? result.allowed : "", new RegExp(`such as 127.0.0.1:${port}, `));
  }
});
