// What it costs to push real events to an endpoint that accepts all.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { waitFor } from '../stack/wait.ts';
import { type Candidate, instanceOf, startForEvents } from './candidate.ts';
import { compare, cpuOf, type Times, WARM_UP_REQUESTS } from './compare.ts';
import { compared, cpuOfAll, type Figure } from './report.ts';
import { pidsOf, type Workshop } from './workshop.ts';

export const SUBSCRIPTION = 'receiver';
const CONCURRENCY = 32;
const WEBHOOKS = { connections: 32, work: { kind: 'webhook' } } as const;

/** Saves events once. Each round pushes all of them again, so that no save is counted. */
export async function measurePushes(workshop: Workshop, least: Candidate, times: Times): Promise<Figure[]> {
  const endpoint = await startEndpoint(workshop);
  writeFileSync(join(workshop.dir, 'push.secret'), randomBytes(32).toString('base64'));
  const push = { url: endpoint.url, secretFile: 'push.secret', allow: ['127.0.0.1'], concurrency: CONCURRENCY };
  const file = join(workshop.dir, 'pushed.json');
  writeFileSync(file, JSON.stringify({ subscriptions: { [SUBSCRIPTION]: { from: 'beginning', push } } }));
  const stack = await startForEvents(workshop, 'pushing', { env: { SUBSCRIPTIONS_FILE: file }, push: true });
  const { url, pids: ofInstance } = instanceOf(stack);
  const pids = { ...ofInstance, nginx: pidsOf([stack.nginx]), push: pidsOf(stack.push) };

  const { requests: events } = await workshop.load.run({ ...WEBHOOKS, url, durationMs: 3_000, seed: 'pushed' });
  const allPushed = (count: number) =>
    waitFor(() => endpoint.received() >= count, { timeoutMs: 300_000, what: 'the events were not pushed' });
  await allPushed(events);

  const [cpu, floor, perSecond, saved]: [number[], number[], number[], number[]] = [[], [], [], []];
  const warmUpRounds = Math.ceil(WARM_UP_REQUESTS / events);
  for (let round = -warmUpRounds; round < times.rounds; round++) {
    const [before, receivedBefore, startedMs] = [cpuOf(pids), endpoint.received(), performance.now()];
    await replay(url);
    await allPushed(receivedBefore + events);
    const seconds = (performance.now() - startedMs) / 1_000;
    const spent = Object.entries(cpuOf(pids)).reduce((sum, [role, time]) => sum + time - (before[role] ?? 0), 0);
    const [ofLeast] = await compare(WEBHOOKS, [least], { ...times, rounds: 1 }, workshop.load);
    if (round < 0) continue;
    cpu.push((spent / events) * 1e6);
    perSecond.push(events / seconds);
    floor.push(...(ofLeast?.samples.map(cpuOfAll) ?? []));
    saved.push(...(ofLeast?.samples.map((sample) => sample.perSecond) ?? []));
  }
  await stack.stop();
  return [
    compared('CPU of a push, µs', cpu, 'a save of least', floor),
    compared('pushes per second', perSecond, 'saves of least', saved),
  ];
}

export async function replay(url: string): Promise<void> {
  const response = await fetch(`${url}/v1/subscriptions/${SUBSCRIPTION}/seek`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ to: 'beginning' }),
  });
  if (!response.ok) throw new Error(`seek returned ${response.status}: ${await response.text()}`);
}

export async function startEndpoint(
  workshop: Workshop,
  onPush?: (id: string) => void,
): Promise<{ readonly url: string; received(): number }> {
  let received = 0;
  const server = createServer((request, response) => {
    request.resume().on('end', () => {
      received++;
      onPush?.(String(request.headers['webhook-id']));
      response.writeHead(204).end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  workshop.use({ [Symbol.dispose]: () => server.close().closeAllConnections() });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, received: () => received };
}
