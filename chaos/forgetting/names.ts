// The scenario of FORGET_AFTER and its control, for the lists of the suite.

export const FORGETTING = {
  name: 'forget-rebuild',
  what: 'items are forgotten and sent again through two failovers and killed archivers; then Redis is rebuilt',
  needs: ['sentinels'],
} as const;

/** Digests leave the index, and stay in the archive. */
export const INDEX_ONLY = 'forget-index-only';
