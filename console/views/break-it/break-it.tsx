/** Dares people to make the cluster lose a write: faults for servers on this machine, and a client that checks every answer meanwhile. */
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { messageOf } from "../../../src/base/errors.ts";
import { CallError, CODE } from "../../members/call-error.ts";
import { useCluster, useMembers } from "../../members/context.ts";
import { usePoll } from "../../members/poll.ts";
import { Old } from "../../parts/old.tsx";
import { Costs } from "./costs.tsx";
import { added, endMsOf, NO_LATENCIES } from "./latencies.ts";
import { LatencyStrip } from "./latency-strip.tsx";
import { Messenger } from "./messenger.ts";
import type { Fault } from "./presets.ts";
import { Proof } from "./proof.tsx";
import { Servers } from "./servers.tsx";
import "./break-it.css";

const EVERY_MS = 250;

export function BreakItView(): JSX.Element {
  const { hasConsoleToken } = useMembers().identity;
  return (
    <div class="wrap break-it">
      <h1>Try to make it lose a write</h1>
      <p class="soft">
        A test client writes one key after another, and reads each back. Break what you like. These buttons exist because{" "}
        <code>synod up</code> started this cluster.
      </p>
      {hasConsoleToken ? <Trials /> : <Closed />}
    </div>
  );
}

function Trials(): JSX.Element | null {
  const members = useMembers();
  const [messenger] = useState(() => new Messenger(members));
  messenger.rows = useCluster()?.rows ?? [];
  const latencies = useRef(NO_LATENCIES);
  const [problem, setProblem] = useState("");
  const { value: now, error } = usePoll(EVERY_MS, async () => {
    const told = await messenger.progress(BigInt(Math.max(0, latencies.current.end - 1)));
    latencies.current = added(latencies.current, told);
    return told;
  });
  const onFault = (fault: Fault): void => {
    setProblem("");
    messenger.cause(fault).catch((failure: unknown) => setProblem(problemText(failure)));
  };
  if (error instanceof CallError && error.code === CODE.unauthenticated) {
    return <Closed />;
  }
  if (now === undefined) {
    return error === undefined ? null : <p class="note hot">Nothing can be broken from here: {messageOf(error)}</p>;
  }
  const isOld = error !== undefined;
  return (
    <>
      <Old error={error} />
      <Proof writes={now.writes} atMs={endMsOf(latencies.current)} />
      <LatencyStrip latencies={latencies.current} costs={now.costs} />
      <p role="alert" class={problem === "" ? "" : "note hot"}>
        {problem}
      </p>
      <div class="columns">
        <Servers {...{ now, isOld, onFault }} />
        <Costs now={now} messenger={messenger} />
      </div>
    </>
  );
}

function problemText(failure: unknown): string {
  const isUnknown = failure instanceof CallError && !failure.isAnswered;
  return `${isUnknown ? "Your last click may not have arrived" : "Your last click failed"}: ${messageOf(failure)}`;
}

/** Shown to visitors without a token. */
function Closed(): JSX.Element {
  return (
    <p class="note hot">
      This page may only look. Open the address that <code>synod console</code> prints: it holds the proof that you may break things.
    </p>
  );
}
