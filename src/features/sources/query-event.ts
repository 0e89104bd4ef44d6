// Some senders put the event into the query.
import { Body, FORM_TYPE } from '../../model/body/body.ts';
import type { Source } from './source.ts';
import { filteredQuery, type Webhook } from './webhook.ts';

/** Without a body, the query is the event. It is read like a form. */
export function withEventInQuery(webhook: Webhook, source: Source): Webhook {
  const event = webhook.unpacked.length === 0 ? eventIn(webhook.query, source) : '';
  return event === '' ? webhook : { ...webhook, body: Body.ofText(Buffer.from(event), FORM_TYPE) };
}

/** The fields of the query without the secret. Empty if the source takes no events there. */
export function eventIn(
  query: string,
  { takesQueries, secretParameter }: Pick<Source, 'takesQueries' | 'secretParameter'>,
): string {
  const fields = takesQueries ? filteredQuery(query, (name) => name !== secretParameter).split('&') : [];
  return fields.filter((field) => field !== '').join('&');
}
