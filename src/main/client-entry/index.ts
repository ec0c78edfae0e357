/** The entry of `synod/client`: that of `synod-client`, and the deprecated exports of the first release (docs/reference/client-api.md). */
export * from "../../client/index.js";
export * from "./addresses.js";
export type * from "./messages.js";
export * from "./synod-client.js";
