/** How full a quota is, for servers, commands and the console alike. */

/** From this share of its quota on, a store or a prefix is nearly full. The store's alarm depends on it, so it is part of what the log means. */
export const QUOTA_SHARE_HIGH = 0.8;

/** A quota counts this for each key, beyond its name and value. It is part of what the log means too. */
export const KEY_OVERHEAD_BYTES = 96;

/** A limit of 0 counts as full only while anything is in use. */
export function shareUsed({ usedBytes, limitBytes }: { readonly usedBytes: number; readonly limitBytes: number }): number {
  return usedBytes / Math.max(limitBytes, 1);
}
