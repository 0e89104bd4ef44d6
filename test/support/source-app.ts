// The service with sources of each kind.
import { createHmac } from 'node:crypto';
import { sourcesIn } from './sources.ts';
import { type Headers, sharedTestApp } from './test-app.ts';

const secretFile = 'secret';
export const sources = sourcesIn(
  JSON.stringify({
    sources: {
      open: { verify: 'none' },
      keyed: {},
      orders: { dedupKey: 'body:/id', headers: ['X-Topic', 'x-none'], verify: 'none' },
      sensors: { ignore: ['/sentAt'], verify: { scheme: 'token', in: 'query:token', secretFile } },
      code: { verify: { scheme: 'github', secretFile } },
      chat: { verify: { scheme: 'slack', secretFile } },
      meetings: { verify: { scheme: 'zoom', secretFile } },
      shop: { verify: { scheme: 'woocommerce', secretFile } },
      pages: { verify: { scheme: 'meta', secretFile } },
      old: { verify: { scheme: 'basic', secretFile } },
      batches: { items: 'body:/*', dedupKey: 'body:/event_id', headers: ['x-topic'], verify: 'none' },
      lists: { items: 'body:/events/list', ignore: ['/attempt'], verify: 'none' },
      notes: { items: 'body:/entry/*/changes/*', dedupKey: 'header:x-id', verify: 'none' },
      graph: { verify: { scheme: 'microsoft-graph', secretFile } },
      files: { verify: { scheme: 'dropbox', secretFile } },
      calendar: { verify: { scheme: 'google', secretFile } },
      store: { verify: { scheme: 'shopify', secretFile } },
      sms: { response: '<Response/>', verify: 'none' },
      doors: { dedupKey: 'delivery', response: 'OK', verify: 'none' },
    },
  }),
  { '/etc/secret': 'user:pass' },
);

/** One for all tests of a file. */
export async function createSourceApp() {
  const service = await sharedTestApp({ sources });
  return {
    service,
    deliver: (source: string, body: string | Buffer, headers: Headers = {}) =>
      service.post(body, headers, `/v1/sources/${source}`),
    saved: () =>
      service.items.saves.map(({ item, source }) => ({
        kind: item.content.kind,
        text: item.content.text,
        ...item.details,
        source,
      })),
  };
}

export const sign = (body: string, secret = 'user:pass') =>
  `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`;

type Delivered = Awaited<ReturnType<Awaited<ReturnType<typeof createSourceApp>>['deliver']>>;

/** Whether the event was new, or the status of an error. */
export function outcomeOf(answer: Delivered): 'saved' | 'duplicate' | number {
  if (![200, 201].includes(answer.statusCode)) return answer.statusCode;
  return answer.json<{ isDuplicate: boolean }>().isDuplicate ? 'duplicate' : 'saved';
}
