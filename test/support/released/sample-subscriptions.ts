// Works on the subscriptions of keys-folder.ts until they have items in every state.
import { waitFor } from '../../../stack/wait.ts';
import type { Caller } from './caller.ts';
import { type Configured, itemsOfWebhooks, type Ledger, type SavedItem } from './ledger.ts';
import { type Delivered, RecordedWorker } from './recorded-worker.ts';
import { saveBatch } from './samples.ts';

/** Order keys of each type, as JSON. A later release must find the queue of each from a new item. */
const LEASED_ORDERS = ['"leased"', '17', '19.99', '9007199254740993', '"müller 😀"'];
const STEPS = 4;

type Saved = Pick<Ledger, 'items'> & Pick<Configured, 'spaces' | 'webhooks'>;

/** Also returns the items that it saved and erased for this. */
export async function workSubscriptions(callerOf: (name: string) => Caller, { items, spaces, webhooks }: Saved) {
  const main = callerOf('main');
  const workerOf = (name: string, caller = 'main') => new RecordedWorker(name, caller, callerOf(caller));
  const events = itemsOfWebhooks(webhooks);

  const late = workerOf('late');
  // The ids before and after the seek have another time than it has.
  await untilNextMillisecond();
  await main.post(`${late.path}/seek`, { to: 'now' });
  await untilNextMillisecond();

  const [work, ordered, continuing] = [workerOf('work', 'worker'), workerOf('ordered'), workerOf('continuing')];
  const { jobs, erased } = await workOnJobs(work, main);
  const saved = [...jobs, ...(await workOnSteps(ordered, main)), ...(await workOnTasks(continuing, main))];

  late.expect(saved);
  await late.done(await late.take(10));

  const everything = workerOf('everything');
  everything.expect([...items, ...events, ...saved]);
  await everything.done(await everything.take(1_000));
  await everything.take(3);

  const billing = workerOf('billing');
  billing.expect(events.filter(({ source }) => source === 'payments'));
  await billing.done(await billing.take(3));
  await billing.park(await billing.take(1));

  const pushes = workerOf('pushes');
  pushes.expect(events.filter(({ headers }) => headers?.['x-github-event'] === 'push'));
  await pushes.done(await pushes.take(2));

  const acme = workerOf('acme-all', 'acme');
  acme.expect([...(spaces['acme']?.items ?? []), ...itemsOfWebhooks(webhooks, 'acme')]);
  await acme.done(await acme.take(15));
  await acme.park(await acme.take(1));
  await acme.take(1);

  for (const worker of [work, ordered]) await worker.untilDue(main);
  const subscriptions = {
    everything: everything.ledger(),
    late: late.ledger(),
    work: work.ledger(),
    ordered: ordered.ledger(),
    continuing: continuing.ledger(true),
    billing: billing.ledger(),
    pushes: pushes.ledger(),
    'acme-all': acme.ledger(),
  };
  return { subscriptions, saved, erased };
}

/** Redis runs on this machine, and has the same clock. */
async function untilNextMillisecond(): Promise<void> {
  const nowMs = Date.now();
  await waitFor(() => Date.now() > nowMs, { what: 'the clock did not go on' });
}

/** Every state that an item without an order key can have. */
async function workOnJobs(work: RecordedWorker, main: Caller) {
  const jobs = await saveBatch(main, {
    items: Array.from({ length: 60 }, (_, n) => ({ content: { kind: 'job', n } })),
  });
  work.expect(jobs);
  await work.done(await work.take(20));
  await work.take(4);
  // These fail twice.
  const failing = await work.take(2);
  await work.retrySoon(failing);
  await work.untilDue(main);
  await work.park(await work.take(2));
  await work.park(await work.take(3));
  await work.parkAndDrop(await work.take(1), main);
  await work.retryLater(await work.take(4));

  const last = await work.take(11);
  await work.letLeaseEnd(last.slice(0, 4));
  await work.release(last.slice(4, 6));
  await work.retrySoon(last.slice(6));
  const erased = last.slice(10).map(({ item }) => item);
  for (const item of erased) {
    await main.delete(`/v1/items/${item.id}`);
    work.forget(item);
  }
  return { jobs: jobs.filter(({ id }) => !erased.some((item) => item.id === id)), erased };
}

/** Order queues whose first item is in each state. */
async function workOnSteps(ordered: RecordedWorker, main: Caller): Promise<SavedItem[]> {
  const saved = await saveOrders(ordered, main, 'step', ['"finished"']);
  for (let step = 0; step < STEPS; step++) await ordered.done(await ordered.take(1));

  const named = ['parked', 'waiting', 'retried', 'ended', 'released'];
  const orders = [...LEASED_ORDERS, ...named.map((name) => `"${name}"`)];
  saved.push(...(await saveOrders(ordered, main, 'step', orders)));
  await ordered.done(await ordered.take(orders.length));
  const seconds = await ordered.take(orders.length);
  const of = (name: string): Delivered[] =>
    seconds.filter(({ item }) => (item.content as { order: unknown }).order === name);
  await ordered.park(of('parked'));
  await ordered.retryLater(of('waiting'));

  // A pull reads further than it hands out, so two of these are in their queues without a first attempt.
  saved.push(...(await saveOrders(ordered, main, 'step', ['"read 1"', '"read 2"', '"read 3"'])));
  await ordered.take(1);
  saved.push(...(await saveOrders(ordered, main, 'step', ['"unread"'])));

  await ordered.retrySoon(of('retried'));
  await ordered.letLeaseEnd(of('ended'));
  await ordered.release(of('released'));
  return saved;
}

/** An order queue that went on after an item was parked. */
async function workOnTasks(continuing: RecordedWorker, main: Caller): Promise<SavedItem[]> {
  const saved = await saveOrders(continuing, main, 'task', ['"continued"']);
  await continuing.park(await continuing.take(1));
  await continuing.done(await continuing.take(1));
  return saved;
}

/** Saves the steps of these orders, one after the other. */
async function saveOrders(worker: RecordedWorker, main: Caller, kind: string, orders: readonly string[]) {
  const saved: SavedItem[] = [];
  for (let step = 0; step < STEPS; step++) {
    for (const order of orders) {
      const raw = `{"kind":"${kind}","order":${order},"step":${step}}`;
      const item = { ...(await main.post<SavedItem>('/v1/items', `{"content":${raw}}`)), raw };
      worker.expect([item], order);
      saved.push(item);
    }
  }
  return saved;
}
