// Turns an HTTP request into a webhook.
import { randomUUID } from 'node:crypto';
import type { FastifyRequest } from 'fastify';
import { Body, FORM_TYPE } from '../../items/body/body.ts';
import type { Source } from '../../sources/source.ts';
import { filteredQuery, type Webhook } from '../../sources/webhook.ts';
import type { AppDeps } from '../app-deps.ts';
import { proxyAttemptOf } from '../save/save-request.ts';
import { receivedIn } from './webhook-body.ts';

export function webhookOf(request: FastifyRequest, deps: AppDeps): Webhook {
  const { sent, unpacked } = receivedIn(request);
  return {
    id: proxyAttemptOf(request, deps) ?? randomUUID(),
    method: request.method,
    headers: headersAsSent(request),
    query: queryOf(request),
    urls: () => addressesOf(request),
    bytes: sent,
    unpacked,
    body: Body.ofRequest(unpacked, request.headers['content-type'] ?? ''),
  };
}

/** Without a body, the query is the event. It is read like a form. */
export function withEventInQuery(webhook: Webhook, source: Source): Webhook {
  const event = webhook.unpacked.length === 0 ? eventIn(webhook.query, source) : '';
  return event === '' ? webhook : { ...webhook, body: Body.ofText(Buffer.from(event), FORM_TYPE) };
}

/** Some senders check a new address with a GET; most accept any 200. Others send events with GET. */
export const hasNoEvent = (request: FastifyRequest, source: Source): boolean =>
  request.method === 'HEAD' || (request.method === 'GET' && eventIn(queryOf(request), source) === '');

/** The fields of the query without the secret. Empty if the source takes no events there. */
function eventIn(query: string, { takesQueries, secretParameter }: Source): string {
  const fields = takesQueries ? filteredQuery(query, (name) => name !== secretParameter).split('&') : [];
  return fields.filter((field) => field !== '').join('&');
}

const queryOf = ({ url }: FastifyRequest): string => (url.includes('?') ? url.slice(url.indexOf('?') + 1) : '');

/** An invalid or repeated Content-Type was changed, so that the body could be read. */
function headersAsSent({ headers, raw: { rawHeaders } }: FastifyRequest): Webhook['headers'] {
  const at = rawHeaders.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === 'content-type');
  const type = at === -1 ? headers['content-type'] : rawHeaders[at + 1];
  return type === headers['content-type'] ? headers : { ...headers, 'content-type': type };
}

function addressesOf({ url, headers }: FastifyRequest): string[] {
  const [path] = url.split('?', 1);
  const hosts = [headers['x-forwarded-host'], headers.host].map((host) =>
    String(host ?? '')
      .split(',')[0]
      ?.trim(),
  );
  return hosts.flatMap((host) => (host ? [`https://${host}${path}`, `http://${host}${path}`] : []));
}
