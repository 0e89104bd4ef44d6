// The body of a webhook.
import type { FastifyRequest } from 'fastify';

/** The received bytes, and the decompressed ones. */
export type Received = { readonly sent: Buffer; readonly unpacked: Buffer };

const EMPTY = Buffer.alloc(0);
const NOTHING: Received = { sent: EMPTY, unpacked: EMPTY };

export const receivedIn = (request: FastifyRequest): Received => (request.body as Received | undefined) ?? NOTHING;
