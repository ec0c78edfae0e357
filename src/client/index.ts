/** The entry of `synod-client`. It must export nothing that is not meant to stay. */
export type * from "./api.ts";
export * from "./codecs.ts";
export * from "./connect.ts";
export * from "./deletion-mark.ts";
export * from "./error.ts";
