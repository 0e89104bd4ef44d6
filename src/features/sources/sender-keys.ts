// Completes the deduplication keys of senders whose id is unique only in an account or for a time, or is elsewhere in some mode.
// Where the id is signed, each added part must be signed too. Otherwise a copy of a webhook could be saved again and again.
import type { KeyPart } from './dedup-key.ts';

/** The parts of the key of one event. `usual` are those in senders.json. `read` returns null for a missing value. */
export type KeyFor = (
  usual: readonly KeyPart[] | null,
  read: (at: KeyPart) => string | null,
) => readonly KeyPart[] | null;

const inHeader = (name: string): KeyPart => ({ place: 'header', name });
const inBody = (...path: string[]): KeyPart => ({ place: 'body', path });
const inAdyenEvent = (...path: string[]): KeyPart => inBody('NotificationRequestItem', ...path);

/** Adds those of these parts that the event has. */
const within =
  (...scope: KeyPart[]): KeyFor =>
  (usual, read) =>
    usual && [...usual, ...scope.filter((at) => read(at) !== null)];

const withBody: KeyFor = (usual) => usual && [...usual, { place: 'whole' }];

const ofAdyenPayment = within(
  inAdyenEvent('merchantAccountCode'),
  inAdyenEvent('originalReference'),
  inAdyenEvent('amount', 'value'),
  inAdyenEvent('amount', 'currency'),
);

const PUBSUB_ID = inHeader('x-goog-pubsub-message-id');
const ofWrapped = within(inBody('subscription'), inBody('message', 'publishTime'));
const ofUnwrapped = within(inHeader('x-goog-pubsub-subscription-name'), inHeader('x-goog-pubsub-publish-time'));

const SNS_ID = inHeader('x-amz-sns-message-id');
const GITLAB_IDS = [inHeader('webhook-id'), inHeader('idempotency-key')];

export const SENDER_KEYS: Readonly<Record<string, KeyFor>> = {
  // https://github.com/Adyen/adyen-openapi: `pspReference` can also be the file name of a report, the token of a shopper, or a
  // payment with several disputes. Only the URL in `reason` tells a test report from a live one, and the HMAC leaves it out.
  adyen(usual, read) {
    const isReport = read(inAdyenEvent('eventCode')) === 'REPORT_AVAILABLE';
    const hasOwnHmac = read(inAdyenEvent('additionalData', 'hmacSignature')) !== null;
    const key = ofAdyenPayment(usual, read);
    return isReport && !hasOwnHmac ? within(inAdyenEvent('reason'))(key, read) : key;
  },
  // Older versions have neither id, and a push has no time. Webhooks that cause each other share this UUID.
  gitlab(usual, read) {
    const uuid = inHeader('x-gitlab-event-uuid');
    return read(uuid) !== null && GITLAB_IDS.every((at) => read(at) === null) ? withBody([uuid], read) : usual;
  },
  // https://developers.google.com/calendar/api/guides/push: the user names a channel, and each new one counts from 1.
  google: within(inHeader('x-goog-resource-id'), inHeader('x-goog-channel-expiration')),
  // The id is unique within a site, which a webhook names only in the URLs of its body.
  jira: withBody,
  // https://documentation.mailgun.com/docs/mailgun/user-manual/events/event-structure: the id is unique within a day.
  mailgun: within(inBody('event-data', 'timestamp')),
  // The id is unique within a topic. https://docs.cloud.google.com/pubsub/docs/payload-unwrapping moves it into a header.
  pubsub(usual, read) {
    if (read(PUBSUB_ID) !== null) return ofUnwrapped([PUBSUB_ID], read);
    // Unwrapped and without metadata, nothing tells a retry from an equal message.
    return read(inBody('message', 'messageId')) === null ? [{ place: 'delivery' }] : ofWrapped(usual, read);
  },
  // With raw message delivery the body is the publisher's, and can have a `MessageId` of its own.
  sns: (usual, read) => (read(SNS_ID) === null ? usual : [SNS_ID]),
  // Each bot counts its own updates, and starts at a random number after a quiet week. A retry has the same body.
  telegram: withBody,
  // A read receipt can have the status of the delivery.
  twilio: within(inBody('EventType')),
  // Each shop counts its own ids. A body with a link names its shop, and then matches an import, which lacks this header.
  woocommerce: (usual, read) =>
    read(inBody('_links', 'self', '0', 'href')) === null ? within(inHeader('x-wc-webhook-source'))(usual, read) : usual,
};
