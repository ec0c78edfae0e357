/** Every call of every service against every sort of caller: who may make it. The services come from proto/, so that a new call must be added here. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Caller, callerOf } from "../../grpc/terms/caller.ts";
import { pathOf } from "../../grpc/terms/path.ts";
import { GRPC_STATUS } from "../../grpc/terms/status.ts";
import { Admin } from "../gen/admin_pb.ts";
import { Clients } from "../gen/clients_pb.ts";
import { Election } from "../gen/etcd/election_pb.ts";
import { Lock } from "../gen/etcd/lock_pb.ts";
import * as wire from "../gen/etcd/rpc_pb.ts";
import { Keyspace } from "../gen/keyspace_pb.ts";
import { KeyValueStore, MultiPaxos } from "../gen/keyvaluestore_pb.ts";
import { Recording } from "../gen/recording_pb.ts";
import { declaredCalls } from "../testing/table.ts";
import { type AdminFrom, type Admission, barAt, refusalOfSecrets } from "./access.ts";

const nobody = callerOf({ remoteAddress: "127.0.0.1", remotePort: 7 });
const CALLERS: ReadonlyArray<readonly [letter: string, caller: Caller]> = [
  ["n", nobody],
  ["c", { ...nobody, isEncrypted: true, proof: { kind: "certificate", commonName: "client", authority: "" } }],
  ["s", { ...nobody, isEncrypted: true, proof: { kind: "secret", fingerprint: "01234567" } }],
  ["p", { ...nobody, isPage: true }],
  ["t", { ...nobody, isPage: true, token: "01234567" }],
];

const { client, paxos } = await declaredCalls();
const bar = barAt("anybody", [...client, ...paxos]);

/** The callers that may: nobody in particular, one with a certificate, one that knows the secret, a web page, one with a token. */
const MAY: Readonly<Record<string, string>> = {
  "keyvaluestore.KeyValueStore/GetValue": "ncspt",
  "keyvaluestore.KeyValueStore/PutPair": "ncst",
  "keyvaluestore.KeyValueStore/DeletePair": "ncst",
  "keyvaluestore.KeyValueStore/CompareAndSet": "ncst",
  "keyvaluestore.KeyValueStore/RegisterSession": "ncst",
  "keyvaluestore.KeyValueStore/CloseSession": "ncst",
  "keyvaluestore.MultiPaxos/Ping": "ncspt",
  "keyvaluestore.MultiPaxos/GetCoordinator": "ncspt",
  "keyvaluestore.MultiPaxos/ElectCoordinator": "cs",
  "keyvaluestore.MultiPaxos/GetValue": "cs",
  "keyvaluestore.MultiPaxos/PutPair": "cs",
  "keyvaluestore.MultiPaxos/DeletePair": "cs",
  "keyvaluestore.MultiPaxos/Exchange": "cs",
  "synod.Admin/Status": "ncspt",
  "synod.Admin/ChangeMembers": "st",
  "synod.Admin/Handover": "st",
  "synod.Admin/Backup": "st",
  "synod.Admin/Logout": "ncspt",
  "synod.Admin/CheckToken": "st",
  "synod.Recording/Observe": "ncspt",
  "synod.Recording/Happenings": "ncspt",
  "synod.Recording/Trace": "ncspt",
  "synod.Keyspace/ListPrefix": "ncspt",
  "synod.Keyspace/Usage": "ncspt",
  "synod.Keyspace/FindKeys": "ncspt",
  "synod.Keyspace/History": "ncspt",
  "synod.Clients/List": "ncspt",
  "synod.Clients/FindLeases": "ncspt",
  "synod.Clients/Traffic": "ncspt",
};

test("each call is open to the callers of the table, and to no others", () => {
  const seen: Record<string, string> = {};
  for (const service of [KeyValueStore, MultiPaxos, Admin, Recording, Keyspace, Clients]) {
    for (const { name } of service.methods) {
      const path = `${service.typeName}/${name}`;
      const allowed = CALLERS.filter(([, caller]) => bar(`/${path}`, caller) === undefined);
      seen[path] = allowed.map(([letter]) => letter).join("");
    }
  }
  assert.deepEqual(seen, MAY);
});

test("of etcd's calls a web page without a token may make those that change nothing", () => {
  const etcd = [wire.KV, wire.Watch, wire.Lease, wire.Cluster, wire.Maintenance, wire.Auth, Lock, Election].flatMap(
    ({ methods }) => methods,
  );
  const page = { ...nobody, isPage: true };
  assert.deepEqual(
    etcd.filter((method) => bar(pathOf(method), page) === undefined).map(({ name }) => name),
    ["Range", "RangeStream", "Watch", "LeaseTimeToLive", "LeaseLeases", "MemberList", "Status", "AuthStatus", "Authenticate"],
  );
  assert.deepEqual(
    etcd.filter((method) => bar(pathOf(method), nobody) !== undefined),
    [],
  );
});

test("etcd's calls that change members or move the coordinator answer on loopback only", () => {
  const changes = ["Add", "Remove", "Update", "Promote"].map((change) => `Cluster/Member${change}`);
  for (const call of [...changes, "Maintenance/MoveLeader"]) {
    assert.equal(bar(`/etcdserverpb.${call}`, nobody), undefined);
    for (const [, caller] of CALLERS) {
      assert.equal(bar(`/etcdserverpb.${call}`, { ...caller, isLoopback: false })?.status, GRPC_STATUS.PERMISSION_DENIED, call);
    }
  }
  for (const call of ["Cluster/MemberList", "Maintenance/Status", "Maintenance/Alarm", "Maintenance/Defragment", "Maintenance/HashKV"]) {
    assert.equal(bar(`/etcdserverpb.${call}`, { ...nobody, isLoopback: false }), undefined);
  }
});

test("admin_from opens those calls to other hosts, never to pages without a token, and the refusal names it", () => {
  const allowed = (adminFrom: AdminFrom): string => {
    const refusals = CALLERS.map(([, caller]) =>
      barAt("anybody", client, { adminFrom })("/etcdserverpb.Cluster/MemberAdd", { ...caller, isLoopback: false }),
    );
    assert.match(refusals[0]?.message ?? "admin_from", /admin_from/);
    return CALLERS.flatMap(([letter], i) => (refusals[i] === undefined ? letter : [])).join("");
  };
  assert.deepEqual([allowed("loopback"), allowed("certificate"), allowed("anywhere")], ["", "c", "ncst"]);
});

test("from another host, the secret suffices for a snapshot; etcd's flags open one without secrets to every client", () => {
  const allowed = (adminFrom: AdminFrom, holdsSecrets: boolean): string =>
    CALLERS.flatMap(([letter, near]) => {
      const caller = { ...near, isLoopback: false };
      const atGate = barAt("anybody", client, { adminFrom })("/etcdserverpb.Maintenance/Snapshot", caller);
      const refusal = atGate ?? (holdsSecrets ? refusalOfSecrets("hashes", caller, adminFrom) : undefined);
      assert.match(refusal?.message ?? "--secret-file", letter === "p" ? /synod console/ : /--secret-file/);
      return refusal === undefined ? letter : [];
    }).join("");
  const settings = ["loopback", "certificate", "anywhere"] as const;
  assert.deepEqual(
    settings.map((adminFrom) => `${allowed(adminFrom, false)} ${allowed(adminFrom, true)}`),
    ["st st", "ncst cst", "ncst ncst"],
  );
});

test("a call without a rule is closed, also to the holder of the secret", () => {
  for (const [, caller] of CALLERS) {
    assert.match(bar("/synod.Admin/New", caller)?.message ?? "", /^No rule allows/);
  }
});

test("a refusal tells callers without proof from those whose proof is not enough, and says what helps", () => {
  const refusals = CALLERS.map(([, caller]) => bar("/synod.Admin/Backup", caller));
  assert.deepEqual(
    refusals.map((refusal) => refusal?.status),
    [GRPC_STATUS.UNAUTHENTICATED, GRPC_STATUS.PERMISSION_DENIED, undefined, GRPC_STATUS.UNAUTHENTICATED, undefined],
  );
  assert.match(refusals[0]?.message ?? "", /--secret-file/);
  assert.match(refusals[3]?.message ?? "", /synod console/);
});

test("a port that wants TLS or a proof is closed to callers without it, whatever they ask for; a token stands in for neither", () => {
  const encrypted = { ...nobody, isEncrypted: true };
  const token = { isPage: true, token: "01234567" };
  const known = CALLERS.slice(1, 3).map(([, caller]) => caller);
  const callers: readonly Caller[] = [
    nobody,
    { ...nobody, ...token },
    encrypted,
    { ...encrypted, ...token, flaw: "has expired" },
    ...known,
  ];
  const lacks = (admission: Admission): readonly string[] =>
    callers.map((caller) => {
      const refusal = barAt(admission, client)("/synod.Admin/Status", caller);
      assert.equal(refusal?.status ?? GRPC_STATUS.UNAUTHENTICATED, GRPC_STATUS.UNAUTHENTICATED);
      return refusal?.message.replace(/:.*/, "") ?? "";
    });
  const byTls = "This server takes clients by TLS only";
  assert.deepEqual(lacks("anybody"), ["", "", "", "", "", ""]);
  assert.deepEqual(lacks("encrypted"), [byTls, byTls, "", "", "", ""]);
  assert.deepEqual(lacks("proved"), [byTls, byTls, "You showed no certificate", "Your certificate has expired", "", ""]);
});

test("a connection beyond max_connections may ask for the status and log in, but not read keys", () => {
  const statusOf = (call: string) => bar(`/etcdserverpb.${call}`, { ...nobody, isGuest: true })?.status;
  assert.deepEqual(["Maintenance/Status", "Auth/Authenticate", "KV/Range"].map(statusOf), [undefined, undefined, GRPC_STATUS.UNAVAILABLE]);
});
