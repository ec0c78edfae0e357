/** The verdict of `synod status`, as this server sees it. The shipped alerts read these, and judge nothing again. */

import type { StatusResponse } from "../../../api/gen/admin_pb.ts";
import { ownVerdict } from "../../../api/operator/own-verdict.ts";
import { type Family, gauge } from "./family.ts";

const URGENCIES = { none: 0, later: 1, now: 2 } as const;

export function verdictMetrics(status: StatusResponse): readonly Family[] {
  const { urgency, isBlocked, alike } = ownVerdict(status);
  return [
    gauge(
      "synod_urgency",
      "The verdict of `synod status`, as far as this server sees: 2 is urgent, 1 is not urgent, and 0 needs no action.",
      URGENCIES[urgency],
    ),
    gauge("synod_blocked", "1 while nothing can be written at this server, also under a fence; `synod status` says why.", isBlocked),
    gauge(
      "synod_member_info",
      "Always 1, once this server is a member. The labels must be the same at all members.",
      alike === undefined ? [] : [{ labels: { cluster_id: alike.clusterId, client_checks: alike.clientChecks }, value: 1 }],
    ),
  ];
}
