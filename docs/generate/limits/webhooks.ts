// The limits of webhooks, filters, templates and searches.
import { MAX_EVENTS, MAX_TEXT_LENGTH, MAX_TEXTS } from '../../../src/http/routes/events/event-requests.ts';
import * as tried from '../../../src/http/routes/events/matches-route.ts';
import { MAX_BODY_BYTES } from '../../../src/http/server/limits.ts';
import { MAX_MEMORY_WAIT_MS } from '../../../src/http/routes/webhooks/large-webhooks.ts';
import { MAX_LENGTH as MAX_SUB_PATH_LENGTH } from '../../../src/http/server/request/sub-path.ts';
import { MAX_BODIES_BYTES_OF_SOURCE } from '../../../src/http/routes/webhooks/webhook-routes.ts';
import { MAX_WEBHOOK_ITEMS } from '../../../src/model/body/json-lines.ts';
import { MAX_BOUNDARY_LENGTH } from '../../../src/model/body/media-type.ts';
import { MAX_HEAD_ENTRIES, MAX_HEADS_LENGTH, MAX_PARTS } from '../../../src/model/body/multipart.ts';
import { MAX_CONTENT_LEVELS } from '../../../src/model/content.ts';
import { MAX_LENGTH as MAX_COMPARED_LENGTH, MAX_NEEDLES } from '../../../src/features/search/query.ts';
import { MAX_WORDS, MAX_WORDS_LENGTH } from '../../../src/features/search/words.ts';
import { MAX_CHECK_BYTES } from '../../../src/features/sources/address-check.ts';
import { HASHED_RESERVE_BYTES, MAX_HASHED_BODIES } from '../../../src/features/sources/signing/attempts.ts';
import * as signed from '../../../src/features/sources/signing/signed-text.ts';
import { MAX_SIGNATURES } from '../../../src/features/sources/signing/verify.ts';
import { MAX_EVENTS_IN_ENVELOPES } from '../../../src/features/sources/webhook-events.ts';
import { ENVELOPES, MAX_REPEATED_BYTES } from '../../../src/features/sources/webhook-items.ts';
import * as template from '../../../src/features/delivery/templates/body-template.ts';
import { MAX_VALUES_LENGTH } from '../../../src/features/delivery/templates/body-writer.ts';
import { MAX_BYTES_FOR_WARNINGS } from '../../../src/features/delivery/filter-warnings.ts';
import { MAX_CHOICES, MAX_VALUE_LENGTH } from '../../../src/features/delivery/item-filter.ts';
import { FORMAT_COST, MAX_LISTED_VALUES } from '../../../src/features/delivery/templates/placeholder-values.ts';
import { MAX_FORM_FIELDS } from '../../../src/features/intake/webhook-limits.ts';
import { MAX_VALUES } from '../../../src/http/server/request/json-body.ts';
import { BODY_LIMIT_KINDS, bytes, count, DEFAULTS, type LimitGroup, seconds } from './limit.ts';

const DELIVER = ['deliver', 'deliverByPut', 'deliverByPatch'];
const ASK = ['tryFilter', 'searchEvents', 'searchItems'];
const NO_FIELDS =
  'It is saved, but has no fields for deduplication keys and filters. 401 if its signature is in a field';

export const webhooks: LimitGroup = {
  title: 'Webhooks',
  limits: [
    {
      what: 'Size of one event',
      value: `${bytes(DEFAULTS.MAX_CONTENT_BYTES)}, or ${bytes(MAX_BODY_BYTES)} from GitHub and GitLab`,
      setBy: 'maxBytes',
      beyond: '413',
      body: { kind: 'size', operationIds: DELIVER },
    },
    {
      what: 'Levels of JSON in an event',
      value: count(MAX_CONTENT_LEVELS),
      beyond: 'It is saved as a string',
      body: { kind: 'nesting', operationIds: DELIVER },
    },
    {
      what: 'Events in a webhook',
      value: count(MAX_WEBHOOK_ITEMS),
      beyond: '413',
      body: { kind: 'fields', operationIds: DELIVER },
    },
    {
      what: 'Events in a webhook of Adyen or Okta',
      value: count(MAX_EVENTS_IN_ENVELOPES),
      beyond: 'It is saved as one item',
    },
    {
      what: 'Events of a list, times the size of its path, its query and the headers that the source reads. For Adyen and Okta, the body around the list counts too',
      value: bytes(MAX_REPEATED_BYTES),
      beyond: '413',
    },
    {
      what: 'Events of a list, times the size of the request around the list',
      value: `${bytes(ENVELOPES.reserveBytes)} plus ${ENVELOPES.timesBody} times the body, and with the headers at most ${bytes(MAX_REPEATED_BYTES)}`,
      beyond: 'Further events are saved without their original request',
    },
    {
      what: 'Fields of a form, if the source reads them for `items`, `dedupKey` or `ignore`',
      value: count(MAX_FORM_FIELDS),
      beyond: '413',
    },
    { what: 'Parts of a multipart form', value: count(MAX_PARTS - 2), beyond: NO_FIELDS },
    { what: 'Characters of the headers of all its parts', value: count(MAX_HEADS_LENGTH), beyond: NO_FIELDS },
    { what: 'Lines and equals signs in those headers', value: count(MAX_HEAD_ENTRIES), beyond: NO_FIELDS },
    { what: 'Characters of its boundary', value: count(MAX_BOUNDARY_LENGTH), beyond: NO_FIELDS },
    { what: 'Characters of the path after the name of the source', value: count(MAX_SUB_PATH_LENGTH), beyond: '400' },
    {
      what: 'Fields of a form, if the signature is one of them or covers single fields',
      value: count(signed.MAX_UNVERIFIED_FIELDS),
      beyond: '401',
    },
    { what: 'The same for JSON values', value: count(signed.MAX_UNVERIFIED_VALUES), beyond: '401' },
    {
      what: 'How much such a form grows in UTF-8, by bytes of another charset that it does not escape',
      value: bytes(signed.MAX_UNVERIFIED_GROWTH_BYTES),
      beyond: '401',
    },
    { what: 'Events with a signature of their own', value: count(signed.MAX_SIGNED_ELEMENTS), beyond: '401' },
    {
      what: 'Characters of the field with the signature',
      value: count(signed.MAX_SIGNATURE_FIELD_LENGTH),
      beyond: '401',
    },
    { what: 'Signatures in that field', value: count(MAX_SIGNATURES), beyond: 'Further ones are not checked' },
    {
      what: 'Bytes that are hashed to try other spellings of a signed URL, or further signatures for a public key',
      value: `${bytes(HASHED_RESERVE_BYTES)}, plus ${MAX_HASHED_BODIES} times the body`,
      beyond: '401. The URL from `PUBLIC_URL` or `url` is always tried',
    },
    {
      what: 'Size of a verification handshake, unless `allow` has `body`',
      value: bytes(MAX_CHECK_BYTES),
      beyond: 'It counts as an event',
    },
    {
      what: 'Verified webhooks a second, of one source at one instance',
      value: 'none',
      setBy: 'rateLimit',
      beyond: '429',
    },
    {
      what: 'Bodies of one source that an instance is reading or working on',
      value: bytes(MAX_BODIES_BYTES_OF_SOURCE),
      beyond: '503 `overloaded`',
    },
    {
      what: 'Time that a large form, a large body in another charset, or a list in a large request waits for memory',
      value: seconds(MAX_MEMORY_WAIT_MS),
      beyond: '503 `overloaded`',
    },
  ],
};

const [SIZE, NESTING, FIELDS] = BODY_LIMIT_KINDS.map((kind) => ({ body: { kind, operationIds: ASK } }));

export const searches: LimitGroup = {
  title: 'Filters, templates and searches',
  limits: [
    { what: 'JSON values in a search or in a filter that you try', value: count(MAX_VALUES), beyond: '413', ...FIELDS },
    { what: 'Its levels, each of which counts as a value', value: count(MAX_VALUES), beyond: '413', ...NESTING },
    { what: 'Entries of each list in a filter', value: count(MAX_CHOICES), beyond: '422' },
    { what: 'Characters of a value in a filter', value: count(MAX_VALUE_LENGTH), beyond: '422' },
    { what: 'Field paths of a filter that you try', value: count(tried.MAX_CONDITIONS), beyond: '422' },
    { what: 'Characters of one of these paths', value: count(tried.MAX_PATH_LENGTH), beyond: '422' },
    {
      what: 'Events that a filter is tried on',
      value: `${count(tried.MAX_READ_ITEMS)}, or those of ${seconds(tried.MAX_READ_MS)}, or until the listed ones have ${bytes(tried.MAX_KEPT_BYTES)}`,
      beyond: '`examined` and `reachedAt` say how far it came',
    },
    {
      what: 'Recent events that are read for warnings about a filter, times its field paths',
      value: bytes(MAX_BYTES_FOR_WARNINGS),
      beyond: 'The warnings are about fewer events',
    },
    { what: 'Characters of the `body` of a push', value: count(template.MAX_TEMPLATE_LENGTH), beyond: '422' },
    { what: 'Its placeholders', value: count(template.MAX_PLACEHOLDERS), beyond: '422' },
    { what: 'Its levels', value: count(template.MAX_LEVELS), beyond: '422' },
    {
      what: `Elements of lists that its placeholders with \`*\` read in one item. With a format, each counts ${FORMAT_COST} times`,
      value: count(MAX_LISTED_VALUES),
      beyond: 'The item is parked',
    },
    {
      what: 'Characters of their values, except for a chat',
      value: count(MAX_VALUES_LENGTH),
      beyond: 'The item is parked',
    },
    { what: 'Characters of all texts of a search', value: count(MAX_TEXT_LENGTH), beyond: '422', ...SIZE },
    { what: 'Texts of a search', value: count(MAX_TEXTS), beyond: '422' },
    { what: 'Events on a page of results, and `ids` of a search', value: count(MAX_EVENTS), beyond: '422' },
    {
      what: 'Words of a search',
      value: `${MAX_WORDS}, in ${count(MAX_WORDS_LENGTH)} characters`,
      beyond: 'They are searched as one phrase',
    },
    {
      what: 'A pasted body',
      value: `${count(MAX_NEEDLES)} different fields, or ${count(MAX_COMPARED_LENGTH)} characters`,
      beyond: 'The rest is not compared',
    },
  ],
};
