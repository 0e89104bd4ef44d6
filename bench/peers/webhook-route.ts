// The webhook route of all peers: it checks the signature, and gives the bytes to the peer's store.
import { timingSafeEqual } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { signatureOf, SOURCE } from '../webhook-sender.ts';

/** `save` returns the id of the new item. */
export async function addWebhookRoute(
  app: FastifyInstance,
  save: (key: string, body: Buffer, request: FastifyRequest) => Promise<string>,
): Promise<void> {
  await app.register(async (scope) => {
    scope.addContentTypeParser('application/json', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
    scope.post<{ Body: Buffer }>(`/v1/sources/${SOURCE}`, async (request, reply) => {
      const { headers, body } = request;
      const sent = Buffer.from(String(headers['x-hub-signature-256']));
      const expected = Buffer.from(signatureOf(body));
      if (sent.length !== expected.length || !timingSafeEqual(sent, expected)) return reply.code(401).send();
      const id = await save(String(headers['x-github-delivery']), body, request);
      return reply.code(201).send({ id, isDuplicate: false });
    });
  });
}
