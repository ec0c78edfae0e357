/**
 * The libraries that only some buckets need. Load this file with `import()`. scripts/build.js makes it a bundle of its own, so it must
 * import none of our code: that would be a second copy.
 */
export { fromHttp } from "@aws-sdk/credential-provider-http";
export { fromIni } from "@aws-sdk/credential-provider-ini";
export { defaultProvider } from "@aws-sdk/credential-provider-node";
export { HttpsProxyAgent } from "https-proxy-agent";

// On Node 20, AWS's library warns that its later versions need Node 22. Users cannot change the version that is bundled.
process.env["AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED"] ??= "true";
