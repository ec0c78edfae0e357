/**
 * Tests how a server's configuration comes together: the order of the layers, what spellings of addresses mean, and that what is shown can be read again.
 */
import assert from "node:assert/strict";
import { homedir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { connectionsWithinMemory } from "../../../core/server/terms/memory.ts";
import { machineMemoryBytes } from "../../../grpc/machine-memory.ts";
import { CliError } from "../../../terminal/errors.ts";
import { renderShown } from "../../../tools/server/config-show.ts";
import { startFailure } from "../../../tools/server/server.ts";
import { showSettings } from "../server-config.ts";
import { readSources } from "./read-sources.ts";
import { refusal, resolve, THREE, temporaryFile } from "./testing/resolve.ts";

test("the secret is a file, or SYNOD_SECRET unless a stronger layer names a file", () => {
  const env = { SYNOD_SECRET: "ab", SYNOD_SECRET_FILE: "/e" };
  const seen = [
    { text: THREE, env },
    { text: `${THREE} secret_file:'s'`, env },
  ].map((input) => {
    const { secretFile, secret } = resolve(input).config;
    return { secretFile, secret };
  });
  assert.deepEqual(seen, [
    { secretFile: "/e", secret: "ab" },
    { secretFile: "/w/s", secret: null },
  ]);
  assert.match(refusal({ text: `${THREE} secret_file:''` }), /secret_file .* is ''; expected a path in quotes, not empty/);
});

test("defaults", () => {
  const { config } = resolve({ text: THREE });
  assert.deepEqual(config, {
    version: "1.2.3",
    name: "127.0.0.1:9000",
    clientListen: [{ host: "127.0.0.1", port: 8000 }],
    clientAddress: "127.0.0.1:8000",
    plainListen: [],
    metricsListen: [],
    metricsTlsListen: [],
    clientUrls: [],
    peerUrls: [],
    dataLayout: "flat",
    allowedHosts: [],
    allowedOrigins: [],
    keepaliveIntervalMs: 7_200_000,
    keepaliveTimeoutMs: 20_000,
    logFile: null,
    paxosListen: [{ host: "127.0.0.1", port: 9000 }],
    paxosAddress: "127.0.0.1:9000",
    replicas: ["127.0.0.1:9000", "127.0.0.1:9001", "127.0.0.1:9002"],
    warnings: [],
    failRate: 0,
    dataDir: "/w/synod-data/127.0.0.1_9000",
    secretFile: join(homedir(), ".synod_secret"),
    secret: null,
    clientCertificate: null,
    peerCertificate: null,
    peerNames: null,
    cipherSuites: null,
    selfSigned: "false",
    selfSignedYears: 1,
    tlsMinVersion: "TLS1.2",
    tlsMaxVersion: "TLS1.3",
    rootPassword: null,
    foundedFile: null,
    rootPasswordFile: null,
    bcryptCost: 10,
    tokenTtlMs: 300_000,
    jwtMethod: "none",
    jwtKey: null,
    jwtPublicKey: null,
    certUsers: "true",
    openMemberList: "false",
    openStatus: "false",
    gateway: "true",
    strictHosts: "false",
    isMemorySet: false,
    peerAllowSecret: "false",
    forceNewCluster: "false",
    bumpRevision: 0,
    keepRevisions: "false",
    adminFrom: "loopback",
    openToAll: "auto",
    openDespitePassword: "false",
    audience: "machine",
    emptyRootPassword: undefined,
    isPlainTextChosen: false,
    auditLog: null,
    auditWrites: "false",
    auditPrefixes: null,
    plainText: true,
    logLevel: "info",
    logFormat: "auto",
    logFields: "pino",
    logStream: "stderr",
    logEtcdReady: "false",
    logRotateBytes: 0,
    logRotateKeep: 0,
    logRotateKeepMs: 0,
    logRotateGzip: "false",
    metricsDetail: "basic",
    metricsPrefixes: "false",
    pingMs: 100,
    grantMs: 600,
    suspectMs: 600,
    requestTimeoutMs: 5000,
    maxKeyBytes: 4096,
    maxTxnOps: 128,
    maxRequestBytes: 1_572_864,
    batchMaxBytes: 1_048_576,
    batchMaxCommands: 1000,
    windowSlots: 64,
    windowBytes: 8_388_608,
    maxMemoryBytes: machineMemoryBytes(),
    isSet: { quotaBytes: false, historyMaxAgeMs: false, historyMaxBytes: false },
    quotaBytes: 2_147_483_648,
    historyMaxRevisions: 0,
    historyMaxAgeMs: 365 * 24 * 3_600_000,
    historyMaxBytes: 268_435_456,
    segmentBytes: 16_777_216,
    snapshotEverySlots: 20_000,
    snapshotEveryBytes: 134_217_728,
    keepSlots: 10_000,
    keepBytes: 67_108_864,
    removeAfterMs: 5000,
    stableMs: 3000,
    foundingWaitMs: 1000,
    clusterToken: undefined,
    onlyJoins: false,
    minVoters: 3,
    coordinatorPriority: 0,
    quorum: "shrinking",
    join: [],
    electable: true,
    maxConnections: Math.min(99_808, connectionsWithinMemory(machineMemoryBytes())),
    maxConcurrentStreams: 65_536,
    idleTimeoutMs: 0,
    watchProgressMs: 600_000,
    slowCallMs: 300,
    drainMs: 5000,
  });
});

test("connections leave files for the log, snapshots and other servers; asking for more is answered by a warning", () => {
  const table: readonly (readonly [openFiles: number, asked: string, used: number, warnings: RegExp])[] = [
    [1_048_576, "max_memory_bytes:'4GiB'", 41_944, /^$/],
    [1_048_576, "max_memory_bytes:'256MiB'", 2622, /^$/],
    [1_048_576, "max_memory_bytes:'256MiB' max_connections:10000", 10_000, /^$/],
    [20_000, "max_memory_bytes:'4GiB'", 19_808, /^$/],
    [1024, "", 832, /^$/],
    [200, "", 50, /^$/],
    [1024, "max_connections:800", 800, /^$/],
    [
      1024,
      "max_connections:5000",
      832,
      /^max_connections is 5000, but only 832 fit into the limit of open files: raise that limit \(ulimit -n\)$/,
    ],
  ];
  for (const [openFiles, asked, used, warnings] of table) {
    const { config, shown } = resolve({ text: `${THREE} ${asked}`, openFiles });
    assert.equal(config.maxConnections, used);
    assert.equal(shown.find(({ setting }) => setting.name === "max_connections")?.value, used);
    assert.match(config.warnings.join(), warnings);
  }
});

const JOINER = "my_addr:'10.0.0.4:8000' my_paxos:'10.0.0.4:9000'";

test("a server that joins needs no list: it is its own, and join says whom it asks", () => {
  const { config } = resolve({ text: `${JOINER} join:'10.0.0.2:9000' join:'10.0.0.1:9000' electable:false` });
  assert.deepEqual([config.replicas, config.join, config.electable], [["10.0.0.4:9000"], ["10.0.0.2:9000", "10.0.0.1:9000"], false]);
  const expected = { ...config, electable: true };
  assert.deepEqual(resolve({ text: JOINER, flags: { join: ["10.0.0.2:9000,10.0.0.1:9000"] } }).config, expected);
  assert.deepEqual(
    resolve({ text: JOINER, env: { SYNOD_JOIN: "10.0.0.2:9000, 10.0.0.1:9000", SYNOD_ELECTABLE: "true" } }).config,
    expected,
  );
  const file = temporaryFile("join.json", JSON.stringify({ join: ["10.0.0.2:9000", "10.0.0.1:9000"], electable: false }));
  assert.deepEqual(resolve({ text: JOINER, flags: { config: file } }).config, config);
});

test("join: what is refused, and what to do", () => {
  const cases: ReadonlyArray<readonly [text: string, refused: RegExp]> = [
    [
      `${JOINER} join:'10.0.0.1:9000' replica:'10.0.0.4:9000'`,
      /replica \(argument .*\) and join \(argument .*\) are both given.*leaving out replica/,
    ],
    [`${JOINER} join:'10.0.0.4:9000'`, /join '10.0.0.4:9000' .* is this server's own my_paxos.*running server/],
    [`${JOINER} join:'10.0.0.1:9000' join:'10.0.0.1:9000'`, /join '10.0.0.1:9000' is listed twice/],
    [`${JOINER} join:'10.0.0.1'`, /join '10.0.0.1' .*expected.*join:'127.0.0.1:9000'/],
    [`${JOINER} join:9000`, /join .* is '?9000'?; expected one host:port in quotes .* join:'127.0.0.1:9000'/],
    [
      "my_addr:'0.0.0.0:8000' my_paxos:'0.0.0.0:9001' join:'10.0.0.1:9000'",
      /known to other servers as 127.0.0.1:9001.*this machine's address/,
    ],
    [`${JOINER} join:'10.0.0.1:9000' electable:maybe`, /electable .* is 'maybe'; expected true, false/],
    [JOINER, /replica is missing: (.|\n)*to add this server to a running cluster, give join/],
  ];
  for (const [text, refused] of cases) {
    assert.match(refusal({ text }), refused);
  }
});

test("layers: flag over argument over environment over file over default, each with its origin", () => {
  const file = temporaryFile("synod.conf", "ping_ms: 11 grant_ms: 1200 keep_slots: 5 log_level: 'warn'\n# end\n");
  const input = {
    text: `${THREE} ping_ms:13 grant_ms:1300`,
    flags: { config: file, pingMs: "14" },
    env: { SYNOD_PING_MS: "12", SYNOD_GRANT_MS: "1250ms", SYNOD_KEEP_SLOTS: "6", SYNOD_SUSPECT_MS: "0.7s" },
  };
  const { config, shown } = resolve(input);
  assert.deepEqual(
    [config.pingMs, config.grantMs, config.keepSlots, config.suspectMs, config.logLevel, config.keepBytes],
    [14, 1300, 6, 700, "warn", 67_108_864],
  );
  const origins = new Map(shown.map((one) => [one.setting.name, `${one.origin.layer} ${one.origin.where}`]));
  assert.equal(origins.get("ping_ms"), "flag --ping-ms");
  assert.equal(origins.get("grant_ms"), "argument argument 1:147");
  assert.equal(origins.get("keep_slots"), "environment SYNOD_KEEP_SLOTS");
  assert.equal(origins.get("log_level"), `file ${file} 1:53`);
  assert.equal(origins.get("keep_bytes"), "default default");
});

test("a stronger layer's list of replicas replaces the weaker one's", () => {
  const { config } = resolve({ text: THREE, flags: { replica: ["127.0.0.1:9000", "127.0.0.1:9005,127.0.0.1:9004"] } });
  assert.deepEqual(config.replicas, ["127.0.0.1:9000", "127.0.0.1:9004", "127.0.0.1:9005"]);
});

test("everything can come from the environment, a JSON file or flags", () => {
  const expected = resolve({ text: `${THREE} fail_rate:0.3` }).config;
  const env = {
    SYNOD_MY_ADDR: "127.0.0.1:8000",
    SYNOD_MY_PAXOS: "127.0.0.1:9000",
    SYNOD_REPLICA: "127.0.0.1:9000,127.0.0.1:9001, 127.0.0.1:9002",
    SYNOD_FAIL_RATE: "0.3",
  };
  assert.deepEqual(resolve({ env }).config, expected);
  const json = {
    my_addr: "127.0.0.1:8000",
    my_paxos: "127.0.0.1:9000",
    replica: ["127.0.0.1:9000", "127.0.0.1:9001", "127.0.0.1:9002"],
    fail_rate: 0.3,
  };
  assert.deepEqual(resolve({ env: { SYNOD_CONFIG: temporaryFile("c.json", JSON.stringify(json)) } }).config, expected);
  const flags = {
    myAddr: "127.0.0.1:8000",
    myPaxos: "127.0.0.1:9000",
    replica: ["127.0.0.1:9000,127.0.0.1:9001,127.0.0.1:9002"],
    failRate: "0.3",
  };
  assert.deepEqual(resolve({ flags }).config, expected);
});

test("the text of config show is read back as the same configuration", () => {
  const input = { text: `${THREE} fail_rate:0.25 data_dir:'/d/it\\'s' log_format: json quota_bytes:'64MiB'` };
  const text = renderShown(showSettings({ ...readSources(input.text, {}, {}), workingDir: "/w", openFiles: 100_000 }), "text");
  assert.deepEqual(resolve({ text }).config, resolve(input).config);
});

test("a port that this user may not use is told by its setting, as a server that could not start", () => {
  const { config } = resolve({ text: THREE.replace("127.0.0.1:8000", "127.0.0.1:80") });
  const listening = Object.assign(new Error("listen EACCES: permission denied 127.0.0.1:80"), { code: "EACCES", port: 80 });
  const failure = startFailure(listening, config);
  assert.ok(failure instanceof CliError);
  assert.deepEqual(
    [failure.message, failure.hint, failure.exitCode],
    ["my_addr 127.0.0.1:80 may not be used by this user", "a port above 1023", 1],
  );
});

test("spellings of loopback mean one server, and differing ones are warned of", () => {
  const { config } = resolve({ text: "my_addr:'0.0.0.0:8000' my_paxos:'0.0.0.0:9000' replica:'localhost:9001' replica:'localhost:9000'" });
  assert.deepEqual(config.replicas, ["127.0.0.1:9000", "127.0.0.1:9001"]);
  assert.deepEqual(
    [config.paxosAddress, config.paxosListen[0]?.host, config.clientAddress],
    ["127.0.0.1:9000", "0.0.0.0", "127.0.0.1:8000"],
  );
  assert.deepEqual(config.warnings, [
    "0.0.0.0 in my_paxos stands for 127.0.0.1 in the list of replicas: all servers must run on this machine",
    "my_paxos '0.0.0.0:9000' is taken to be replica 'localhost:9000': both are dialled as 127.0.0.1:9000; write one spelling in both places",
  ]);
});

test("on a network a my_addr of every interface is announced under the host of my_paxos", () => {
  const { config } = resolve({
    text: "my_addr:'0.0.0.0:8000' my_paxos:'10.0.0.1:9000' replica:'10.0.0.1:9000' replica:'[2001:db8::2]:9000'",
  });
  assert.equal(config.clientAddress, "10.0.0.1:8000");
  assert.deepEqual(config.clientListen, [{ host: "0.0.0.0", port: 8000 }]);
});

test("unwise intervals are warned of", () => {
  const { config } = resolve({ text: `${THREE} ping_ms:300 grant_ms:500` });
  assert.deepEqual(config.warnings, [
    "suspect_ms 600 is less than three times ping_ms 300: two lost Pings make a working server suspected",
    "grant_ms 500 is less than suspect_ms 600: a working coordinator may be deposed",
  ]);
});

test("settings that only shrinking reads are warned of under quorum majority", () => {
  const warningsOf = (settings: string) => resolve({ text: `${THREE} ${settings}` }).config.warnings;
  for (const tuned of ["min_voters:2", "remove_after_ms:0"]) {
    assert.deepEqual(warningsOf(`quorum:'majority' ${tuned}`), [
      "min_voters and remove_after_ms have no effect with quorum majority: a server that is down keeps its vote",
    ]);
    assert.deepEqual(warningsOf(tuned), []);
  }
  assert.deepEqual(warningsOf("quorum:'majority' stable_ms:10"), []);
});

test("a my_addr for all of IPv4 beside an IPv6 my_paxos is warned of", () => {
  const warningsOf = (own: string) => resolve({ text: `my_addr:'${own}' my_paxos:'[fd00::2]:2' replica:'[fd00::2]:2'` }).config.warnings;
  assert.match(warningsOf(":1").join(), /listens only on IPv4.* write \[::]:1$/);
  assert.deepEqual(warningsOf("[::]:1"), []);
});
