/** `member` and `move-leader`, with etcdctl's output. A change whose outcome is unknown must never be sent again. */
import { Cluster, Maintenance, type Member, MemberList, type ResponseHeader } from "../../client/wire/etcd.ts";
import { type Decoded, encode } from "../../client/wire/protobuf.ts";
import { Membership } from "../../connect/wire.ts";
import { badArgument } from "../../terminal/errors.ts";
import { isSet, oneOf, textFlag } from "../../terminal/flags.ts";
import { fieldLines, goMessage, headerLines } from "../../terminal/output/go.ts";
import type { Result } from "../../terminal/output/print.ts";
import { quote } from "../../terminal/output/text.ts";
import { askAt, endpointsOf, Round, rowsResult } from "../endpoint.ts";
import type { Command, Group, StoreJob } from "../frame/command.ts";

const formats = ["simple", "json"];
const ONE_MEMBER = { formats, args: { "<id>": "the member's id in hexadecimal, as endpoint status shows it" } };
const PEER_URLS_FLAG = { "--peer-urls <urls>": "the URLs at which other servers reach it, with commas" };

const list: Command = {
  name: "list",
  needs: "store",
  summary: "list the members",
  flags: { "--consistency <level>": "s: from one server, even without a quorum (default); l: linearizable" },
  formats: [...formats, "fields", "table", "protobuf"],
  async run(job) {
    const { caller, flags, show } = job;
    const linearizable = oneOf(textFlag(flags, "consistency") ?? "s", "--consistency", ["l", "s"]) === "l";
    const { header, members } = await caller.read(Cluster.memberList, { linearizable });
    await show({
      ...rowsResult(["ID", "STATUS", "NAME", "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER"], members.map(memberRow)),
      json: () => jsonOf(job, { header, members }),
      protobuf: () => encode(MemberList, { header, members }),
      fields: () => [...headerLines(header), ...members.flatMap(memberFields)],
    });
  },
};

const add: Command = {
  name: "add",
  needs: "store",
  summary: "add a member, and print the variables to start its server with",
  args: { "<name>": "the name of the new member" },
  flags: { ...PEER_URLS_FLAG, "--learner": "it does not vote until it is promoted" },
  formats,
  async run(job) {
    const [name = ""] = job.args;
    const peerUrls = peerUrlsOf(job);
    const response = await job.caller.writeOnce(Membership.add, { peerUrls, isLearner: isSet(job.flags, "learner") });
    const { id } = response.member;
    const cluster = response.members.flatMap((each) => each.peerUrls.map((url) => `${each.id === id ? name : each.name}=${url}`));
    const { simple, json } = changed(job, id, "added to", response);
    const variables = [
      `ETCD_NAME=${quote(name)}`,
      `ETCD_INITIAL_CLUSTER=${quote(cluster.join())}`,
      `ETCD_INITIAL_ADVERTISE_PEER_URLS=${quote(peerUrls.join())}`,
      'ETCD_INITIAL_CLUSTER_STATE="existing"',
    ];
    await job.show({ simple: () => [...simple(), "", ...variables], json });
  },
};

const remove: Command = {
  ...ONE_MEMBER,
  name: "remove",
  needs: "store",
  summary: "remove a member for good",
  async run(job) {
    const id = idOf(job);
    await job.show(changed(job, id, "removed from", await job.caller.writeOnce(Membership.remove, { id })));
  },
};

const promote: Command = {
  ...ONE_MEMBER,
  name: "promote",
  needs: "store",
  summary: "give a learner a vote",
  async run(job) {
    const id = idOf(job);
    await job.show(changed(job, id, "promoted in", await job.caller.writeOnce(Membership.promote, { id })));
  },
};

const update: Command = {
  ...ONE_MEMBER,
  name: "update",
  needs: "store",
  summary: "set a member's peer URLs; then start it at that address",
  flags: PEER_URLS_FLAG,
  async run(job) {
    const id = idOf(job);
    await job.show(changed(job, id, "updated in", await job.caller.writeOnce(Membership.update, { id, peerUrls: peerUrlsOf(job) })));
  },
};

/** For `synodctl` only: `synod` has a `member` of its own. */
export const member: Group = { name: "member", summary: "list, add and remove members", commands: [list, add, remove, promote, update] };

/** Only the leader takes this request, so it is looked for among the endpoints. */
export const moveLeader: Command = {
  ...ONE_MEMBER,
  name: "move-leader",
  needs: "store",
  summary: "make another member the leader",
  async run(job) {
    const id = idOf(job);
    const endpoints = await endpointsOf(job);
    const round = new Round(endpoints);
    for (const endpoint of endpoints) {
      const status = await round.orNote(`get the status of endpoint ${endpoint}`, askAt(job, endpoint, Maintenance.status, {}));
      if (status !== undefined && status.leader === status.header.memberId) {
        const response = await job.caller.at(endpoint, Membership.moveLeader, { id });
        const line = `Leadership transferred from ${status.leader.toString(16)} to ${id.toString(16)}`;
        return await job.show({ simple: () => [line], json: () => goMessage(response) });
      }
    }
    round.end();
    throw badArgument(`no leader endpoint given at [${endpoints.join(" ")}]`, "synod endpoint status --cluster");
  },
};

/** With --hex, etcdctl prints ids for tools such as jq, which round large numbers. Its release 3.5 writes `clientURLS` then, and empty fields. */
function jsonOf({ connection, flags }: StoreJob, response: object): object {
  const isHex = connection.isEtcdctl && isSet(flags, "hex");
  const convert = (_name: string, value: unknown): unknown => {
    if (typeof value === "object" && value !== null && "ID" in value) {
      return { ...value, name: "name" in value ? value.name : "", clientURLS: "clientURLs" in value ? value.clientURLs : [] };
    }
    return typeof value === "bigint" ? value.toString(16) : value;
  };
  return isHex ? JSON.parse(JSON.stringify(goMessage(response), convert)) : goMessage(response);
}

function idOf({ args: [text = ""] }: StoreJob): bigint {
  if (!/^[0-9a-f]{1,16}$/i.test(text)) {
    throw badArgument(`the member's id is '${text}'; expected up to 16 hexadecimal digits`, "synod endpoint status --cluster");
  }
  return BigInt(`0x${text}`);
}

function peerUrlsOf({ flags }: StoreJob): readonly string[] {
  const urls = textFlag(flags, "peerUrls");
  if (!urls) {
    throw badArgument("--peer-urls is missing", "--peer-urls=http://10.0.0.4:2380");
  }
  return urls.split(",");
}

function changed(
  job: StoreJob,
  id: bigint,
  verb: string,
  response: { readonly header: ResponseHeader },
): Required<Pick<Result, "simple" | "json">> {
  const [member, cluster] = [id, response.header.clusterId].map((each) => each.toString(16).padStart(16));
  return { simple: () => [`Member ${member} ${verb} cluster ${cluster}`], json: () => jsonOf(job, response) };
}

function memberRow({ id, name, peerUrls, clientUrls, isLearner }: Decoded<typeof Member>): readonly unknown[] {
  return [id.toString(16), name === "" ? "unstarted" : "started", name, peerUrls.join(), clientUrls.join(), isLearner];
}

function memberFields({ id, name, peerUrls, clientUrls, isLearner }: Decoded<typeof Member>): readonly string[] {
  return [
    ...fieldLines({ ID: id, Name: quote(name) }),
    ...peerUrls.flatMap((url) => fieldLines({ PeerURL: quote(url) })),
    ...clientUrls.flatMap((url) => fieldLines({ ClientURL: quote(url) })),
    ...fieldLines({ IsLearner: isLearner }),
    "",
  ];
}
