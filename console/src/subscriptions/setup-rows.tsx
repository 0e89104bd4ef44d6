// Where a subscription delivers, what it wants, and what it does when that fails.
import type { SubscriptionSetup } from '../../../client/index.ts';
import { counted, exactDuration, rateText } from '../format.ts';
import type { Rows } from '../setup/entry-card.tsx';
import { gathersBursts } from './backlog.tsx';

export function setupRows(setup: SubscriptionSetup): Rows {
  const { push, spaces, filter, orderKey, whenParked, outdated, delaySeconds, leaseSeconds } = setup;
  const conditions = filter.map((condition, index) => (
    <p key={condition}>
      {index > 0 && <span class="muted">and </span>}
      <code>{condition}</code>
    </p>
  ));
  const order = [
    'One event at a time for each ',
    <code key="key">{orderKey}</code>,
    `. Later ones ${whenParked === 'wait' ? 'wait for' : 'pass'} a parked one.`,
  ];
  return [
    ['Endpoint', push === null ? 'None: your workers pull the events.' : <Address {...push} />],
    ...(spaces === undefined
      ? []
      : [['Spaces', spaces === 'all' ? 'All, also future ones.' : spaces.join(', ')] as const]),
    ['Filter', filter.length === 0 ? 'None: it wants every event of its sources.' : conditions],
    ...(delaySeconds === undefined ? [] : [['Delay', delayText(delaySeconds, gathersBursts(setup))] as const]),
    ['Retries', retryText(setup)],
    ['Order', orderKey === null ? 'None: no event waits for another.' : order],
    ...(outdated === undefined ? [] : [['Outdated', <OutdatedRule key="rule" {...outdated} />] as const]),
    [
      'Limits',
      push === null
        ? `A worker has ${exactDuration(leaseSeconds)} to confirm an event, unless it asks for another lease.`
        : limitsText(push),
    ],
  ];
}

type Push = NonNullable<SubscriptionSetup['push']>;

const FORMS: Readonly<Record<string, string>> = {
  original: 'the request as the sender made it',
  item: 'the event as JSON',
};

function formText({ as, hasBody, method }: Push): string {
  if (hasBody) return 'a body of its own, with values of the event';
  const isEmpty = as === 'item' && (method === 'GET' || method === 'DELETE');
  return isEmpty ? 'a request without a body' : (FORMS[as] ?? 'each notice as a message');
}

const Address = (push: Push) => (
  <>
    {push.address === null ? 'It is a secret, and not shown.' : <code>{push.address}</code>}
    <p class="muted">
      It gets {formText(push)}
      {push.method !== undefined && `, with ${push.method}`}.
      {push.address?.includes('…') && ' The rest of the URL could be a secret, and is not shown.'}
    </p>
  </>
);

function OutdatedRule({ version = [], steps = {}, per = [], then }: NonNullable<SubscriptionSetup['outdated']>) {
  const order = [
    version.join(' or ').replace(/^createdAt$/, 'the order of arrival'),
    ...Object.keys(steps).map((path) => `the steps of ${path}`),
  ];
  return (
    <>
      An event is {then === 'skip' ? 'skipped' : 'marked'} if the consumer has confirmed a newer version of its object.
      <p class="muted">
        Compared by {order.filter(Boolean).join(', then by ')}
        {per.length > 0 && `, for each ${per.join(' and ')}`}.
      </p>
    </>
  );
}

function delayText(seconds: number, hasBursts: boolean): string {
  const delay = exactDuration(seconds);
  return hasBursts
    ? `Of the versions of an object that arrive within ${delay}, only the newest is delivered, ${delay} to ${exactDuration(2 * seconds)} after it was saved.`
    : `An event is delivered ${delay} after it was saved.`;
}

function retryText({ retryAfterSeconds, parkAfter }: SubscriptionSetup): string {
  if ('attempts' in parkAfter && parkAfter.attempts === 1) return 'None: an event is parked when it fails.';
  const pauses = retryAfterSeconds.map(exactDuration);
  const isCut = 'attempts' in parkAfter && parkAfter.attempts - 1 <= pauses.length;
  const first = pauses.slice(0, isCut ? parkAfter.attempts - 1 : -1).join(', ');
  const plan = isCut
    ? `After ${first}`
    : first === ''
      ? `Every ${pauses.at(-1)}`
      : `After ${first}, and then every ${pauses.at(-1)}`;
  const end =
    'attempts' in parkAfter
      ? counted(parkAfter.attempts, 'attempt')
      : `failing for ${exactDuration(parkAfter.seconds)}`;
  return `${plan}. An event is parked after ${end}.`;
}

function limitsText({ concurrency, perSecond, timeoutSeconds }: Push): string {
  const rate = perSecond === null ? '' : `, and ${rateText(perSecond)}`;
  return `${counted(concurrency, 'request')} at a time${rate}. The handler has ${exactDuration(timeoutSeconds)} to answer.`;
}
