/** The command for a further server fits the cluster that it joins. */
import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { type StatusResponse, StatusResponseSchema } from "../gen/admin_pb.ts";
import { differingSettings } from "./differences.ts";
import { joinCommand, withAllRestrictions } from "./join-command.ts";

test("a cluster on one machine gets the next ports there, a directory that no server has had, and its quorum policy", () => {
  const at = (index: number) => ({ paxosAddress: `127.0.0.1:${9000 + index}`, clientAddress: `127.0.0.1:${8000 + index}` });
  const members = [0, 1].map((index) => ({ ...at(index), kind: "voter", live: index === 0 }));
  equal(
    joinCommand(
      create(StatusResponseSchema, { ...at(0), members, quorum: "majority", clusterId: "c1", configuration: { epoch: 7n } }),
      undefined,
      false,
    ),
    "synod server --join 127.0.0.1:9000 --my-paxos 127.0.0.1:9002 --my-addr 127.0.0.1:8002 --data-dir synod-data/joined_c1_7 --quorum majority",
  );
});

test("joinCommand keeps clients on loopback, quotes a list, and leaves lists that differ to the operator", () => {
  const [view, wider] = ["Ann Lee", "Ann Lee,bob"].map((client_names) =>
    create(StatusResponseSchema, {
      clusterId: "c1",
      paxosAddress: "10.0.0.1:9000",
      clientAddress: "127.0.0.1:8000",
      access: { client_names },
      clusterSettings: ["client_names"],
    }),
  ) as [StatusResponse, StatusResponse];
  match(joinCommand(view, "10.0.0.4:9000", false), / --my-addr 127\.0\.0\.1:8000 --client-names 'Ann Lee'$/);
  match(joinCommand(withAllRestrictions(wider, [view]), undefined, false), / --client-names CLIENT_NAMES$/);
  const rows = [view, wider].map((status, at) => ({ endpoint: `s${at}`, paxosAddress: "", replicaId: at + 1, status, error: undefined }));
  match(differingSettings(rows).join(), /client_names is Ann Lee at s0; Ann Lee,bob at s1/);
});
