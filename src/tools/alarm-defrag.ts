/** `alarm` and `defrag`, with etcdctl's output. Synod needs neither `disarm` nor `defrag`, but scripts call them, and etcd needs both. */
import type { ResponseHeader } from "../client/wire/etcd.ts";
import type { Decoded } from "../client/wire/protobuf.ts";
import { ALARM_TYPES, type Alarm, DEACTIVATE, Upkeep } from "../connect/wire.ts";
import { EXIT, refusal } from "../terminal/errors.ts";
import { textFlag } from "../terminal/flags.ts";
import { fieldLines, goMessage, headerLines } from "../terminal/output/go.ts";
import { print, type Result } from "../terminal/output/print.ts";
import { askAt, CLUSTER_FLAG, endpointsOf, Round } from "./endpoint.ts";
import type { Command, Group, StoreJob } from "./frame/command.ts";

const formats = ["simple", "json", "fields"];

const list: Command = {
  name: "list",
  needs: "store",
  summary: "list the active alarms",
  formats,
  run: async ({ caller, show }) => await show(alarmsResult(await caller.read(Upkeep.alarm, {}))),
};

const disarm: Command = {
  name: "disarm",
  needs: "store",
  summary: "end all alarms (those that Synod raises end by themselves)",
  formats,
  async run({ caller, show }) {
    const { alarms } = await caller.read(Upkeep.alarm, {});
    const answers = await Promise.all(alarms.map((one) => caller.writeIdempotent(Upkeep.alarm, { ...one, action: DEACTIVATE })));
    await show(alarmsResult({ alarms: answers.flatMap((answer) => answer.alarms) }));
  },
};

/** The alarms of the cluster. */
export const alarm: Group = { name: "alarm", summary: "list or end alarms, such as a full store", commands: [list, disarm] };

/** It asks one server at a time, because etcd does not serve meanwhile. */
export const defrag: Command = {
  name: "defrag",
  needs: "store",
  summary: "give unused disk space back (Synod does that by itself)",
  flags: { ...CLUSTER_FLAG, "--data-dir <dir>": "ask no server, and only check that this is a data directory of Synod" },
  async run(job) {
    const directory = textFlag(job.flags, "dataDir");
    if (directory !== undefined) {
      return checkDirectory(directory);
    }
    return await defragment(job);
  },
};

/** Gives the exit status. */
export async function defragment(job: StoreJob): Promise<number> {
  const round = new Round(await endpointsOf(job));
  for (const endpoint of round.endpoints) {
    const member = `etcd member[${endpoint}]`;
    if ((await round.orNote(`defragment ${member}`, askAt(job, endpoint, Upkeep.defragment, {}))) !== undefined) {
      await print([`Finished defragmenting ${member}`]);
    }
  }
  return round.end();
}

/** Synod's directory has no unused space. One of etcd may have, so it must not get a success. */
function checkDirectory(directory: string): number {
  const { existsSync } = process.getBuiltinModule("node:fs");
  if (["", "/member"].some((place) => existsSync(`${directory}${place}/synod-format`))) {
    return EXIT.ok;
  }
  const hint = "another --data-dir, or a user who may read it\nfor a directory of etcd, etcd's own etcdutl";
  throw refusal(`found no data of Synod in ${directory}`, hint);
}

function alarmsResult(response: { readonly header?: ResponseHeader; readonly alarms: ReadonlyArray<Decoded<typeof Alarm>> }): Result {
  return {
    simple: () => response.alarms.map(({ memberID, alarm }) => `memberID:${memberID} alarm:${ALARM_TYPES[alarm]} `),
    json: () => goMessage(response),
    fields: () => [
      ...(response.header === undefined ? [] : headerLines(response.header)),
      ...response.alarms.flatMap(({ memberID, alarm }) => [...fieldLines({ MemberID: memberID, AlarmType: ALARM_TYPES[alarm] }), ""]),
    ],
  };
}
