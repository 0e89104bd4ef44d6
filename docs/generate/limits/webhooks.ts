// The limits of webhooks, filters and searches.
import { MAX_WEBHOOK_ITEMS } from '../../../src/items/body/json-lines.ts';
import { MAX_WORDS_LENGTH } from '../../../src/search/words.ts';
import { count, type LimitGroup } from './limit.ts';

export const webhooks: LimitGroup = {
  title: 'Webhooks',
  limits: [{ what: 'Events in a webhook', value: count(MAX_WEBHOOK_ITEMS), beyond: '413' }],
};

export const searches: LimitGroup = {
  title: 'Filters and searches',
  limits: [{ what: 'Characters of the words of a search', value: count(MAX_WORDS_LENGTH), beyond: '422' }],
};
