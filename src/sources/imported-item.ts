// Creates the item of an event that an operator has fetched from its sender, and imports into a source.
import { Body, typeOfText } from '../items/body/body.ts';
import { IMPORTED, type NewItem, type Original } from '../items/content.ts';
import { legacyImportOf } from './legacy-identity.ts';
import type { Source } from './source.ts';
import { eventsOf, listedIn } from './webhook-events.ts';
import type { WebhookItem } from './webhook-items.ts';

const NO_HEAD = { id: '', headers: {}, query: '' };

/** The item as if its sender had posted it. `lacksKey` only if it has no key of its own either. */
export function importedItem(source: Source, { content, details }: NewItem): WebhookItem {
  const withOriginal = (item: NewItem): NewItem => ({ ...item, original: originalOf(item, source) });
  if (details.dedupKey !== undefined) return { item: withOriginal({ content, details }), lacksKey: false, earlier: [] };

  const body = Body.ofText(content.bytes ?? Buffer.from(content.text), content.kind === 'json' ? '' : 'text/plain');
  // An import has single events, and they have their envelope only if the items of the source keep it.
  const listed = source.keepsEnvelope ? listedIn(source, body) : [];
  const [present] = eventsOf(source, NO_HEAD, body, listed.length === 1 ? listed : []);
  if (present === undefined) throw new Error('a body has at least one event');
  const { event, earlier } = legacyImportOf(present, source, NO_HEAD, body);
  return { item: withOriginal({ content, details: event.details }), lacksKey: event.lacksKey, earlier };
}

/** What a handler of the sender's webhooks needs, as far as it is known. */
function originalOf({ content, details: { dedupKey = '' } }: NewItem, source: Source): Original {
  const isJson = content.kind === 'json';
  const headers: Record<string, string> = { 'content-type': isJson ? 'application/json' : typeOfText(content.text) };
  const [at, ...others] = source.key ?? [];
  if (at?.place === 'header' && others.length === 0 && /^[!-~]+$/.test(dedupKey)) headers[at.name] = dedupKey;
  const original = { method: 'POST', query: '', headers, proof: { way: IMPORTED } };
  const list = source.keepsEnvelope ? null : source.items;
  return isJson && list !== null ? { ...original, around: envelopeOf(list) } : original;
}

/** The smallest body in which this path finds one element. */
export function envelopeOf(path: readonly string[]): [before: string, after: string] {
  const steps = path.includes('*') ? path : [...path, '*'];
  const opening = steps.map((name) => (name === '*' ? '[' : `{${JSON.stringify(name)}:`));
  const closing = steps.map((name) => (name === '*' ? ']' : '}'));
  return [opening.join(''), closing.toReversed().join('')];
}
