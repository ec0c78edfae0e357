/** The one rule by which `min_voters` limits a shrinking quorum. Servers count by it, and so do the tools that explain their status. */

export type QuorumSettings = { readonly quorum: string; readonly minVoters: number };

/**
 * Whether these settings let `count` voters go on as fewer: by the tie-break, or by taking a vote.
 * With `minVoters` above 1, one voter of several is therefore never a quorum.
 */
export function canShrink({ quorum, minVoters }: QuorumSettings, count: number): boolean {
  return quorum !== "majority" && count > minVoters;
}
