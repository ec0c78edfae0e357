/** The entry of `synod-client`. It must export nothing that is not meant to stay. */
export type * from "./api.js";
export * from "./codecs.js";
export * from "./connect.js";
export * from "./deletion-mark.js";
export * from "./error.js";
