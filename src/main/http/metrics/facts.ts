/** The inputs of the metrics: the server's status and counts, and those of its two ports. Types only. */

import type { StatusResponse } from "../../../api/gen/admin_pb.ts";
import type { Use } from "../../../api/operator/certificates.ts";
import type { ServerCounts, ServerStatus } from "../../../core/server/status.ts";
import type { CallCounts } from "../../../grpc/terms/call-counts.ts";

export type PeerTraffic = {
  readonly sentBytes: number;
  readonly receivedBytes: number;
  /** Messages that did not leave, because too many waited. */
  readonly dropped: number;
  /** Messages that did not leave, because there was no connection. */
  readonly unsent: number;
};

export type Facts = {
  readonly status: ServerStatus;
  /** What `synod status` would get from this server. */
  readonly probed: StatusResponse;
  readonly counts: ServerCounts;
  readonly calls: CallCounts;
  /** Lines that the audit log could not write. */
  readonly auditLost: number;
  /** The certificates in use: the setting of each file, and its last date. */
  readonly certificates: ReadonlyArray<{ readonly setting: string; readonly validTo: string }>;
  readonly callerCertificates: readonly Use[];
  /** Bytes of unary requests, and of all answers. */
  readonly clients: { readonly bytesIn: number; readonly bytesOut: number };
  /** By Paxos address. */
  readonly peers: ReadonlyMap<string, PeerTraffic>;
};
