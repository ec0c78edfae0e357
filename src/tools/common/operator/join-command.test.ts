/** The command for a further server fits the cluster that it joins. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import { StatusResponseSchema } from "../../../api/gen/admin_pb.js";
import { joinCommand } from "./join-command.js";

test("a cluster on one machine gets the next ports there, and its quorum policy", () => {
  const at = (index: number) => ({ paxosAddress: `127.0.0.1:${9000 + index}`, clientAddress: `127.0.0.1:${8000 + index}` });
  const members = [0, 1].map((index) => ({ ...at(index), kind: "voter", live: index === 0 }));
  equal(
    joinCommand(create(StatusResponseSchema, { ...at(0), members, quorum: "majority" }), undefined, false),
    "synod server --join 127.0.0.1:9000 --my-paxos 127.0.0.1:9002 --my-addr 127.0.0.1:8002 --quorum majority",
  );
});
