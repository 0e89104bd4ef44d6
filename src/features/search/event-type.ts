// The type of an event, as its sender names it. Senders have headers of their own, so the item is enough to tell.
import type { JsonValue } from '../../model/body/json-value.ts';
import type { NewItem } from '../../model/content.ts';
import { TYPE_HEADER } from '../../model/type-header.ts';

/** The more specific ones come first. */
const TYPE_PATHS = [
  'NotificationRequestItem/eventCode', // Adyen
  'event-data/event', // Mailgun
  'event/type', // Slack, monday.com
  'message/attributes/eventType', // Pub/Sub
  'event_type',
  'eventType',
  'event_name',
  'eventName',
  'detail-type', // EventBridge
  'webhookEvent', // Jira
  'subscriptionType', // HubSpot
  'topic',
  'event',
  'type',
  'Type', // SNS
  'changeType', // Microsoft Graph
  'MessageStatus', // Twilio
  'SmsStatus',
  'CallStatus',
  'command', // Slack
  'action',
  'kind',
].map((path) => path.split('/'));

/** A name, not a sentence or a number. */
const isName = (text: string | undefined): text is string =>
  text !== undefined && text.length <= 100 && /^[\p{L}/][\p{L}\d_./:# -]*$/u.test(text);

/** `tree` is that of its content. Null if it seems to have no type. */
export function eventTypeOf({ details, original }: NewItem, tree: JsonValue | null): string | null {
  const headers = Object.entries({ ...details.headers, ...original?.headers });
  const [, inHeader] = headers.find(([name, value]) => TYPE_HEADER.test(name) && isName(value)) ?? [];
  const nameAt = (path: readonly string[]): string | undefined => {
    const [value] = tree?.at(path) ?? [];
    return value?.isString === true && isName(value.scalar) ? value.scalar : undefined;
  };
  if (inHeader === undefined)
    return TYPE_PATHS.map(nameAt).find((name) => name !== undefined) ?? (isName(original?.path) ? original.path : null);
  // GitHub and Linear name only the subject in the header.
  const action = /[./:]/.test(inHeader) ? undefined : nameAt(['action']);
  return action === undefined ? inHeader : `${inHeader}.${action}`;
}
