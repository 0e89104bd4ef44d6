// `items erase` at a real service: only reviewed events go, and the receipt says what is left.
import { createHmac } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { afterAll, expect, test, vi } from 'vitest';
import type { Receipt } from '../../client/erase-person.ts';
import { historyService, historyTextIn } from '../support/history-service.ts';
import { itemsInProcess } from '../support/items-in-process.ts';
import { endpointOf, startEndpoint, startWorker } from '../support/push.ts';

const { url, client, redis, folder, send } = await historyService({
  sources: {
    code: { verify: { scheme: 'github', secretFile: 'secret' } },
    shop: { verify: 'none', dedupKey: 'body:/id' },
  },
  subscriptions: { crm: { sources: ['shop'], from: 'beginning' } },
  files: { secret: 'the secret of the sender' },
});

// A command that only lists leaves its progress in the current folder.
const former = process.cwd();
process.chdir(folder);
afterAll(() => process.chdir(former));

const items = (...args: string[]) => itemsInProcess(url, 'erase', ...args);
const save = async (content: object): Promise<string> => (await client.save({ ...content })).item.id;
const exist = (...ids: string[]) => Promise.all(ids.map(async (id) => (await client.get(id)) !== null));
const receiptIn = (path: string) => JSON.parse(readFileSync(path, 'utf8')) as Receipt;

/** Two events of a person, and one of another whose address contains hers. */
async function person(name: string) {
  const mail = `${name}@example.com`;
  const [byMail, byNumber, other] = [
    await save({ mail }),
    await save({ customer: `cus_${name}` }),
    await save({ mail: `mo${mail}` }),
  ];
  const path = join(folder, `${name}.json`);
  return { mail, byMail, byNumber, other, path, args: [mail, `cus_${name}`, '--receipt', path] };
}

/** The answers of somebody at a terminal. */
function typing(text: string): Disposable {
  const input = Object.assign(new PassThrough().end(text), { isTTY: true });
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as unknown as typeof process.stdin);
  const { isTTY } = process.stderr;
  process.stderr.isTTY = true;
  return {
    [Symbol.dispose]() {
      stdin.mockRestore();
      process.stderr.isTTY = isTTY;
    },
  };
}

test('without a terminal, nothing is erased until the events are named and confirmed', async () => {
  const { byMail, byNumber, other, path, args } = await person('ada');
  const stranger = (await client.save('of somebody else')).item.id;
  const listed = await items(...args, '--yes');
  expect(listed).toMatchObject({ code: 2, stdout: expect.stringContaining('moada@example.com') });
  expect(/--only (\S+) --yes/.exec(listed.stderr)?.[1]?.split(',').toSorted()).toEqual([byMail, byNumber].toSorted());
  for (const more of [
    ['--only', byMail],
    ['--only', `${byMail},${stranger}`, '--yes'],
    ['--only', `${byMail},all`, '--yes'],
    ['--only', '', '--yes'],
    ['--only', byMail, '--yes', '--receipt', join(folder, 'secret')],
    ['--only', byMail, '--yes', '--receipt', join(folder, 'no folder', 'receipt')],
  ])
    expect((await items(...args, ...more)).code, more.join(' ')).toBe(2);
  expect([await exist(byMail, byNumber, other, stranger), existsSync(path)]).toEqual([[true, true, true, true], false]);

  expect((await items(...args, '--only', `${byMail},${byNumber}`, '--yes')).code).toBe(0);
  expect(await exist(byMail, byNumber, other)).toEqual([false, false, true]);
  expect(receiptIn(path)).toMatchObject({ erased: [byMail, byNumber], excluded: [other], unreviewed: [] });
  expect(readFileSync(path, 'utf8')).not.toMatch(/ada@|cus_ada/);
});

const hook = (content: object, path = '') => send({ source: 'shop', headers: {}, body: JSON.stringify(content) }, path);

test('an address is found in a path, a duplicate, a response and the error of a worker, and only the first event is erased', async () => {
  const mail = 'fay+shop@example.com';
  const inError = await hook({ id: 1 });
  const end = new AbortController();
  for await (const delivery of client.subscription('crm').deliveries({ signal: end.signal })) {
    delivery.park(`no account for ${mail}`);
    end.abort();
  }
  // The subscription keeps the error for longer than its note.
  await expect.poll(() => historyTextIn(redis)).toContain(mail);
  await redis.del(await redis.keys('*evidence.failures.*'));

  using endpoint = await startEndpoint((response, { body }) => {
    response.end(body.includes('cus_77') ? `{"mail":"${mail.replace('@', '\\u0040')}"}` : 'booked');
  });
  await using _ = startWorker(url, 'crm', endpointOf({ url: endpoint.url }));
  const inPath = await hook({ id: 2 }, `/customers/${encodeURIComponent(mail)}`);
  const [inResponse, inDuplicate, other] = [
    await hook({ id: 3, customer: 'cus_77' }),
    await hook({ id: 4 }),
    await hook({ id: 5 }),
  ];
  await hook({ id: 4, mail });
  const ids = [inError, inPath, inResponse, inDuplicate].toSorted();
  await expect.poll(async () => (await items(mail)).stdout.match(/^\d+-\d+-\d+/gm)?.toSorted()).toEqual(ids);
  expect((await items(mail)).stderr).toContain(`--only ${inPath} --yes`);
  expect((await items(mail)).stdout).toContain(`In its delivery history: no account for ${mail}`);

  using cleanup = new DisposableStack();
  cleanup.use(typing('all\nyes\n'));
  const erased = await items(mail, '--receipt', join(folder, 'fay.json'));
  expect(erased).toMatchObject({ code: 0, stdout: expect.stringMatching(/out of reach +Not searched/) });
  expect(await exist(inPath, inError, inResponse, inDuplicate, other)).toEqual([false, true, true, true, true]);
  expect(receiptIn(join(folder, 'fay.json'))).toMatchObject({
    erasedHistory: expect.arrayContaining([inError, inResponse, inDuplicate]),
    remaining: [],
  });
  expect(await client.timeline(inError)).toMatchObject({
    deliveries: [{ state: 'parked', parkedBecause: '(erased)' }],
    entries: [{}, { error: '(erased)' }],
  });
  expect((await client.timeline(inResponse))?.entries).toMatchObject([{}, { status: 200, error: null, answer: null }]);
  expect(JSON.stringify([await historyTextIn(redis), await client.subscription('crm').state()])).not.toContain('fay+');
});

test.each([
  { how: ['--only', 'own', '--yes'], kept: ['longer', 'longerInHistory'] },
  { how: ['--only', 'own', '--history', 'none', '--yes'], kept: ['mention', 'longer', 'longerInHistory'] },
  { how: ['--only', 'none', '--yes'], kept: ['own', 'longer', 'longerInHistory'] },
  { how: ['--only', 'own', '--history', 'longer', '--yes'], kept: ['mention', 'longerInHistory'] },
  { how: 'all', kept: ['longer', 'longerInHistory'] },
  { how: 'all but 1-2', kept: ['own', 'mention', 'longer', 'longerInHistory'] },
  { how: '1-2h', kept: ['longer', 'longerInHistory'] },
])('with $how, the histories of $kept are not touched', async ({ how, kept }) => {
  const mail = `ann.${crypto.randomUUID()}@shop.test`;
  const texts = {
    own: [mail, mail],
    mention: ['nobody', `jo${mail} and ${mail}`],
    longer: [`jo${mail}`, `jo${mail}`],
    longerInHistory: ['nobody', `jo+${mail}`],
  };
  const ids = new Map<string, string>();
  for (const [name, [inEvent, inHistory]] of Object.entries(texts)) {
    const id = crypto.randomUUID();
    ids.set(name, await hook({ id, inEvent }));
    await hook({ id, inEvent, inHistory });
  }
  const untouched = async (): Promise<string[]> => {
    const timelines = await Promise.all([...ids.values()].map((id) => client.timeline(id)));
    return [...ids.keys()].filter((_, i) => JSON.stringify(timelines[i]).includes(mail));
  };
  await expect.poll(untouched).toHaveLength(4);
  using _ = typeof how === 'string' ? typing(`${how}\nyes\n`) : null;
  const options = typeof how === 'string' ? [] : how.map((word) => ids.get(word) ?? word);
  expect((await items(mail, ...options, '--receipt', join(folder, mail))).code).toBe(0);
  expect(await untouched()).toEqual(kept);
});

test('a number proposes only its own order, also if a longer number comes first in that event', async () => {
  const own = await save({ total: 915_012, order: 5012 });
  for (const order of [50_121, 15_012, '5012.5']) await save({ order });
  expect(await items('5012')).toMatchObject({
    stdout: expect.stringMatching(/50121\}\s+No exact match/),
    stderr: expect.stringContaining(`--only ${own} --yes`),
  });
});

test('a kept event with the very text keeps the receipt incomplete, unlike one with a longer address', async () => {
  const { mail, byMail, path } = await person('hal');
  expect((await items(mail, '--only', 'none', '--yes', '--receipt', path)).code).toBe(0);
  expect((await items('--status', path)).code).toBe(1);
  expect(receiptIn(path)).toMatchObject({ erased: [], remaining: [byMail], isComplete: false });
});

test('nothing is erased if the service rejects the search of the delivery history', async () => {
  const { byMail, args } = await person('gil');
  const { fetch } = globalThis;
  // Its schema does not know the field.
  using _ = vi
    .spyOn(globalThis, 'fetch')
    .mockImplementation((input, init) =>
      fetch(input, typeof init?.body === 'string' ? { ...init, body: init.body.replace('"in":', '"unknown":') } : init),
    );
  expect((await items(...args, '--only', byMail, '--yes')).code).toBe(5);
  expect(await exist(byMail)).toEqual([true]);
});

test('in a terminal, only the chosen events are erased, and only after a yes', async () => {
  const { mail, byMail, other, path } = await person('bea');
  const twin = await save({ mail, isTwin: true });
  for (const answers of ['', '\n', 'all\n', 'all\nno\n', '4\nyes\n', 'all but\nyes\n', 'all but 1x\nyes\n']) {
    using _ = typing(answers);
    expect((await items(mail, '--receipt', path)).code, answers).toBe(2);
  }
  expect(await exist(byMail, twin, other)).toEqual([true, true, true]);
  using _ = typing('0-2\nall but 1\nyes\n');
  const { code, stderr } = await items(mail, '--receipt', path);
  const [first, second] = [1, 2].map((n) => new RegExp(`${n}\\. (\\d+-\\d+-\\d+)`).exec(stderr)?.[1] ?? '');
  expect([code, await exist(first!, second!, other)]).toEqual([0, [true, false, true]]);
});

test('an event that comes after the review is not erased, and keeps the receipt incomplete', async () => {
  const { mail, byMail, path, args } = await person('cleo');
  const { fetch } = globalThis;
  let late = '';
  using _ = vi.spyOn(globalThis, 'fetch').mockImplementation(async (input, init) => {
    if ((input as string).endsWith('/v1/items/erase')) late = (await client.save({ mail, late: true })).item.id;
    return fetch(input, init);
  });
  expect((await items(...args, '--only', byMail, '--yes')).code).toBe(1);
  expect([await exist(late), (await items('--status', path)).code]).toEqual([[true], 1]);
  expect(receiptIn(path)).toMatchObject({ unreviewed: [late], isComplete: false });
});

test('a receipt is renewed for its own time, and notices rejected webhooks and an event that is back', async () => {
  const { mail, byMail, byNumber, other, path, args } = await person('dora');
  await client.delete(byNumber);
  const headers = { 'x-github-delivery': '1', 'x-hub-signature-256': `sha256=${'0'.repeat(64)}` };
  await send({ source: 'code', body: JSON.stringify({ mail }), headers });
  await expect.poll(async () => (await client.erasureStatus()).isComplete).toBe(false);
  expect((await items(...args, '--only', byMail, '--yes')).stderr).toContain('items accept code --discard');
  const { at } = receiptIn(path);
  expect(await items('--status', path)).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/pending.*1 from "code"/),
  });

  await client.source('code').discardKept();
  expect(await items('--status', path)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/reach +Managed Redis/),
  });
  expect(receiptIn(path)).toMatchObject({ at, isComplete: true, erased: [byMail] });

  writeFileSync(path, JSON.stringify({ ...receiptIn(path), erased: [byMail, other] }));
  expect([(await items('--status', path)).code, receiptIn(path).returned]).toEqual([1, [other]]);
  writeFileSync(path, JSON.stringify({ ...receiptIn(path), space: 'acme' }));
  for (const file of [path, join(folder, 'sources'), folder]) expect((await items('--status', file)).code).toBe(2);
});

test('a rejected webhook that is accepted after the search keeps the receipt incomplete', async () => {
  const { mail, byMail, path, args } = await person('erin');
  const body = JSON.stringify({ mail, isRejected: true });
  const signature = `sha256=${createHmac('sha256', 'the right secret').update(body).digest('hex')}`;
  await send({ source: 'code', body, headers: { 'x-github-delivery': '2', 'x-hub-signature-256': signature } });
  await expect.poll(async () => (await client.erasureStatus()).isComplete).toBe(false);
  await items(...args, '--only', byMail, '--yes');
  writeFileSync(join(folder, 'secret'), 'the right secret');
  await expect.poll(async () => (await client.source('code').acceptKept()).saved).toBe(1);
  for (let n = 0; n < 2; n++)
    expect(await items('--status', path)).toMatchObject({ code: 1, stderr: expect.stringContaining('were accepted') });
});
