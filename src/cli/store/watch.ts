/** `synod watch`: prints changes as etcdctl does, until Ctrl-C ends the process. Each is printed once, whichever servers fail. */

import { fromBinary } from "@bufbuild/protobuf";
import { Core } from "../../../packages/client/src/core.js";
import { Event as EventTable } from "../../../packages/client/src/wire/etcd.js";
import { encode } from "../../../packages/client/src/wire/protobuf.js";
import { type Event, Event_EventType, EventSchema } from "../../gen/etcd/data_pb.js";
import { clientOptions } from "../client-options.js";
import { type Flags, isSet } from "../flags.js";
import { Caller } from "./caller.js";
import { keysOf, numberOf } from "./requests.js";
import { type Line, type PairView, pairLines, print, viewOf } from "./views.js";

/** Ends by an error only: a watch has no end of its own. */
export async function runWatch(key: string, rangeEnd: string | undefined, flags: Flags): Promise<void> {
  const request = {
    ...keysOf(key, rangeEnd, flags),
    startRevision: Number(numberOf(flags, "rev", "--rev")),
    prevKv: isSet(flags, "prevKv"),
  };
  await using caller = new Caller(clientOptions(flags, process.env));
  const view = viewOf(flags);
  for await (const { events } of new Core(caller.calls).watches.follow(request)) {
    await print(events.flatMap((event) => eventLines(fromBinary(EventSchema, encode(EventTable, event)), view)));
  }
}

function eventLines({ type, kv, prevKv }: Event, view: PairView): readonly Line[] {
  const pairs = [prevKv, kv].filter((pair) => pair !== undefined);
  return [Event_EventType[type], ...pairs.flatMap((pair) => pairLines(pair, view))];
}
