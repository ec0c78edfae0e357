/** Dares people to make the cluster lose a write: faults for servers on this machine, and a client that checks every answer meanwhile. */
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { Trial } from "../../../src/api/gen/trial_pb.js";
import { CallError, CODE } from "../../members/call-error.js";
import { useMembers } from "../../members/context.js";
import { usePoll } from "../../members/poll.js";
import { useCalm } from "../../parts/use-calm.js";
import { Costs } from "./costs.js";
import { added, endMsOf, NO_LATENCIES } from "./latencies.js";
import { LatencyStrip } from "./latency-strip.js";
import { type Fault, messengerFor } from "./presets.js";
import { Proof } from "./proof.js";
import { Servers } from "./servers.js";
import "./break-it.css";
import { messageOf } from "../../../src/base/errors.js";

const EVERY_MS = 250;
/** The next server is tried after this at the earliest. */
const ANSWER_MS_MIN = 500;

export function BreakItView(): JSX.Element {
  const { hasConsoleToken } = useMembers().identity;
  return (
    <div class="wrap break-it">
      <h1>Try to make it lose a write</h1>
      <p class="soft">
        A client writes one key after another, and reads each back. Break what you like. These buttons exist because <code>synod up</code>{" "}
        started this cluster.
      </p>
      {hasConsoleToken ? <Trials /> : <Closed />}
    </div>
  );
}

function Trials(): JSX.Element | null {
  const members = useMembers();
  const latencies = useRef(NO_LATENCIES);
  const toldAt = useRef(0);
  const [problem, setProblem] = useState("");
  const { value: now, error } = usePoll(EVERY_MS, async () => {
    const after = BigInt(Math.max(0, latencies.current.end - 1));
    const told = await members.read(Trial.method.progress, { after }, { timeoutMs: ANSWER_MS_MIN });
    latencies.current = added(latencies.current, told);
    toldAt.current = performance.now();
    return told;
  });
  const endMs = endMsOf(latencies.current);
  const writes = useCalm(now?.writes, endMs);
  const onFault = (fault: Fault): void => {
    const endpoint = messengerFor(fault, now?.servers ?? []) ?? members.via;
    // By the clock of `synod up`, which may not be that of the browser.
    const request = {
      kind: fault.kind,
      servers: [...fault.servers],
      askedMs: BigInt(Math.round(endMs + performance.now() - toldAt.current)),
    };
    members.askAt(endpoint, Trial.method.fault, request).then(
      () => setProblem(""),
      (failure: unknown) => setProblem(messageOf(failure)),
    );
  };
  if (error instanceof CallError && error.code === CODE.unauthenticated) {
    return <Closed />;
  }
  if (now === undefined) {
    return error === undefined ? null : <p class="note hot">{messageOf(error)}</p>;
  }
  return (
    <>
      <Proof writes={writes} />
      <LatencyStrip latencies={latencies.current} costs={now.costs} />
      <p role="alert" class={problem === "" ? "" : "note hot"}>
        {problem}
      </p>
      <div class="columns">
        <Servers now={now} onFault={onFault} />
        <Costs costs={now.costs} />
      </div>
    </>
  );
}

/** Shown to visitors without a token. */
function Closed(): JSX.Element {
  return (
    <p class="note hot">
      This page may only look. Open the address that <code>synod console</code> prints: it holds the proof that you may break things.
    </p>
  );
}
