/** The call Traffic: this server's counts by caller or by prefix. Its client makes rates of two answers. */
import { DEPTH_MAX } from "../../../base/folders.ts";
import { utf8Encode } from "../../../base/utf8.ts";
import { GRPC_STATUS } from "../../../grpc/terms/status.ts";
import { Clients } from "../../gen/clients_pb.ts";
import type { Uses } from "../../operator/certificates.ts";
import type { Clocked } from "../../rpc/per-server.ts";
import { cold, type Rpc } from "../../rpc/rpc.ts";
import { refuseIf } from "../../rpc/terms/etcd-errors.ts";
import { Account, USER } from "../../rpc/traffic/account.ts";
import type { Counts } from "../../rpc/traffic/ledger.ts";
import { trafficOf } from "../../rpc/traffic/traffic.ts";

const KEEP_MS_MIN = 10_000;
const KEEP_MS_MAX = 600_000;

export function trafficCall(server: Clocked, listCertificates?: () => Uses): Rpc {
  const { callers, prefixes, startedMs } = trafficOf(server);
  return cold(
    Clients.method.traffic,
    { access: "inspector", needs: "data" },
    ({ depth, keepMs, withCertificates }, { responder: { tally } }) => {
      refuseIf(
        depth > DEPTH_MAX ? { status: GRPC_STATUS.INVALID_ARGUMENT, text: `depth is ${depth}; expected at most ${DEPTH_MAX}.` } : null,
      );
      const ledger = depth === 0 ? callers : prefixes.look(depth, Math.min(Math.max(keepMs, KEEP_MS_MIN), KEEP_MS_MAX));
      const asker = depth === 0 && tally instanceof Account ? tally.name : undefined;
      return {
        startedMs: BigInt(Math.floor(startedMs)),
        sinceUs: BigInt(Math.floor(ledger.sinceMicros)),
        nowUs: BigInt(Math.floor(server.clock.nowMicros())),
        rows: Array.from(ledger.rows, ([name, row]) => ({
          id: BigInt(row.id),
          name: depth === 0 ? utf8Encode(name.slice(1)) : Uint8Array.from(name, (byte) => byte.charCodeAt(0)),
          isUser: depth === 0 && name.startsWith(USER),
          counts: countsOf(row),
          waiting: Math.max(0, row.waiting - (name === asker ? 1 : 0)), // not this very call
          connection: row.connection,
        })),
        others: countsOf(ledger.others),
        ...(withCertificates && listCertificates?.()),
      };
    },
  );
}

function countsOf({ writes, reads, otherCalls, refused, bytesIn, bytesOut }: Counts) {
  return {
    writes: BigInt(writes),
    reads: BigInt(reads),
    otherCalls: BigInt(otherCalls),
    refused: BigInt(refused),
    bytesIn: BigInt(bytesIn),
    bytesOut: BigInt(bytesOut),
  };
}
