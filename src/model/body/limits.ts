// The limit of a body, which also holds for a webhook that is verified after its request.

/**
 * The largest body, except streams, and the largest line. It fits 1,000 items of 8 KB, or 1 MiB of content with each
 * byte escaped as six (`\u0000`).
 */
export const MAX_BODY_BYTES = 8_388_608;
