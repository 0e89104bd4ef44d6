// Apart from the other options, because the settings of every process depend on it, and push workers need no Redis client.

/**
 * For a client that queries one node or Sentinel each second: a later reply is useless.
 * A node that loads its data rejects the queries.
 */
export const QUERY_OPTIONS = { commandTimeout: 400, connectTimeout: 500, enableReadyCheck: false };
