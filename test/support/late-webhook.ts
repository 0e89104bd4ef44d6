// Webhooks to hold, for tests that need no request.
import { NO_DETAILS } from '../../src/model/content.ts';
import type { LateWebhook } from '../../src/model/late-webhook.ts';

export const lateWebhook = (text: string, receivedMs = Date.now()): LateWebhook => ({
  source: 'shop',
  receivedMs,
  request: { requestId: 'request-1', address: '192.0.2.1' },
  items: [{ item: { content: { kind: 'string', text }, details: NO_DETAILS }, earlier: [], token: 'token' }],
});

export const textOf = ({ items }: LateWebhook): string => items[0]?.item.content.text ?? '';
