/**
 * What a client that knows nothing of Synod concludes from the answer to a write, and whether the store bears that out. It must never
 * need the trailer `synod-outcome` to take a write for refused.
 */

/** An answer as the client's library hands it over. `outcome` is the trailer `synod-outcome`, where one came. */
export type Answer = { readonly text: string; readonly outcome?: string | undefined } & (
  | { readonly kind: "grpc"; readonly code: string }
  | { readonly kind: "http"; readonly status: number }
  | { readonly kind: "none" }
);

export type Conclusion = "acknowledged" | "refused" | "unknown";

/** After these a client must reckon with both outcomes. It takes every other error for a refusal. */
const OPEN_CODES = ["CANCELLED", "UNKNOWN", "DEADLINE_EXCEEDED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS"];
const OPEN_STATUSES = [408, 499, 500, 503, 504];
/** etcd says this before it proposes a write, although its code is UNAVAILABLE. */
const NO_LEADER = "etcdserver: no leader";

export function conclusionOf(answer: Answer): Conclusion {
  if (answer.kind === "none") {
    return "unknown";
  }
  if (answer.kind === "grpc" ? answer.code === "OK" : answer.status === 200) {
    return "acknowledged";
  }
  const isOpen = answer.kind === "grpc" ? OPEN_CODES.includes(answer.code) : OPEN_STATUSES.includes(answer.status);
  return isOpen && !answer.text.includes(NO_LEADER) && answer.outcome !== "not-applied" ? "unknown" : "refused";
}

/** The answers that were lies. Each write had a key of its own that nobody deletes, so `stored` has all that were ever applied. */
export function liesAmong(answers: ReadonlyMap<string, Answer>, stored: ReadonlySet<string>): readonly string[] {
  return [...answers]
    .filter(([key, answer]) => conclusionOf(answer) === (stored.has(key) ? "refused" : "acknowledged"))
    .map(([key, answer]) => `${key} is ${stored.has(key) ? "stored" : "missing"}, but its answer was ${JSON.stringify(answer)}`);
}
