// Faults of push workers and endpoints. Items are pushed during all other scenarios, too.
import { waitFor } from '../../stack/wait.ts';
import { type Manner, MANNERS } from '../load/endpoint.ts';
import { fact, type Scenario } from './scenario.ts';

const REPEATED = 'an item that was pushed again';
const MISBEHAVED = 'a receiver that misbehaved in every way';
const REQUESTS = 10;
const TIMEOUT_MS = 30_000;

export const PUSHES: readonly Scenario[] = [
  {
    name: 'push-kill',
    what: 'the push workers kill -9 while receivers have their requests, four times',
    unnoticed: true,
    mustSee: [fact(REPEATED)],
    async run(chaos) {
      const { endpoint } = chaos;
      for (let i = 0; i < 4; i++) {
        // Late, so that there are requests without a response.
        endpoint.manner = 'late';
        const before = endpoint.misbehaved;
        const hasRequests = (): boolean => endpoint.misbehaved > before;
        await waitFor(hasRequests, { timeoutMs: TIMEOUT_MS, what: 'nothing was pushed' });
        await chaos.kill(...chaos.stack.push);
        endpoint.manner = 'honest';
        await chaos.start(...chaos.stack.push);
      }
      const isRepeated = (): boolean => [...endpoint.items.values()].some(({ deliveries }) => deliveries.length > 1);
      await waitFor(isRepeated, { timeoutMs: TIMEOUT_MS, what: 'nothing was pushed again' });
      chaos.fact(REPEATED);
    },
  },
  {
    name: 'push-receiver',
    what: 'the receiver hangs, answers late, redirects, resets, and breaks off its answers',
    unnoticed: true,
    mustSee: [fact(MISBEHAVED)],
    async run(chaos) {
      const { endpoint } = chaos;
      for (const manner of Object.keys(MANNERS) as Manner[]) {
        if (manner === 'honest') continue;
        chaos.fault(`the receiver ${MANNERS[manner]}`);
        endpoint.manner = manner;
        const before = endpoint.misbehaved;
        const isEnough = (): boolean => endpoint.misbehaved >= before + REQUESTS;
        await waitFor(isEnough, { timeoutMs: TIMEOUT_MS, what: `too few requests while it ${MANNERS[manner]}` });
        // Otherwise it would be recognised as down, and get few requests.
        endpoint.manner = 'honest';
        await chaos.rest(1_500);
      }
      chaos.fact(MISBEHAVED);
    },
  },
];
