// What real events cost, compared with services that do less or the same.
import { type Candidate, instanceOf, startCandidates, startForEvents } from '../candidate.ts';
import { compare, rowsByName, type Shape } from '../compare.ts';
import { measureDeliveries } from '../deliveries.ts';
import { measurePushes } from '../pushes.ts';
import { comparedRows, cpuOfAll, cpuOfRole, type Figure, latencyAt, perSecond } from '../report.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import { pidsOf } from '../workshop.ts';

const PEERS = ['least', 'locked', 'complete', 'postgres'];
const WEBHOOKS: Shape = { connections: 32, work: { kind: 'webhook' } };
const SMALL_ITEMS: Shape = { connections: 64, work: { kind: 'save', contentBytes: 100 } };
/** Each round of deliveries takes seconds. */
const DELIVERY_ROUNDS = 5;

export const ratios: Scenario = {
  name: 'ratios',
  title: 'Saves and deliveries of real events, compared with other services',
  async run(context) {
    const { workshop, times, say } = context;
    const peers = await startCandidates(workshop, PEERS, say);
    const saves = await measureSaves(context, peers);
    const few = { ...times, rounds: Math.min(times.rounds, DELIVERY_ROUNDS) };
    say('pushes');
    const pushes = await measurePushes(workshop, peers[0] as Candidate, few);
    say('pulls');
    return [...saves, ...pushes, ...(await measureDeliveries(workshop, few))];
  },
};

export const saves: Scenario = {
  name: 'saves',
  title: 'Only the saves of "ratios"',
  run: async (context) => measureSaves(context, await startCandidates(context.workshop, PEERS, context.say)),
};

async function measureSaves({ workshop, times, say }: ScenarioContext, peers: readonly Candidate[]): Promise<Figure[]> {
  // Like each peer, an instance does one kind of work.
  const [stack, forContents] = await Promise.all([
    startForEvents(workshop, 'ours'),
    startForEvents(workshop, 'content'),
  ]);
  const ours = instanceOf(stack);
  const byContent: Candidate = { ...instanceOf(forContents, 'content'), work: { kind: 'event' } };
  const proxied: Candidate = { name: 'nginx', url: stack.url, pids: { ...ours.pids, nginx: pidsOf([stack.nginx]) } };
  const measure = async (what: string, shape: Shape, candidates: readonly Candidate[]) => {
    say(what);
    return rowsByName(await compare(shape, candidates, times, workshop.load));
  };
  const postgres = peers.filter(({ name }) => name === 'postgres');
  const many = await measure('webhooks', WEBHOOKS, [ours, byContent, proxied, ...peers]);
  await forContents.stop();
  const single = await measure('one webhook at a time', { ...WEBHOOKS, connections: 1 }, [ours, ...postgres]);
  const small = await measure('small items', SMALL_ITEMS, [ours, ...postgres]);
  await stack.stop();

  const roles = Object.entries({ api: 'instance', database: 'Redis master', replicas: 'replicas' });
  const cpu = [
    comparedRows('CPU of a webhook, µs', many('ours'), many('least'), cpuOfAll),
    ...roles.map(([role, name]) => comparedRows(`… only the ${name}`, many('ours'), many('least'), cpuOfRole(role))),
    comparedRows('… with nginx', many('nginx'), many('least'), cpuOfAll),
    comparedRows('… of the peer locked', many('locked'), many('least'), cpuOfAll),
    comparedRows('… of the peer complete', many('complete'), many('least'), cpuOfAll),
    comparedRows('CPU of an event at /v1/items, by content, µs', many('content'), many('least'), cpuOfAll),
  ];
  if (postgres.length === 0) return cpu;
  return [
    comparedRows('webhooks per second', many('ours'), many('postgres'), perSecond),
    comparedRows('… through nginx', many('nginx'), many('postgres'), perSecond),
    comparedRows('… of the peer complete', many('complete'), many('postgres'), perSecond),
    comparedRows('… of the peer locked', many('locked'), many('postgres'), perSecond),
    comparedRows('… of the peer least', many('least'), many('postgres'), perSecond),
    comparedRows('one webhook at a time, p50 in ms', single('ours'), single('postgres'), latencyAt(50)),
    comparedRows('items of 100 bytes per second', small('ours'), small('postgres'), perSecond),
    ...cpu,
  ];
}
