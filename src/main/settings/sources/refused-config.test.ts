/** Every kind of wrong value in a server's configuration, with its exact message and hint. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Input, refusal, THREE, temporaryFile } from "./testing/resolve.ts";

const ADDRESS_FORM = "host:port, such as 127.0.0.1:8000, localhost:8000, [::1]:8000 or db1.example.org:8000";
const REPLICAS = "replica:'127.0.0.1:9000' replica:'127.0.0.1:9001'";
const ADDRESSES = "my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9000'";
const START_HINT = `synod server "my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9000' replica:'127.0.0.1:9000'"\nfor several servers on this machine: synod up`;
const MS = (max: number, min: number): string =>
  `whole milliseconds from ${min} to ${max}, or a duration in quotes such as '500ms' or '2s'`;

const WRONG: ReadonlyArray<readonly [what: string, input: Input, message: string]> = [
  ["nothing", {}, `my_addr is missing: address for clients; 0.0.0.0 listens on every interface | ${START_HINT}`],
  [
    "no my_paxos",
    { text: "my_addr:'127.0.0.1:8000'" },
    `my_paxos is missing: address at which the other servers reach this one | ${START_HINT}`,
  ],
  [
    "no replica",
    { text: ADDRESSES },
    `replica is missing: servers of a new cluster, this one too, each by its my_paxos (required unless join is set) | ${START_HINT}\nto add this server to a running cluster, give join in place of replica`,
  ],
  [
    "an empty list",
    { text: `${ADDRESSES} replica:[]` },
    `replica is missing: servers of a new cluster, this one too, each by its my_paxos (required unless join is set) | ${START_HINT}\nto add this server to a running cluster, give join in place of replica`,
  ],
  [
    "my_paxos not among the replicas",
    { text: `my_addr:'127.0.0.1:8000' my_paxos:'127.0.0.1:9005' ${REPLICAS}` },
    "my_paxos '127.0.0.1:9005' is not among the replicas ('127.0.0.1:9000', '127.0.0.1:9001'); expected one of them | adding replica:'127.0.0.1:9005' to the list of every server",
  ],
  [
    "another host in my_paxos",
    { text: "my_addr:'10.0.0.2:8000' my_paxos:'10.0.0.2:9000' replica:'10.0.0.1:9000'" },
    "my_paxos '10.0.0.2:9000' is not among the replicas ('10.0.0.1:9000'); expected one of them | my_paxos:'10.0.0.1:9000' if that is this server; a server that has moved needs its new address in the list",
  ],
  [
    "0.0.0.0 for a server of a network",
    { text: "my_addr:'0.0.0.0:8000' my_paxos:'0.0.0.0:9000' replica:'10.0.0.1:9000' replica:'10.0.0.2:9000'" },
    "my_paxos '0.0.0.0:9000' is known to other servers as 127.0.0.1:9000, which is not among the replicas ('10.0.0.1:9000', '10.0.0.2:9000'); 0.0.0.0 is not an address that others can dial | my_paxos:'10.0.0.1:9000', the address by which the others reach this server",
  ],
  [
    "a replica twice",
    { text: `${ADDRESSES} ${REPLICAS} replica:'127.0.0.1:9001'` },
    "replica '127.0.0.1:9001' is listed twice (argument 1:85, then argument 1:110); expected each server once | leaving out one of them",
  ],
  [
    "a replica under two names",
    { text: `${ADDRESSES} replica:'0.0.0.0:9000' replica:'localhost:9000'` },
    "replica '0.0.0.0:9000' and replica 'localhost:9000' are the same server, 127.0.0.1:9000 (localhost, 0.0.0.0 and 127.0.0.1 are all dialled as loopback); expected each server once | leaving out one of them, and one spelling for all",
  ],
  [
    "loopback and a network in one list",
    { text: `${ADDRESSES} replica:'127.0.0.1:9000' replica:'10.0.0.2:9000'` },
    "replica '127.0.0.1:9000' is dialled as 127.0.0.1:9000, by every server on its own machine, while replica '10.0.0.2:9000' is on a network; expected only loopback addresses or only network addresses | an address that every server can dial for each replica",
  ],
  [
    "one port for both",
    { text: "my_addr:'127.0.0.1:9000' my_paxos:'127.0.0.1:9000' replica:'127.0.0.1:9000'" },
    "my_addr '127.0.0.1:9000' and my_paxos '127.0.0.1:9000' are the same address; clients and servers need a port each | another port for one of them, such as my_addr:'127.0.0.1:8000'",
  ],
  [
    "one port on every interface",
    { text: "my_addr:'0.0.0.0:9000' my_paxos:'10.0.0.1:9000' replica:'10.0.0.1:9000'" },
    "my_addr '0.0.0.0:9000' and my_paxos '10.0.0.1:9000' are the same address; clients and servers need a port each | another port for one of them, such as my_addr:'0.0.0.0:8000'",
  ],
  [
    "no port",
    { text: `my_addr:'localhost' my_paxos:'127.0.0.1:9000' ${REPLICAS}` },
    `my_addr 'localhost' has no port (argument 1:9); expected ${ADDRESS_FORM} | my_addr:'127.0.0.1:8000'`,
  ],
  [
    "port 0",
    { text: `${ADDRESSES} replica:'127.0.0.1:0'` },
    "replica '127.0.0.1:0' has the port '0' (argument 1:60); expected a port from 1 to 65535 | replica:'127.0.0.1:9000'",
  ],
  [
    "port 65536",
    { text: `my_addr:'localhost:65536' my_paxos:'127.0.0.1:9000' ${REPLICAS}` },
    "my_addr 'localhost:65536' has the port '65536' (argument 1:9); expected a port from 1 to 65535 | my_addr:'127.0.0.1:8000'",
  ],
  [
    "a URL",
    { text: `my_addr:'http://localhost:8000' my_paxos:'127.0.0.1:9000' ${REPLICAS}` },
    `my_addr 'http://localhost:8000' begins with http://, which is not part of an address here (argument 1:9); expected ${ADDRESS_FORM} | my_addr:'127.0.0.1:8000'`,
  ],
  [
    "bare IPv6",
    { text: `my_addr:'::1:8000' my_paxos:'127.0.0.1:9000' ${REPLICAS}` },
    `my_addr '::1:8000' has more than one colon: IPv6 goes in brackets (argument 1:9); expected ${ADDRESS_FORM} | my_addr:'127.0.0.1:8000'`,
  ],
  [
    "a number for an address",
    { text: `my_addr:8000 my_paxos:'127.0.0.1:9000' ${REPLICAS}` },
    "my_addr (argument 1:9) is '8000'; expected host:port in quotes, such as '127.0.0.1:9000', 'localhost:9000', '0.0.0.0:9000' or '[::1]:9000' | my_addr:'127.0.0.1:8000'",
  ],
  [
    "a word for an address",
    { text: "my_addr:localhost" },
    "my_addr (argument 1:9) is the word localhost; it takes text in quotes | my_addr:'localhost'",
  ],
  [
    "an address without quotes",
    { text: "my_addr:0.0.0.0:8000" },
    `my_addr: '0.0.0.0:8000' is neither a number nor a word; text goes in quotes: my_addr:'0.0.0.0:8000' (argument 1:9) | the whole argument in double quotes, each text in single quotes: synod server "my_addr:'127.0.0.1:8000' ..."`,
  ],
  [
    "an address twice",
    { text: "my_addr:'a:1' my_addr:'a:2'" },
    "my_addr is given twice (argument 1:9, then argument 1:15); it takes one value | leaving out one of them",
  ],
  [
    "a list for one address",
    { text: "my_addr:['a:1']" },
    "my_addr (argument 1:1) is a list; it takes one value | my_addr:'127.0.0.1:8000'",
  ],
  [
    "a message for an address",
    { text: "my_addr {host:'a'}" },
    `my_addr: expected ':' after 'my_addr', not '{' (argument 1:9) | the whole argument in double quotes, each text in single quotes: synod server "my_addr:'127.0.0.1:8000' ..."`,
  ],
  [
    "fail_rate 1",
    { text: `${THREE} fail_rate:1` },
    "fail_rate (argument 1:137) is 1; expected a number from 0 up to but not including 1 | fail_rate:0.3",
  ],
  [
    "fail_rate below 0",
    { text: `${THREE} fail_rate:-0.1` },
    "fail_rate (argument 1:137) is -0.1; expected a number from 0 up to but not including 1 | fail_rate:0.3",
  ],
  [
    "fail_rate nan",
    { text: `${THREE} fail_rate:nan` },
    "fail_rate (argument 1:137) is NaN; expected a number from 0 up to but not including 1 | fail_rate:0.3",
  ],
  [
    "fail_rate a word",
    { text: `${THREE} fail_rate:high` },
    "fail_rate (argument 1:137) is the word high; it takes a number | fail_rate:0.3",
  ],
  [
    "fail_rate in percent",
    { text: THREE, flags: { failRate: "30%" } },
    "fail_rate (--fail-rate) is '30%'; expected a number from 0 up to but not including 1 | --fail-rate=0.3",
  ],
  ["an unknown field", { text: "my_adr:'x'" }, "unknown field 'my_adr' (argument 1:1) | my_addr"],
  ["an old name", { text: "failRate:0.3" }, "unknown field 'failRate' (argument 1:1) | fail_rate"],
  [
    "a dashed name",
    { text: "data-dir:'x'" },
    `'data-dir' is not a field name: letters, digits and _ only (argument 1:1) | protobuf text format: name:value name:'text' ...`,
  ],
  ["ping_ms 0", { text: `${THREE} ping_ms:0` }, `ping_ms (argument 1:135) is 0; expected ${MS(60000, 10)} | ping_ms:100`],
  ["ping_ms broken", { text: `${THREE} ping_ms:10.5` }, `ping_ms (argument 1:135) is 10.5; expected ${MS(60000, 10)} | ping_ms:100`],
  [
    "ping_ms with a strange unit",
    { text: `${THREE} ping_ms:'2 days'` },
    `ping_ms (argument 1:135) is '2 days'; expected ${MS(60000, 10)} | ping_ms:100`,
  ],
  [
    "grant_ms from the environment",
    { text: THREE, env: { SYNOD_GRANT_MS: "soon" } },
    `grant_ms (SYNOD_GRANT_MS) is 'soon'; expected ${MS(600000, 50)} | SYNOD_GRANT_MS=600`,
  ],
  [
    "a size that does not parse",
    { text: `${THREE} quota_bytes:'lots'` },
    "quota_bytes (argument 1:139) is 'lots'; expected a whole number of bytes from 65536 to 1099511627776, or a size in quotes such as '64KiB' or '1.5MiB' | quota_bytes:2147483648",
  ],
  [
    "a count below its range",
    { text: `${THREE} window_slots:0` },
    "window_slots (argument 1:140) is 0; expected a whole number from 1 to 4096 | window_slots:64",
  ],
  [
    "a name with a separator of member lists",
    { text: THREE, flags: { name: "a=b" } },
    "name (--name) is 'a=b'; expected 1 to 255 bytes of text without commas, equals signs or control characters | --name=node1",
  ],
  [
    "a log level that does not parse",
    { text: `${THREE} log_level:'loud'` },
    "log_level (argument 1:137) is 'loud'; expected fatal, error, warn, info, debug, trace | log_level:'info'",
  ],
  [
    "a log format that does not parse",
    { text: THREE, flags: { logFormat: "xml" } },
    "log_format (--log-format) is 'xml'; expected auto, json, pretty | --log-format=json",
  ],
  [
    "an empty data_dir",
    { text: `${THREE} data_dir:''` },
    "data_dir (argument 1:136) is ''; expected a path in quotes, not empty | data_dir:'./synod-data/one'",
  ],
  [
    "a key larger than a request",
    { text: `${THREE} max_key_bytes:4096 max_request_bytes:1024` },
    "max_key_bytes is 4096, more than max_request_bytes 1024; expected a key that fits into a request | max_request_bytes:8192",
  ],
  [
    "segments too small for a batch",
    { text: `${THREE} segment_bytes:'1MiB'` },
    "segment_bytes is 1048576; expected at least twice the larger of batch_max_bytes 1048576 and max_request_bytes 1572864 | segment_bytes:3145728",
  ],
  [
    "a window too small for a batch",
    { text: `${THREE} window_bytes:1024` },
    "window_bytes is 1024; expected at least the larger of batch_max_bytes 1048576 and max_request_bytes 1572864 | window_bytes:1572864",
  ],
  [
    "a file that is not there",
    { flags: { config: "/nowhere/x" } },
    "the configuration file '/nowhere/x' (--config) cannot be read: ENOENT | the path of a file that this user may read",
  ],
];

for (const [what, input, message] of WRONG) {
  test(`refused: ${what}`, () => {
    assert.equal(refusal(input), message);
  });
}

test("refused: a JSON file with mistakes", () => {
  const file = (text: string): Input => ({ flags: { config: temporaryFile("c.json", text) } });
  assert.match(refusal(file("{")), /c\.json is not valid JSON: .* \| correcting the file$/);
  assert.match(refusal(file('{"replicas":[]}')), /^unknown field 'replicas' \(.*c\.json\) \| replica$/);
  assert.match(refusal(file('{"ping_ms":true}')), /^ping_ms \(.*c\.json\) is true; it takes text or a number \| "ping_ms": 100$/);
});

test("refused: more replicas than are allowed", () => {
  const many = Array.from({ length: 65 }, (_, i) => `replica:'127.0.0.1:${9000 + i}'`).join(" ");
  assert.match(refusal({ text: `${ADDRESSES} ${many}` }), /^replica is given 65 times; expected at most 64 servers/);
});
