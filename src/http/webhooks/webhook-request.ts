// Turns an HTTP request into a webhook.
import { randomUUID } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import type { Source } from '../../sources/source-file.ts';
import type { Webhook } from '../../sources/webhook.ts';
import type { AppDeps } from '../app-deps.ts';
import { proxyAttemptOf } from '../save/save-request.ts';
import { bodyOf, eventInQuery } from './webhook-body.ts';

export function webhookOf(request: FastifyRequest, deps: AppDeps): Webhook {
  const { method, headers, url } = request;
  const start = url.indexOf('?');
  return {
    id: proxyAttemptOf(request, deps) ?? randomUUID(),
    method,
    headers,
    query: new URLSearchParams(start === -1 ? '' : url.slice(start)),
    urls: () => addressesOf(request),
    body: bodyOf(request).sent,
  };
}

/** Some senders check a new address with a GET; most accept any 200. Others send events with GET. */
export const hasNoEvent = ({ method, url }: FastifyRequest, source: Source): boolean =>
  method === 'HEAD' || (method === 'GET' && eventInQuery(url, source) === null);

function addressesOf({ url, headers }: FastifyRequest): string[] {
  const hosts = [headers['x-forwarded-host'], headers.host].map((host) =>
    String(host ?? '')
      .split(',')[0]
      ?.trim(),
  );
  return hosts.flatMap((host) => (host ? [`https://${host}${url}`, `http://${host}${url}`] : []));
}
