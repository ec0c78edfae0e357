/** `npm run sim -- --demo`: the same schedule under the unsafe rule, which is a planted bug, and under the real one. */
import { EXIT } from "../../src/terminal/errors.ts";
import type { DemoName, QuorumRule } from "./options.ts";
import { drain, loadSimulator } from "./simulator.ts";

/** The planted bug that is the unsafe rule. */
const LIVE_RULE = "live-quorum";

/** Shows the demonstration under `rule`, or under both rules. Resolves to 0, because the unsafe rule is meant to fail. */
export async function tellDemo(name: DemoName, rule: QuorumRule | null, say: (line: string) => void): Promise<number> {
  const rules: readonly QuorumRule[] = rule === null ? ["live", "majority"] : [rule];
  for (const [i, each] of rules.entries()) {
    if (i > 0) {
      say("");
      say("");
    }
    const { DEMO_LIST, runDemo } = await loadSimulator(each === "live" ? LIVE_RULE : null);
    const demo = DEMO_LIST.find((one) => one.name === name);
    if (demo === undefined) {
      throw new Error(`no demonstration is called ${name}`);
    }
    await runDemo(demo, { rule: each, drain, say });
  }
  return EXIT.ok;
}
