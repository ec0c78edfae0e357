/** A button that sends one write through the cluster, so that an idle cluster has something to show. It must never change a key. */
import type { JSX } from "preact";
import { Compare_CompareResult, Compare_CompareTarget, KV } from "../../../../src/api/gen/etcd/rpc_pb.ts";
import { messageOf } from "../../../../src/base/errors.ts";
import { utf8Encode } from "../../../../src/base/utf8.ts";
import { useCluster, useMembers } from "../../../members/context.ts";
import { useRights } from "../../../members/rights.ts";
import { nameOf } from "../../../parts/key-name.ts";
import { useFailure } from "../../../parts/use-failure.ts";

const key = utf8Encode("synod-console-test");
/** A put under a condition that never holds. The servers agree on it as on any write. */
const HARMLESS = {
  compare: [
    {
      key,
      target: Compare_CompareTarget.VERSION,
      result: Compare_CompareResult.LESS,
      targetUnion: { case: "version" as const, value: 0n },
    },
  ],
  success: [{ request: { case: "requestPut" as const, value: { key } } }],
};

/** The button stays once a write is drawn, so that it keeps the focus. */
export function TestWrite({ isIdle }: { readonly isIdle: boolean }): JSX.Element | null {
  const members = useMembers();
  const [problem, setProblem] = useFailure();
  const cluster = useCluster();
  const isRefused = cluster?.health.state === "blocked" || cluster?.rows.some(({ status }) => status?.fenced || status?.full);
  if (!useRights().mayWrite(nameOf(key))) {
    // A visitor's cluster has no users, so a command needs no rights.
    return isIdle && !isRefused && members.identity.user === "" ? (
      <p class="soft">
        Try <code>synod put city Paris</code>.
      </p>
    ) : null;
  }
  const write = (): void => {
    setProblem("");
    members.write(KV.method.txn, HARMLESS).catch((error: unknown) => setProblem(messageOf(error)));
  };
  return (
    <p>
      <button type="button" disabled={isRefused} onClick={write}>
        Make a test write
      </button>{" "}
      <span role="status" class={problem === "" ? "small soft" : "fire"}>
        {problem === "" ? "It changes no key." : problem}
      </span>
    </p>
  );
}
