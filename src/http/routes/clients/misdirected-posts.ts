// Counts posts that miss their route, so that a program with a wrong URL or method is named like any other rejected one.
import type { FastifyInstance } from 'fastify';
import { keyIdIn } from '../../../features/auth/key-file.ts';
import { ProblemError } from '../../server/response/problems.ts';
import type { ClientRecords } from '../../admission/rejections/client-records.ts';

/** Such as `/v1/item` or `/api/items/`. It allows no free text, because the path gets into notices. */
const LIKE_SAVE_PATH = /^(?:\/{1,2}(?:api|v\d)){0,3}\/{1,2}items?(\/batch)?\/?(?=\?|$)/i;
const METHODS: ReadonlySet<string> = new Set(['POST', 'PUT', 'PATCH']);

export function recordMisdirectedPosts(app: FastifyInstance, clients: ClientRecords): void {
  app.addHook('onError', async (request, _reply, error) => {
    if (!(error instanceof ProblemError) || !(request.is404 || error.code === 'method-not-allowed')) return;
    const { method, url, headers } = request;
    const [path, batch = ''] = LIKE_SAVE_PATH.exec(url) ?? [];
    // Scanners try such paths, too, but have no API key.
    const hasKey = keyIdIn([headers.authorization, headers['x-api-key']].join(' ')) !== null;
    if (path === undefined || !hasKey || !METHODS.has(method)) return;
    clients.rejected(
      request,
      new ProblemError(error.code, `it was sent as ${method} ${path}; use POST /v1/items${batch.toLowerCase()}`),
    );
  });
}
