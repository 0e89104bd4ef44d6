// Finds the subscription of a request.
import type { FastifyRequest } from 'fastify';
import { SETUP_SCOPE } from '../../../features/auth/key-file.ts';
import { mayUse, PUSH_CALLER } from '../../../features/auth/keyring.ts';
import { seriesOf } from '../../../features/history/attempts.ts';
import type { Note, Series } from '../../../features/history/store.ts';
import { MANY_SPACES, SERVICE_SPACE } from '../../../model/space.ts';
import type { SubscriptionConfig } from '../../../features/delivery/subscription-file.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import { hasScope, isOperator, spaceIn } from './authentication.ts';
import { ProblemError } from '../../server/response/problems.ts';

/** The same for unknown subscriptions and those of others. */
export const noSubscription = (): ProblemError =>
  new ProblemError('not-found', 'there is no subscription with this name');

/** Whether the API key may use a subscription: one of its space. The push workers serve all spaces. */
export function isVisible(request: FastifyRequest, name: string, space = ''): boolean {
  const { caller } = request;
  if (caller === PUSH_CALLER) return true;
  // No other scope reads across spaces, so a key without this one must name the subscription.
  if (space === MANY_SPACES)
    return hasScope(request, SETUP_SCOPE) || (spaceIn(request) === '' && caller?.subscriptions?.has(name) === true);
  if (space !== SERVICE_SPACE) return mayUse(caller, name) && space === spaceIn(request);
  // Notices name the sources and subscriptions of all spaces, so no key gets them unless it is meant to.
  return spaceIn(request) === '' && (isOperator(request) || caller?.subscriptions?.has(name) === true);
}

/** The handler of many spaces can quote one of them in its answer about another. Such a note outlives its subscription. */
export const maySeeNote = (request: FastifyRequest, note: Note): boolean =>
  note.kind !== 'attempt' || note.isOfManySpaces !== true || isVisible(request, note.subscription, MANY_SPACES);

/**
 * The subscriptions that the API key may use, also those that are no longer in the file. If the space in the file was changed,
 * the items are still those of the stored one.
 */
export async function visibleNames(
  request: FastifyRequest,
  { subscriptionConfigs, deliveries }: SubscriptionDeps,
): Promise<ReadonlySet<string>> {
  const inFile = [...subscriptionConfigs()].map(([name, { space = '' }]) => [name, space] as const);
  const spaces = new Map([...inFile, ...(await deliveries.spaces())]);
  return new Set([...spaces.keys()].filter((name) => isVisible(request, name, spaces.get(name))).toSorted());
}

/** The name of a subscription that is in the file or was. Throws like `subscriptionOf`. */
export async function knownName(request: FastifyRequest, deps: SubscriptionDeps): Promise<string> {
  const name = nameIn(request);
  if ((await visibleNames(request, deps)).has(name)) return name;
  throw noSubscription();
}

/** The subscription in the file. Throws `not-found` if there is none, or if the API key may not use it. */
export function subscriptionOf(
  request: FastifyRequest,
  { subscriptionConfigs }: SubscriptionDeps,
  name = nameIn(request),
): SubscriptionConfig {
  const subscription = subscriptionConfigs().get(name);
  if (subscription === undefined || !isVisible(request, subscription.name, subscription.space)) throw noSubscription();
  return subscription;
}

/** Its counts in the space of the API key, whatever space the file names now. */
export const seriesFor = (
  request: FastifyRequest,
  { name, space }: Pick<SubscriptionConfig, 'name' | 'space'>,
): Series => seriesOf({ name, space: space === SERVICE_SPACE || space === MANY_SPACES ? space : spaceIn(request) });

/** The name in the URL. */
export const nameIn = ({ params }: FastifyRequest): string => (params as { readonly name: string }).name;
