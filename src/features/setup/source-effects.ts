// Names what the change or deletion of a source breaks: subscriptions, waiting events, rejected webhooks and duplicates.
import { isDeepStrictEqual } from 'node:util';
import type { NewItem } from '../../model/content.ts';
import { selectorText } from '../../model/field-selector.ts';
import { inSpace } from '../../model/space.ts';
import { keyToday } from '../sources/same-event.ts';
import { nameOf } from '../sources/signing/auth-scheme.ts';
import type { Source } from '../sources/source.ts';
import { TEST_TYPE } from '../sources/test-event.ts';
import type { SubscriptionConfig } from '../delivery/subscription-file.ts';
import { takesSource } from '../delivery/taken-spaces.ts';
import type { Surroundings } from './entry-rules.ts';

/** `source` has its space. Both throw `ServiceFailure`. */
export type SourceContents = {
  /** The rejected webhooks that can be recovered. */
  readonly countRejected: (source: string) => Promise<number>;
  /** A few are enough. */
  readonly newestEvents: (source: string, space: string) => Promise<readonly NewItem[]>;
};

type Deps = Pick<Surroundings, 'subscriptionConfigs' | 'deliveries'> &
  SourceContents & {
    /** Of all sources. Null if they cannot be counted now. */
    readonly heldWebhooks: () => Promise<number | null>;
  };

/** Only the sender has a private key, so a push keeps such a signature as it is. */
const renewableWaysOf = (source: Source | undefined): string[] =>
  (source?.signer?.ways ?? []).filter(({ kind }) => kind !== 'public-key').map(nameOf);

const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;

const namesOf = (subscriptionConfigs: readonly SubscriptionConfig[]): string =>
  subscriptionConfigs
    .map(({ name }) => name)
    .toSorted()
    .join(', ');

/** `next` is undefined for a deletion. Throws `ServiceFailure`. */
export async function effectsOn(source: Source, next: Source | undefined, deps: Deps): Promise<string[]> {
  const fed = [...deps.subscriptionConfigs().values()].filter((one) =>
    takesSource(one, inSpace(source.space, source.name)),
  );
  const cutOff = fed.filter((one) => next === undefined || !takesSource(one, inSpace(next.space, next.name)));
  const resigned = fed.filter(({ push }) => push?.as === 'original');
  const staying = next?.space === source.space ? next : undefined;
  return [
    ...(next === undefined
      ? ['Its URL will answer 404, and what the sender posts there is lost. Saved events stay.']
      : []),
    ...(cutOff.length > 0 ? [`These subscriptions get nothing more from it: ${namesOf(cutOff)}.`] : []),
    ...(staying === undefined
      ? []
      : [...handlerWarnings(source, staying, resigned), ...(await keyWarnings(source, staying, deps))]),
    ...(await rejectedWarnings(source, staying, deps)),
    ...(await strandedWarnings(source, staying, resigned, deps)),
  ];
}

/** A push of the original is signed as the source is configured now. */
function handlerWarnings(source: Source, next: Source, resigned: readonly SubscriptionConfig[]): string[] {
  const [had = [], has = []] = [source.signer?.secrets, next.signer?.secrets];
  if (resigned.length === 0 || had.length === 0) return [];
  const start = `The handlers of these subscriptions get its webhooks re-signed with its secret: ${namesOf(resigned)}.`;
  if (!isDeepStrictEqual(source.signer?.ways, next.signer?.ways))
    return [`${start} They reject every push unless they verify it in the new way.`];
  if (has.some((secret) => !had.includes(secret)))
    return [`${start} Give them the new secret first, or they reject the pushes that are signed with it.`];
  return has.length < had.length ? [`${start} One that still verifies with a removed secret rejects every push.`] : [];
}

async function rejectedWarnings({ space, name }: Source, next: Source | undefined, deps: Deps): Promise<string[]> {
  const kept = next?.signer ? 0 : await deps.countRejected(inSpace(space, name));
  if (kept === 0) return [];
  return [`${count(kept, 'rejected webhook')} can then no longer be recovered. Accept the valid ones first.`];
}

/** A test event always has the deduplication key, so it shows nothing. */
async function keyWarnings(source: Source, next: Source, deps: Deps): Promise<string[]> {
  if (next.key === null || isDeepStrictEqual(source.key, next.key)) return [];
  const newest = await deps.newestEvents(inSpace(next.space, next.name), next.space ?? '');
  const events = newest.filter(({ content }) => !content.text.includes(TEST_TYPE));
  if (events.length === 0 || !events.every((event) => keyToday(next, event).lacksKey)) return [];
  const paths = next.key.flatMap((at) =>
    at.place === 'header' || at.place === 'query' || at.place === 'body' ? selectorText(at) : [],
  );
  return [
    `None of its newest events was saved with ${paths.join(' and ')}. Webhooks without that are compared by their content, so a retry can be saved twice, and another event can be dropped as a duplicate.`,
  ];
}

async function strandedWarnings(
  source: Source,
  next: Source | undefined,
  pushed: readonly SubscriptionConfig[],
  deps: Deps,
): Promise<string[]> {
  const kept = renewableWaysOf(next);
  if (pushed.length === 0 || renewableWaysOf(source).every((way) => kept.includes(way))) return [];
  // First, because a held webhook can become a waiting event meanwhile.
  const held = await deps.heldWebhooks();
  const states = await Promise.all(pushed.map(({ name }) => deps.deliveries.state(name)));
  const backlogs = states.flatMap((state) => {
    const open = state === null ? 0 : state.unread + state.leased + state.waiting + state.parked;
    return open === 0 ? [] : [`${count(open, 'event')} for ${state?.name}`];
  });
  const all = [...backlogs, ...(held === 0 ? [] : [held === null ? 'any held webhooks' : count(held, 'held webhook')])];
  if (all.length === 0) return [];
  return [
    `Not delivered yet: up to ${all.join(', ')}. Those of this source can then no longer be signed, so a handler that checks the signature rejects them. Wait until they are delivered, or restore the source later with the same name, scheme and secret.`,
  ];
}
