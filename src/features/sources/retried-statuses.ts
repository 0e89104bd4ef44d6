// After which statuses the senders with a preset retry. docs/senders.md#which-status-a-refusal-gets lists them all.
import type { Source } from './source.ts';

/** They document a retry after any error. */
const RETRY_ANY: ReadonlySet<string> = new Set(
  'adyen calendly firehose jira mailgun microsoft-graph paddle pubsub quickbooks sendgrid shopify slack stripe telegram x'.split(
    ' ',
  ),
);
/** They document that they slow down and retry after a 429. */
const RETRY_429: ReadonlySet<string> = new Set(['hubspot', 'intercom']);
/** No status helps. Twilio is not among them, because its URL can ask for retries after a 5xx. */
const RETRY_NONE: ReadonlySet<string> = new Set(['github', 'gitlab', 'woocommerce']);

/** Whether a refusal gets 503 in place of this status. Not without a preset: some other senders retry only a 429. */
export const needs503 = ({ senderName: name }: Pick<Source, 'senderName'>, status: number): boolean =>
  name !== null && !RETRY_ANY.has(name) && !RETRY_NONE.has(name) && !(status === 429 && RETRY_429.has(name));
