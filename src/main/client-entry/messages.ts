/** The messages that `SynodClient` returns, with the fields of the first release. proto/admin.proto explains each. */

/** @deprecated The result of `SynodClient.status`. */
export type StatusResponse = {
  readonly $typeName: "synod.StatusResponse";
  version: string;
  clientAddress: string;
  paxosAddress: string;
  replicaId: bigint;
  clusterId: string;
  role: string;
  ballot: string;
  coordinator: string;
  decidedSlot: bigint;
  appliedSlot: bigint;
  lag: bigint;
  live: string[];
  voters: Voter[];
  revision: bigint;
  compactedRevision: bigint;
  keys: bigint;
  dataBytes: bigint;
  quotaBytes: bigint;
  diskBytes: bigint;
  memoryBytes: bigint;
  uptimeMs: bigint;
  dataDir: string;
  blocked: string;
  warnings: string[];
  snapshotSlot: bigint;
  stateHash: string;
  members: Member[];
  boot: bigint;
  failRate: number;
  configuration?: Configuration | undefined;
  removeAfterMs: bigint;
};

/** @deprecated Part of `StatusResponse`. */
export type Configuration = {
  readonly $typeName: "synod.Configuration";
  epoch: bigint;
  slot: bigint;
  tieBreak: bigint;
  settled?: boolean | undefined;
  unsettled: bigint[];
};

/** @deprecated Part of `StatusResponse`. */
export type Voter = { readonly $typeName: "synod.Voter"; replicaId: bigint; paxosAddress: string; live: boolean };

/** @deprecated Part of `StatusResponse`. */
export type Member = {
  readonly $typeName: "synod.Member";
  replicaId: bigint;
  paxosAddress: string;
  clientAddress: string;
  kind: string;
  electable: boolean;
  live: boolean;
  lag?: bigint | undefined;
};

/** @deprecated An item of `SynodClient.backup`. */
export type BackupPart = {
  readonly $typeName: "synod.BackupPart";
  part:
    | { case: "head"; value: BackupHead }
    | { case: "chunk"; value: Uint8Array }
    | { case: "end"; value: BackupEnd }
    | { case: undefined; value?: undefined };
};

/** @deprecated The first `BackupPart`. */
export type BackupHead = {
  readonly $typeName: "synod.BackupHead";
  clusterId: string;
  lineage: bigint;
  slot: bigint;
  revision: bigint;
  chain: string;
  stateHash: string;
  configuration: Uint8Array;
};

/** @deprecated The last `BackupPart`. */
export type BackupEnd = { readonly $typeName: "synod.BackupEnd"; chunks: bigint; bytes: bigint; hash: string };
