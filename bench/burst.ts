// Sends webhooks as a real sender does in a burst: at its own rate whatever the responses, each on a connection of its own.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { webhooksOf } from './requests.ts';

/** As Shopify does. */
const GIVE_UP_MS = 5_000;
const TICK_MS = 5;

/** The status is 0 after a timeout or a reset. */
export type Sent = { readonly status: number; readonly tookMs: number };

export const webhooksTo = (host: string, source: string): (() => Buffer) =>
  webhooksOf(host, randomUUID(), { source, headers: 'connection: close\r\n' });

/** The request must ask the server to close the connection, or this side runs out of ports. */
export function send(port: number, request: Buffer, giveUpMs = GIVE_UP_MS): Promise<Sent> {
  return new Promise((resolve) => {
    const sentMs = performance.now();
    const end = (status: number): void => resolve({ status, tookMs: performance.now() - sentMs });
    const socket = connect(port, '127.0.0.1');
    const timer = setTimeout(() => socket.destroy(), giveUpMs);
    socket.once('data', (bytes: Buffer) => end(Number(bytes.toString('latin1', 9, 12))));
    socket.on('error', () => {});
    socket.on('close', () => {
      clearTimeout(timer);
      end(0);
    });
    socket.write(request);
  });
}

export async function offer(port: number, next: () => Buffer, perSecond: number, durationMs: number): Promise<Sent[]> {
  const all: Promise<Sent>[] = [];
  const startedMs = performance.now();
  for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs = performance.now() - startedMs) {
    // If this process falls behind, it must still read its responses.
    const due = Math.min((elapsedMs / 1_000) * perSecond, all.length + 10 + perSecond / 4);
    while (all.length < due) all.push(send(port, next()));
    await sleep(TICK_MS);
  }
  return Promise.all(all);
}

export type Aside = {
  readonly host: string;
  readonly port: number;
  readonly source: string;
  readonly perSecond: number;
  readonly durationMs: number;
};

/** Like `offer` in a thread of its own, whose times do not include the delays of a busy sender. Resolves when it begins. */
export async function offerAside(workerData: Aside): Promise<{ readonly sent: Promise<Sent[]> }> {
  const worker = new Worker(new URL('burst-thread.ts', import.meta.url), { workerData });
  await once(worker, 'message');
  return { sent: once(worker, 'message').then(([sent]) => sent as Sent[]) };
}

export const isAcknowledged = ({ status }: Sent): boolean => status === 200 || status === 201;

/** Acknowledged webhooks a second, if each of these senders waits for its response. */
export async function capacityOf(
  port: number,
  next: () => Buffer,
  senders: number,
  durationMs: number,
): Promise<number> {
  const startedMs = performance.now();
  let acknowledged = 0;
  const repeat = async (): Promise<void> => {
    while (performance.now() - startedMs < durationMs) if (isAcknowledged(await send(port, next()))) acknowledged++;
  };
  await Promise.all(Array.from({ length: senders }, repeat));
  return (1_000 * acknowledged) / (performance.now() - startedMs);
}
