// The entry of a subscription as everybody may see it who can use the subscription: without anything that can be a secret.
import { firstSecretSegment } from '../../model/credentials.ts';
import type { Choice, Condition } from './condition.ts';
import type { SubscriptionConfig } from './subscription-file.ts';
import { asWritten, withoutPlaceholders } from './templates/url-template.ts';

const WITHHELD = '…';

export function shownAddress({ origin, pathname, search }: URL): string {
  const segments = pathname.split('/');
  const first = firstSecretSegment(segments.map(withoutPlaceholders));
  const path = first === Infinity ? pathname : [...segments.slice(0, first), WITHHELD].join('/');
  return `${origin}${asWritten(path)}${search === '' ? '' : `?${WITHHELD}`}`;
}

const COMPARISONS = { gt: 'is over', gte: 'is at least', lt: 'is under', lte: 'is at most' } as const;

const valueText = (value: unknown): string => (typeof value === 'string' ? JSON.stringify(value) : String(value));

function choiceText(choice: Choice): string {
  if (typeof choice !== 'object') return `is ${valueText(choice)}`;
  const { exists, prefix, contains, not = [] } = choice;
  return [
    ...(exists === undefined ? [] : [exists ? 'exists' : 'is missing']),
    ...(prefix === undefined ? [] : [`begins with ${prefix.map(valueText).join(' or ')}`]),
    ...(contains === undefined ? [] : [`contains ${contains.map(valueText).join(' or ')}`]),
    ...Object.entries(COMPARISONS).flatMap(([operator, words]) => {
      const limit = choice[operator as keyof typeof COMPARISONS];
      return limit === undefined ? [] : [`${words} ${limit}`];
    }),
    ...not.map((one) => (typeof one === 'object' ? `not (${choiceText(one)})` : `is not ${valueText(one)}`)),
  ].join(' and ');
}

const conditionText = ({ text, choices }: Condition): string => `${text} ${choices.map(choiceText).join(', or ')}`;

export function shownSetup(subscription: SubscriptionConfig) {
  const { push, where, orderKey, whenParked, outdated, delayMs, leaseMs, retryAfterMs, parkAfter } = subscription;
  return {
    push:
      push === undefined
        ? null
        : {
            address: push.url === undefined ? null : shownAddress(push.url),
            as: push.as,
            ...(push.method !== undefined && { method: push.method }),
            // A body can have an account number or a token.
            ...(push.body !== undefined && { hasBody: true as const }),
            timeoutSeconds: push.timeoutSeconds,
            concurrency: push.concurrency,
            perSecond: push.perSecond ?? null,
          },
    ...(subscription.spaces && { spaces: subscription.spaces === 'all' ? ('all' as const) : [...subscription.spaces] }),
    filter: where.map(conditionText),
    orderKey: orderKey ?? null,
    whenParked: orderKey === undefined ? null : (whenParked ?? 'wait'),
    ...(outdated && { outdated }),
    ...(delayMs !== undefined && { delaySeconds: delayMs / 1_000 }),
    leaseSeconds: leaseMs / 1_000,
    retryAfterSeconds: retryAfterMs.map((ms) => ms / 1_000),
    parkAfter: 'ms' in parkAfter ? { seconds: parkAfter.ms / 1_000 } : parkAfter,
  };
}
