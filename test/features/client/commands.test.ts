// What the commands of `items` ask and print. Their fetch is replaced, so nothing is sent.
import { setImmediate } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Output } from '../../../client/cli/output.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { itemsInProcess } from '../../support/items-in-process.ts';

/** Gives these answers in turn, and rejects further requests. `asked` has method, path and body of each. */
async function run(line: string, ...answers: object[]) {
  const asked: string[] = [];
  using _ = vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, { method = 'GET', body } = {}) => {
    const path = decodeURIComponent(url as string).replace('http://items.test/v1', '');
    asked.push(`${method} ${path} ${(body as string | undefined) ?? ''}`.trim());
    const answer = answers.shift() ?? problem(403);
    return answer instanceof Response ? answer : Response.json(answer);
  });
  return { ...(await itemsInProcess('http://items.test', ...line.split(' '))), asked };
}

const problem = (status: number, body: object = {}, headers = {}) => Response.json(body, { status, headers });
const noContent = () => new Response(null, { status: 204, headers: { 'x-request-id': 'r1' } });
const lines = (...values: object[]): string => values.map((value) => `${JSON.stringify(value)}\n`).join('');
const STATS = { saved: 1, duplicates: 0 };
const AT = '2027-01-31T12:00:00.000Z';

test.each([
  'export orders.ndjson',
  'tail c7',
  'tail --after c7 --from-start',
  'stats shop',
  'stats --jsno',
  'stats --deadline 0',
  'stats --deadline 86401',
  'stats --deadline 1.5',
  'stats --url items.test:8080',
  'stats --url http://',
  'get',
  'parked shop --retry 1-0-0 --drop 1-0-0',
  'resend shop all 1-0-0',
  'seek shop 2027-01-31 12:00 --yes',
  'subscriptions shop billing --delete',
  'search \t',
  'search',
  'search Hanna -',
  'search 4711 --since 2027-01-31 12:00',
  'listen shop',
  'listen shop --forward-to http://',
  'listen shop --forward-to handler.test --timeout 86401',
  'listen shop --forward-to ftp://handler.test',
  'listen shop --forward-to handler.test --as json',
  'listen shop --forward-to handler.test --timeout 0',
  'listen shop --forward-to handler.test --secret=',
  'listen shop --forward-to handler.test --secret a\nb',
  'constructor',
])('"items %s" is a mistake, and sends nothing', async (line) => {
  expect(await run(line)).toMatchObject({ code: 2, stdout: '', asked: [] });
});

test('--url comes before ITEMS_URL, and keeps its path', async () => {
  expect((await run('stats --url http://other.test/items/')).asked).toEqual(['GET http://other.test/items/v1/stats']);
});

test('a pause is made within --deadline, and a limit beyond it counts as an outage', async () => {
  const [short, long] = ['0', '86400'].map((seconds) => problem(429, {}, { 'retry-after': seconds }));
  expect(await run('stats --deadline 3600', short!, long!)).toMatchObject({ code: 3, asked: { length: 2 } });
});

test.each(['stats --deadline 1', 'stats --deadline 86400'])('"items %s" is within the limits', async (line) => {
  expect((await run(line, STATS)).code).toBe(0);
});

test.each([
  ['a 500', () => problem(500)],
  ['a page of a proxy', () => new Response('<html>')],
])('%s until the deadline counts as an outage', async (_name, answer) => {
  useFakeTime();
  using _ = vi.spyOn(Math, 'random').mockReturnValue(1);
  const ended = run('stats --deadline 1', ...Array.from({ length: 4 }, answer));
  await vi.advanceTimersByTimeAsync(1_000);
  expect((await ended).code).toBe(3);
});

test('the next line waits until a slow reader has taken the last one', async () => {
  using _ = vi.spyOn(process.stdout, 'write').mockReturnValue(false);
  const written = new Output(true).json({});
  expect(await Promise.race([written, setImmediate('waiting')])).toBe('waiting');
  process.stdout.emit('drain');
  await written;
});

test('a rejection names each mistake and the id of its request', async () => {
  const errors = [
    { pointer: '/content', detail: 'is too long' },
    { parameter: 'first', detail: 'is no number' },
  ];
  const rejection = problem(422, { code: 'validation-failed', detail: 'wrong', errors }, { 'x-request-id': 'r1' });
  expect((await run('post a', rejection)).stderr).toBe(
    'items: wrong\n  /content is too long\n  first is no number\n  422 validation-failed, request r1\n',
  );
});

describe('a single item', () => {
  const expired = { id: '1-0-0', createdAt: AT, contentExpired: true };

  test('whose content has expired is a duplicate for post, and not found for get', async () => {
    expect(await run('post a', expired)).toMatchObject({ code: 0, stderr: 'duplicate, and its content has expired\n' });
    const gone = problem(410, { code: 'content-expired', item: expired });
    expect(await run('get 1-0-0', gone)).toMatchObject({ code: 4, stdout: lines(expired) });
  });

  test('has its outcome with --json', async () => {
    const item = { id: '1-0-0', content: 'a', createdAt: AT };
    expect((await run('post b --dedup-key k --json', { ...item, contentDiffers: true })).stdout).toBe(
      lines({ outcome: 'duplicate', contentDiffers: true, item }),
    );
    const compared = { kind: 'string', canonical: 'b', sha256: '00' };
    const missing = problem(404, { code: 'item-not-found', ...compared });
    expect(await run('find b --json', missing)).toMatchObject({ code: 4, stdout: lines({ item: null, ...compared }) });
    expect((await run('delete 1-0-0 --yes --json', { erased: ['1-0-0'], absent: [] })).stdout).toBe(
      lines({ id: '1-0-0', deleted: true }),
    );
    expect((await run('stats --json', STATS)).stdout).toBe(lines(STATS));
  });

  test('is not needed to find an item by its deduplication key', async () => {
    const { asked } = await run('find --dedup-key k', { item: { id: '1-0-0' } });
    expect(asked).toEqual(['POST /items/lookup?webhooks=true {"dedupKey":"k"}']);
  });

  test('is posted with all digits of its JSON', async () => {
    const { asked } = await run('post --json-content 12345678901234567891');
    expect(asked).toEqual(['POST /items {"content":12345678901234567891}']);
  });
});

test('export says until when items have expired, also if only an early page has said so', async () => {
  const pages = [
    { items: [], nextCursor: 'c1', expiredUntil: '2027-01-30T00:00:00.000Z' },
    { items: [], nextCursor: 'c2', expiredUntil: AT },
    { items: [{ id: '1-0-0' }], nextCursor: null },
  ];
  expect(await run('export', ...pages)).toMatchObject({
    stdout: lines({ id: '1-0-0' }),
    stderr: `Items that were saved until ${AT} have expired and are missing.\n`,
  });
});

test.each(['export', 'tail', 'search 4711'])('%s names no cursor if it fails before it has one', async (line) => {
  expect((await run(line)).stderr).toMatch(/^items: /);
});

test('tail begins after its cursor, and prints items with all their digits', async () => {
  const item = '{"id":"8","content":12345678901234567891}';
  const { asked, stdout } = await run(
    'tail --after c7',
    new Response(`retry: 0\nid: c8\nevent: item\ndata: ${item}\n\n`, {
      headers: { 'content-type': 'text/event-stream' },
    }),
  );
  expect([asked[0], stdout]).toEqual(['GET /items/feed?after=c7', `${item}\n`]);
});

const found = (id: string, more = {}) => ({
  id,
  createdAt: AT,
  source: 'shop',
  type: null,
  deliveries: [],
  snippet: { before: 'order ', text: '4711', after: ' paid' },
  ...more,
});
const page = (more = {}) => ({ events: [], unreadable: [], nextCursor: null, reachedAt: null, ...more });

function useZone(zone: string): void {
  vi.stubEnv('TZ', zone);
  onTestFinished(() => void vi.unstubAllEnvs());
}

test('a time without a zone is local, and the output says so', async () => {
  useZone('Europe/Berlin');
  expect(await run('seek shop 2027-07-01T12:30 --yes', stateOf('shop'))).toMatchObject({
    asked: ['POST /subscriptions/shop/seek {"to":"2027-07-01T10:30:00Z"}'],
    stderr: '2027-07-01T12:30 is local time (Europe/Berlin), which is 2027-07-01T10:30:00Z in UTC.\n',
  });
  for (const time of ['2027-02-30', '2027-13-01', '2027-01-31T25:00'])
    expect(await run(`search 4711 --until ${time}`)).toMatchObject({ code: 2, asked: [] });
});

describe('search', () => {
  test('says at once that no event has the whole number, and how long the rest takes', async () => {
    const first = page({ match: 'whole', nextMatch: 'anywhere', remainingSeconds: 7_900, nextCursor: 'c1' });
    expect((await run('search 4711', first)).stderr).toMatch(
      /^No event has this as a whole number or code\. Looking inside longer ones\.\nThis reads every event, and takes about 2 hours\./,
    );
    const unreadable = [{ since: null, until: AT, detail: 'a file is damaged' }];
    expect((await run('search 4711', { ...first, unreadable })).stderr).toContain('No event in the searched part has');
  });

  test('takes several words without quotes', async () => {
    expect((await run('search Hanna --source shop Vogel', page())).asked).toEqual([
      expect.stringContaining('"text":"Hanna Vogel"'),
    ]);
  });

  test('passes on all its filters, and a day begins at local midnight', async () => {
    useZone('Asia/Tokyo');
    const filters = '--source shop --since 2027-01-30 --until 2027-01-31T12:00:00Z --state parked --subscription crm';
    const [asked = ''] = (await run(`search 4711 --anywhere ${filters} --after c1`, page())).asked;
    expect(JSON.parse(asked.slice(asked.indexOf('{')))).toMatchObject({
      text: '4711',
      match: 'anywhere',
      source: 'shop',
      since: '2027-01-29T15:00:00Z',
      until: '2027-01-31T12:00:00Z',
      state: 'parked',
      subscription: 'crm',
      cursor: 'c1',
    });
  });

  test('leaves it to the service how to match, without --anywhere', async () => {
    expect((await run('search 4711', page())).asked).toEqual([expect.not.stringContaining('"match"')]);
  });

  test('counts the events of all pages, and prints only their ids with --ids', async () => {
    const pages = [page({ events: [found('2-0-0'), found('1-0-0')], nextCursor: 'c1' }), page()];
    expect(await run('search 4711 --ids', ...pages)).toMatchObject({
      code: 0,
      stdout: '2-0-0\n1-0-0\n',
      stderr: '2 events found.\n',
    });
  });

  test('is incomplete if an early page could not be read', async () => {
    const unreadable = [{ since: null, until: AT, detail: 'a file is damaged' }];
    const pages = [page({ unreadable, nextCursor: 'c1' }), page({ events: [found('1-0-0')] })];
    expect((await run('search 4711', ...pages)).code).toBe(3);
  });

  test('that is stopped says where to continue', async () => {
    const { stderr } = await run('search 4711', page({ nextCursor: 'c1' }), page({ nextCursor: 'c2' }));
    expect(stderr).toContain('To continue, add: --after=c2\n');
  });

  test('says where it has not looked', async () => {
    expect((await run('search 4711', page({ match: 'whole', expiredUntil: AT }))).stderr).toMatch(
      new RegExp(`add --anywhere\\.\nContents up to ${AT} have expired`),
    );
    const widened = [page({ match: 'whole', nextMatch: 'anywhere', nextCursor: 'c1' }), page({ match: 'anywhere' })];
    expect((await run('search 4711', ...widened)).stderr).toMatch(/Looking inside longer ones\.\nNo event found\.\n$/);
  });

  test('shows what became of an event where it is wanted, and nothing that a terminal would obey', async () => {
    const deliveries = [
      { subscription: 'a', state: 'finished', outcome: 'done' },
      { subscription: 'b', state: 'finished', outcome: 'filtered' },
      { subscription: 'c', state: 'waiting', outcome: null, isFailing: true },
      { subscription: 'd', state: 'parked', outcome: null },
      { subscription: 'e', state: 'unread', outcome: null, isRemoved: true },
      { subscription: 'f', state: 'waiting', outcome: null, isFailing: true, isRemoved: true },
      { subscription: 'g', state: 'finished', outcome: 'done', isRemoved: true },
    ];
    expect(
      (await run('search 4711', page({ events: [found('1-0-0', { type: 'paid\u202E', deliveries })] }))).stdout,
    ).toBe(
      `1-0-0  ${AT}  shop  paid\uFFFD  a: done  c: failing  d: parked  f: removed  g: done\n    order 4711 paid\n`,
    );
  });
});

const stateOf = (name: string, more = {}) => ({
  name,
  state: 'active',
  unread: null,
  problem: null,
  oldestUnfinishedAt: null,
  lastFailure: null,
  estimates: [],
  warnings: [],
  ...more,
});

describe('subscriptions', () => {
  test('prints the named ones, and fails if one of them is unknown', async () => {
    const [shop, billing] = [stateOf('shop'), stateOf('billing')];
    const all = { subscriptions: [shop, billing] };
    expect(await run('subscriptions shop --json', all)).toMatchObject({ code: 0, stdout: lines(shop) });
    expect(await run('subscriptions shop other --json', all)).toMatchObject({ code: 4, stdout: lines(shop) });
  });

  test('deletes one with --delete', async () => {
    const deleted = await run('subscriptions shop --delete', noContent());
    expect(deleted).toMatchObject({ code: 0, asked: ['DELETE /subscriptions/shop'] });
    expect((await run('subscriptions shop --delete', problem(409))).code).toBe(5);
  });

  test('has a table of the named ones, whose columns are aligned', async () => {
    const all = { subscriptions: ['crm', 'billing', 'shop'].map((name) => stateOf(name)) };
    const { stdout } = await run('subscriptions crm billing', all);
    expect(stdout.split('\n').map((row) => row.slice(0, 18))).toEqual([
      'name     state   b',
      'crm      active  -',
      'billing  active  -',
      '',
    ]);
  });

  test.each([
    [90, '90 s'],
    [-5, '0 s'],
    [5_400, '90 min'],
    [10_800, '3 h'],
  ])('has each figure in its column, marks estimates, and shows %i s behind as %s', async (seconds, behind) => {
    using _ = vi.spyOn(Date, 'now').mockReturnValue(Date.parse(AT) + seconds * 1_000);
    const figures = { unread: 1, leased: 2, waiting: 3, parked: 4, missed: null, done: 6, filtered: 7 };
    const state = stateOf('shop', { ...figures, estimates: ['unread'], oldestUnfinishedAt: AT });
    const { stdout } = await run('subscriptions', { subscriptions: [state] });
    expect(stdout.split('\n', 2).map((row) => row.split(/ {2,}/).join())).toEqual([
      'name,state,behind,unread,leased,waiting,parked,missed,done,filtered,last failure',
      `shop,active,${behind},~1,2,3,4,-,6,7,-`,
    ]);
  });

  test.each([
    [{ problem: 'No push workers run.', limit: 'rate' }, ['No push workers run.']],
    [{ pausedUntil: AT, limit: 'pause' }, [`Its consumer asked for a pause until ${AT}.`]],
    [{ limit: 'rate' }, ['The limit "rate" holds items back.']],
    [{}, []],
  ])('says below the table what holds one back, and its warnings: %j', async (more, remarks) => {
    const state = stateOf('shop', { ...more, warnings: ['No item has /tpye.'] });
    const { stdout } = await run('subscriptions', { subscriptions: [state] });
    expect(stdout.split('\n').slice(2, -1)).toEqual([...remarks, 'No item has /tpye.'].map((one) => `shop: ${one}`));
  });
});

describe('parked', () => {
  test.each([
    ['1-0-0', '{"ids":["1-0-0"]}', 4],
    ['all', '{"all":true}', 0],
  ])('--retry %s asks for %s, and ends with %i if nothing was parked', async (which, body, code) => {
    const asked = [`POST /subscriptions/shop/parked/retry ${body}`];
    expect(await run(`parked shop --retry ${which}`, { retried: 0 })).toMatchObject({ code, asked });
  });

  test('--drop all drops the items of every page', async () => {
    const pages = [
      { parked: [{ id: '1-0-0' }], next: '1-0-0' },
      { parked: [{ id: '2-0-0' }], next: null },
    ];
    const { asked } = await run('parked shop --drop all', ...pages, noContent(), noContent());
    expect(asked.slice(2)).toEqual(['1-0-0', '2-0-0'].map((id) => `DELETE /subscriptions/shop/parked/${id}`));
  });

  test('shows the answer of the endpoint on one line, and as it is with --json', async () => {
    const one = {
      id: '1-0-0',
      parkedAt: AT,
      attempts: 3,
      error: 'status 500',
      answer: 'no\n\u001Bstock\n',
      item: null,
    };
    const listed = { parked: [one], next: null };
    expect((await run('parked shop', listed)).stdout).toContain(`1-0-0  ${AT}  3 attempts  status 500: no stock\n`);
    expect((await run('parked shop --json', listed)).stdout).toBe(lines(one));
  });
});

test.each([
  ['unread', 0],
  ['queued', 5],
  ['not-wanted', 5],
  ['of-a-later-release', 1],
])('resend of an item that is %s ends with %i, although the next one is sent', async (outcome, code) => {
  const results = [
    { id: '1-0-0', outcome },
    { id: '2-0-0', outcome: 'resent' },
  ];
  expect(await run('resend shop 1-0-0 2-0-0 --json', { results })).toMatchObject({ code, stdout: lines(...results) });
});

test('setup test sends a test event to a source, and to nothing else', async () => {
  expect(await run('setup test sources/shop', { id: '1-0-0', type: 'item_integration.test' })).toMatchObject({
    asked: ['POST /setup/sources/shop/test'],
    stdout: expect.stringContaining('saved as 1-0-0'),
  });
  expect(await run('setup test subscriptions/shop')).toMatchObject({ code: 2, asked: [] });
});

test('pause and resume show the state, and who has paused it', async () => {
  expect(await run('pause shop', { ...stateOf('shop'), state: 'paused', pausedAt: AT, pausedBy: 'ada' })).toMatchObject(
    {
      asked: ['POST /subscriptions/shop/pause {}'],
      stdout: expect.stringContaining(`shop: ada paused it at ${AT}.`),
    },
  );
  expect(await run('resume shop', stateOf('shop'))).toMatchObject({ asked: ['POST /subscriptions/shop/resume {}'] });
});

test('pause has an end on request, and fails if the service has ignored that', async () => {
  const paused = { ...stateOf('shop'), state: 'paused', pausedAt: AT, pausedUntil: null };
  expect(await run('pause shop --for 2h', { ...paused, pausedUntil: AT })).toMatchObject({
    code: 0,
    asked: ['POST /subscriptions/shop/pause {"for":"2h"}'],
    stdout: expect.stringContaining(`It continues by itself at ${AT}.`),
  });
  expect(await run(`pause shop --until ${AT}`, paused)).toMatchObject({
    code: 1,
    asked: [`POST /subscriptions/shop/pause {"until":"${AT}"}`],
    stderr: expect.stringContaining('items resume shop'),
  });
  expect(await run(`pause shop --for 2h --until ${AT}`)).toMatchObject({ code: 2, asked: [] });
});

test('seek with an end counts that span without --yes, and replays all its parts with it', async () => {
  const [middle, end] = ['2027-01-31T12:30:00.000Z', '2027-01-31T13:00:00.000Z'];
  expect(await run(`seek shop ${AT} --until ${end}`, { matching: 17, countedUntil: null })).toMatchObject({
    asked: [`GET /subscriptions/shop/matches?since=${AT}&until=${end}`],
    stderr: expect.stringContaining(': 17.'),
  });
  const parts = [
    { replayed: 10, replayedUntil: middle },
    { replayed: 7, replayedUntil: null },
  ];
  expect(await run(`seek shop ${AT} --until ${end} --yes --json`, ...parts)).toMatchObject({
    asked: [AT, middle].map((to) => `POST /subscriptions/shop/seek {"to":"${to}","until":"${end}"}`),
    stdout: lines({ replayed: 17 }),
  });
  expect(await run(`seek shop ${end} --until ${AT} --yes`)).toMatchObject({ code: 2, asked: [] });
});

test('seek counts from its time without --yes, and moves there with it', async () => {
  expect(await run(`seek shop ${AT}`, { matching: 17, countedUntil: null })).toMatchObject({
    asked: [`GET /subscriptions/shop/matches?since=${AT}`],
    stderr: expect.stringContaining(': 17.'),
  });
  const { asked } = await run(`seek shop ${AT} --yes`, stateOf('shop'));
  expect(asked).toEqual([`POST /subscriptions/shop/seek {"to":"${AT}"}`]);
});

test('deliveries says when an item comes again, what was answered, and if its outcome is not known', async () => {
  const attempts = [{ attempt: 1, at: AT, outcome: 'status 500', answer: 'no stock' }];
  const deliveries = [
    { subscription: 'a', state: 'waiting', dueAt: AT, attempts },
    { subscription: 'b', state: 'finished', outcome: null, attempts: [] },
  ];
  const history = { id: '1-0-0', createdAt: AT, repeats: [], deliveries };
  expect((await run('deliveries 4711', { items: [history] })).stdout.split('\n').slice(1, -1)).toEqual([
    `a: waiting until ${AT}`,
    `  1  ${AT}  status 500: no stock`,
    'b: finished (it is not known whether it was delivered)',
  ]);
  expect((await run('deliveries 4711 --json', { items: [history] })).stdout).toBe(lines(history));
});

test('deliveries promises nothing for a removed subscription', async () => {
  const deliveries = [
    { subscription: 'a', state: 'unread', dueAt: null, attempts: [] },
    { subscription: 'b', state: 'unread', dueAt: null, attempts: [] },
    { subscription: 'c', state: 'waiting', dueAt: AT, attempts: [] },
    { subscription: 'd', state: 'finished', outcome: 'done', attempts: [] },
  ];
  const items = [{ id: '1-0-0', createdAt: AT, repeats: [], deliveries }];
  const subscriptions = ['a', 'b', 'c', 'd'].map((name) => ({ name, state: name === 'a' ? 'active' : 'paused' }));
  expect((await run('deliveries 4711', { items }, { subscriptions })).stdout.split('\n').slice(1, -1)).toEqual([
    'a: unread',
    'c: removed (the subscription is no longer in the file)',
    'd: finished, done (its consumer confirmed it)',
  ]);
});
