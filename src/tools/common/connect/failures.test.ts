/** The remedy for a refused certificate depends on whose it is. */
import { doesNotMatch, match } from "node:assert/strict";
import { test } from "node:test";
import { StoreError } from "../../../client/error.js";
import { certificateFlaw } from "../../../grpc/tls/reasons.js";
import { explainRequest } from "./failures.js";

const hintOf = (message: string): string => explainRequest(new StoreError(message, { code: "unauthenticated" })).hint ?? "";

for (const code of ["DEPTH_ZERO_SELF_SIGNED_CERT", "CERT_HAS_EXPIRED", "CERT_NOT_YET_VALID"]) {
  test(code, () => {
    match(hintOf(`a:1: Your certificate ${certificateFlaw(code)}`), /^--cert FILE/);
    doesNotMatch(hintOf(`no connection to a:1 (its certificate ${certificateFlaw(code)})`), /--cert FILE/);
  });
}
