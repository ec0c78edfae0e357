/**
 * How each command of `synod` is used in a script. The key `${P}k` was "old" at revision `$REV`, and is `$V` now. `$LEASE` lives, and `$N`
 * is also a user and a role. `$SHARED` holds a backup, an archive and the directory of a stopped server. Files go to the folder `out`.
 */
export type Row = {
  /** What follows the command's name. */
  readonly words?: string;
  readonly before?: string;
  /** A line that succeeds once the command has done all of its work. Its stdout is in the file `printed`. */
  readonly check?: string;
  readonly after?: string;
  readonly writesFile?: true;
  /** What it makes of a file that is already at `out/f`, or of one in `out/d`. Every command that `writesFile` says so. */
  readonly existing?: "keeps" | "replaces" | "updates its own";
  /** Words with which a local command waits: for the named pipe `slow`, or for a silent server. */
  readonly waits?: string;
  /** It has no other end than a signal, and cleans up then. */
  readonly stopsCleanly?: true;
  /** Why it meets only the troubles of statuses.slow.test.ts. */
  readonly isTriedElsewhere?: string;
  /** It calls no server, so no test can hold it for a signal. */
  readonly isLocal?: true;
  /** It runs until it is stopped, and prints this when it has begun. */
  readonly runsOn?: RegExp;
  /** Its stdout stays empty, at least at first. */
  readonly isQuiet?: true;
};

const K = '"$P"k';
const holds = (value: string, key = K): string => `test "$(synod get ${key} --print-value-only)" = "${value}"`;
const printed = (text: string): string => `grep -qF "${text}" printed`;
const ESCAPED = printed(String.raw`caf\xe9`);
const SAVED = { words: "out/f", check: "synod backup --verify out/f", writesFile: true, existing: "keeps" } as const;
const MADE = { check: 'test -n "$(find out/d -name synod-format)"', writesFile: true, existing: "keeps", isLocal: true } as const;
const NEW_SERVER = "--to out/d --address 127.0.0.1:1";
const CONTEXT = { before: "synod context add a --endpoints localhost:1", isLocal: true } as const;
const ARCHIVE = '"$SHARED"/archive';
const JOB = "1700000000000000-a";
const FAILED_JOB = { before: `synod put q$N/values/${JOB} "$V"; synod put q$N/failed/${JOB} "5 no paper"` };
const OF_CLUSTER = { isTriedElsewhere: "its real work needs several servers; it writes no file, and starts no program" };

export const ROWS: Readonly<Record<string, Row>> = {
  up: {
    words: "1 --data-dir up --port $PORT --paxos-port $PEER_PORT",
    runsOn: /Running/,
    stopsCleanly: true,
    isLocal: true,
    isTriedElsewhere: "laptop.slow.test.ts has it",
  },
  down: { isLocal: true },
  client: { words: '<<<"PUT $N/k café"', check: holds("café", "$N/k") },
  get: { words: K, check: printed("$V") },
  put: { words: `${K} "$V$V"`, check: holds("$V$V") },
  del: { words: K, check: holds("") },
  watch: { words: `${K} --rev $REV`, runsOn: /caf/ },
  txn: { words: String.raw`< <(printf '\nput "%s" "%s"\n\n\n' $N'\xe9/k' 'caf\xe9caf\xe9')`, check: holds("$V$V") },
  "lease grant": { words: "600" },
  "lease revoke": { words: "$LEASE", check: "synod lease timetolive $LEASE | grep expired" },
  "lease timetolive": { words: "$LEASE" },
  "lease list": { check: printed("$LEASE") },
  "lease keep-alive": { words: "$LEASE", runsOn: /TTL/ },
  lock: { words: "$N", runsOn: /x\//, stopsCleanly: true },
  elect: { words: '$N "$V"', runsOn: /caf/, stopsCleanly: true },
  "queue status": { ...FAILED_JOB, words: "q$N", check: printed("q$N") },
  "queue failed": { ...FAILED_JOB, words: "q$N", check: ESCAPED },
  "queue retry": { ...FAILED_JOB, words: `q$N ${JOB}`, check: holds("0", `q$N/waiting/now/${JOB}`) },
  "queue discard": { ...FAILED_JOB, words: `q$N ${JOB}`, check: holds("", `q$N/values/${JOB}`) },
  "quota set": { words: '"$P" 3MiB', check: 'synod quota list "$P" | grep -F "3 MiB"' },
  "quota list": { before: 'synod quota set "$P" 3MiB', words: '"$P"', check: printed(String.raw`\xe9/`) },
  "quota remove": { before: 'synod quota set "$P" 3MiB', words: '"$P"', check: 'test -z "$(synod quota list "$P")"' },
  ls: { words: '"$P"', check: printed("k") },
  tree: { words: '"$P"', check: ESCAPED },
  history: { words: K, check: ESCAPED },
  diff: { words: '"$P" --rev $REV', check: ESCAPED },
  revert: { words: `${K} --rev $REV`, check: holds("old") },
  edit: { words: K, before: 'printf %s "$V$V" >edited', check: holds("$V$V") },
  export: { words: '"$P"', check: `synod import copy$N printed; ${holds("$V", "copy$N'k'")}` },
  import: { words: String.raw`"$P" <<<'{"new": "caf\udce9"}'`, check: holds("$V", '"$P"new') },
  status: {},
  top: { words: "--interval 1s", runsOn: /\{/, stopsCleanly: true },
  du: { words: '"$P"' },
  console: {},
  server: {
    words: `"my_addr:'127.0.0.1:$PORT' my_paxos:'127.0.0.1:$PEER_PORT' replica:'127.0.0.1:$PEER_PORT'"`,
    runsOn: /coordinat/,
    stopsCleanly: true,
    isQuiet: true,
    isLocal: true,
    isTriedElsewhere: "test/server/cluster has its signals, its lock and its full disk",
  },
  "config show": { words: "--name one", isLocal: true },
  "member list": {},
  "member add": {},
  "member remove": { ...OF_CLUSTER, words: "self", isQuiet: true },
  "member promote": { ...OF_CLUSTER, words: "self" },
  "member replace": { ...OF_CLUSTER, words: "127.0.0.1:1 $PAXOS" },
  "member update": { ...OF_CLUSTER, words: "self $PAXOS" },
  handover: { ...OF_CLUSTER, words: "self" },
  "move-leader": { ...OF_CLUSTER, words: "$MEMBER" },
  "upgrade finish": {},
  migrate: {
    words: '--to etcd --data-dir "$DATA_DIR" --endpoints $ETCDCTL_ENDPOINTS',
    isQuiet: true,
    isTriedElsewhere: "test/tools/migrate kills and repeats its steps",
  },
  backup: SAVED,
  restore: { words: `"$SHARED"/backup ${NEW_SERVER}`, waits: `slow ${NEW_SERVER}`, ...MADE },
  "archive run": { words: "out/a", runsOn: /base/, stopsCleanly: true, isQuiet: true, check: "synod archive verify out/a" },
  "archive list": { words: `${ARCHIVE} --stale-after 24h`, waits: "s3://bucket", isLocal: true },
  "archive changes": { words: `${ARCHIVE} --min-keys 1`, waits: "s3://bucket", isLocal: true },
  "archive verify": { words: ARCHIVE, waits: "s3://bucket", isLocal: true },
  "archive extract": { ...SAVED, words: `${ARCHIVE} out/f`, waits: "s3://bucket out/f", isLocal: true },
  "archive revert": { words: `${ARCHIVE} "$P" --rev $ARCHIVED --yes`, check: holds("") },
  recover: { words: `--from "$SHARED"/stopped ${NEW_SERVER} --yes`, ...MADE },
  "endpoint health": {},
  "endpoint status": {},
  "endpoint hashkv": {},
  "alarm list": { words: "-w json" },
  "alarm disarm": { words: "-w json" },
  defrag: {},
  "snapshot save": { ...SAVED, existing: "replaces" },
  "snapshot restore": { words: '"$SHARED"/backup --data-dir out/d', waits: "slow --data-dir out/d", ...MADE },
  "snapshot status": { words: '"$SHARED"/backup', waits: "slow", isLocal: true },
  hashkv: { words: '"$SHARED"/backup', waits: "slow", isLocal: true },
  fence: { check: "! synod put fenced 1", after: "synod fence --lift" },
  "make-mirror": {
    words: '$ETCDCTL_ENDPOINTS --prefix "$P" --dest-prefix copy$N',
    runsOn: /^/,
    isQuiet: true,
    check: holds("$V", "copy$N'k'"),
  },
  compare: { words: "--prefix large/ --save out/f", check: "synod compare --file out/f", writesFile: true, existing: "keeps" },
  "auth enable": { isQuiet: true, isTriedElsewhere: "it would lock the other rows out; it writes no file, and starts no program" },
  "auth disable": {},
  "auth status": {},
  "auth export": { before: 'synod role grant-permission $N read "$V"', check: printed(String.raw`caf\udce9`) },
  "auth import": {
    words: String.raw`<<<"roles: {$N: [{allow: read, key: \"caf\udce9\"}]}"`,
    check: 'synod role revoke-permission $N "$V"',
  },
  "user add": { words: "new$N --no-password", check: "synod user get new$N" },
  "user delete": { words: "$N", check: "! synod user get $N" },
  "user get": { words: "$N" },
  "user list": { check: printed("$N") },
  "user passwd": { words: "$N --interactive=false <<<other" },
  "user grant-role": { words: "$N $N", check: 'synod user get $N | grep "Roles: $N"' },
  "user revoke-role": { words: "$N $N", before: "synod user grant-role $N $N" },
  "role add": { words: "new$N", check: "synod role get new$N" },
  "role delete": { words: "$N", check: "! synod role get $N" },
  "role get": { words: "$N", before: 'synod role grant-permission $N read "$V"', check: printed("$V") },
  "role list": { check: printed("$N") },
  "role grant-permission": { words: '$N read "$V"', check: 'synod role revoke-permission $N "$V"' },
  "role revoke-permission": { words: '$N "$V"', before: 'synod role grant-permission $N read "$V"' },
  compaction: { words: "$((REV + 1))", check: `! synod get ${K} --rev $REV` },
  bench: { words: "--total 20 --clients 2" },
  "check perf": {
    words: "--duration 1s --prefix perf$N",
    isTriedElsewhere: "its status depends on the machine's speed; it takes signals as bench does",
  },
  "check datascale": { isLocal: true, isQuiet: true, isTriedElsewhere: "it only says that it is missing" },
  "check-history": { words: '"$ROOT"src/linearizability/testdata/good.jsonl', waits: "slow", isLocal: true },
  sim: { isLocal: true, isQuiet: true, isTriedElsewhere: "it would build the checkout anew; it starts its programs as watch does" },
  certs: {
    words: "--dir out/c",
    check: "test -s out/c/user-root.crt; synod certs --dir out/c --user a --server b",
    writesFile: true,
    existing: "updates its own",
    isLocal: true,
  },
  "context add": {
    words: "a --endpoints localhost:1",
    check: "synod context use a",
    writesFile: true,
    existing: "updates its own",
    isLocal: true,
  },
  "context use": { ...CONTEXT, words: "a", check: "synod context list | grep -F '* a'" },
  "context list": { ...CONTEXT, check: printed("localhost:1") },
  "context remove": { ...CONTEXT, words: "a", check: "! synod context use a" },
  completion: { words: "bash", isLocal: true },
  __complete: { words: "'synod ge'", isLocal: true, isTriedElsewhere: "only the Tab key calls it" },
  "__mark-bootstrapped": {
    waits: "$SILENT $SILENT token",
    isLocal: true,
    isQuiet: true,
    isTriedElsewhere: "only the chart's job calls it",
  },
  version: { isLocal: true },
};
