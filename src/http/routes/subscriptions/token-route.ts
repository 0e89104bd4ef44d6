// PUT /v1/receivers/token: the push workers share their encrypted OAuth 2 tokens, and have no access to Redis.
import type { FastifyInstance } from 'fastify';
import { z } from 'zod';
import { PUSH_CALLER } from '../../../features/auth/keyring.ts';
import { localTokenSlots, MAX_SLOT_SECONDS } from '../../../features/delivery/token-slots.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import type * as schemas from '../contract/subscription-schemas.ts';
import { sendFresh } from '../common/responses.ts';
import { noSubscription } from '../../admission/access/subscription-access.ts';
import { readBody } from '../../server/request/json-body.ts';

/** Enough for the longest response of a token URL, in base64. */
const value = z.string().max(90_000);

export const tokenBody = z.strictObject({
  id: z
    .string()
    .regex(/^[\da-f]{32}$/)
    .meta({ description: 'The same for equal credentials.' }),
  known: value.meta({ description: 'The value that may be replaced.' }),
  next: value.meta({ description: 'The new value; empty for none.' }),
  forSeconds: z.int().min(1).max(MAX_SLOT_SECONDS).meta({ description: 'How long the new value is kept.' }),
});

const config = { scope: 'items:deliver' as const };

export function tokenRoute(app: FastifyInstance, { swapToken = localTokenSlots() }: SubscriptionDeps): void {
  app.put('/v1/receivers/token', { config }, async (request, reply) => {
    const swap = await readBody(tokenBody, request.body);
    if (request.caller !== null && request.caller !== PUSH_CALLER) throw noSubscription();
    return sendFresh<typeof schemas.sharedToken>(reply, { value: await swapToken(swap) });
  });
}
