// The known Sentinels, from the replies of reachable ones.
import { describe, expect, test } from 'vitest';
import { SentinelDiscovery, type SentinelReply } from '../../../../src/redis/masters/sentinel-discovery.ts';

/** x is c after it has lost its data. */
const AT: Record<string, string> = { a: '10.0.0.1:1', b: '10.0.0.2:1', c: '10.0.0.3:1', x: '10.0.0.3:1' };
const SILENT = new Error('Command timed out');
const START_MS = 60_000;

/** The reply of Sentinel `id`, which knows these others. */
function knows(id: string, others: string, quorum = 2): SentinelReply {
  const known = new Map(others.split('').map((other) => [other, AT[other] ?? `10.0.0.9:${other}`]));
  return { id, others: known, quorum, master: 'm', nodes: new Map(), state: '', isFailingOver: false, isInTilt: false };
}

/** A poll over these connections; an address with a + was discovered, not configured. */
const poll = (replies: Record<string, SentinelReply | Error>) =>
  Object.entries(replies).map(([address, reply]) => ({
    address: address.replace('+', ''),
    isListed: !address.startsWith('+'),
    reply,
  }));

/** The state after the last of these polls: `responding of all`, and the connections to open and close. */
function after(polls: Record<string, SentinelReply | Error>[], everyMs = 300): string {
  const discovery = new SentinelDiscovery(START_MS);
  const last = polls.map((replies, i) => discovery.update(poll(replies), START_MS + i * everyMs)).at(-1)!;
  const answering = [...last.answers.values()].filter((answer) => answer !== null).length;
  const connected = poll(polls.at(-1)!);
  const changes = [
    ...last.unlisted.filter((one) => !connected.some(({ address }) => address === one)).map((one) => `+${one}`),
    ...connected.filter((one) => !one.isListed && !last.unlisted.includes(one.address)).map((one) => `-${one.address}`),
  ];
  return [`${answering} of ${last.answers.size}`, ...changes].join(' ');
}

describe('one that is listed', () => {
  test('leads to the others, and is not a majority by itself', () => {
    expect(after([{ one: knows('a', 'bc') }])).toBe(`1 of 3 +${AT['b']} +${AT['c']}`);
  });

  test('that lost its state is not a majority: its quorum shows that there are more', () => {
    expect(after([{ one: knows('a', '') }])).toBe('1 of 2');
    expect(after([{ one: knows('a', '', 1) }])).toBe('1 of 1');
  });

  test('that forgets the others does not remove them', () => {
    expect(after([{ one: knows('a', 'bc') }, { one: knows('a', '') }])).toMatch(/^1 of 3/);
  });
});

describe('Sentinels that all start anew, without their data,', () => {
  const BEFORE = { one: knows('a', 'bc'), two: knows('b', 'ac'), three: knows('c', 'ab') };

  test('are those that count, although they return one by one', () => {
    const first = { one: knows('d', ''), two: SILENT, three: SILENT };
    expect(after([BEFORE, first])).toMatch(/^1 of 3/);
    const second = { one: knows('d', 'e'), two: knows('e', 'd'), three: SILENT };
    expect(after([BEFORE, first, second])).toMatch(/^2 of 3/);
    const all = { one: knows('d', 'ef'), two: knows('e', 'df'), three: knows('f', 'de') };
    expect(after([BEFORE, first, second, all])).toMatch(/^3 of 3/);
  });

  test('are no majority while the others are cut off', () => {
    expect(after([BEFORE, { one: knows('d', ''), two: SILENT, three: SILENT }])).toMatch(/^1 of 3/);
  });
});

test('half of the Sentinels cannot remove the other half', () => {
  const halves = { one: knows('a', 'b'), two: knows('b', 'a') };
  expect(after([{ one: knows('a', 'bcd'), two: knows('b', 'acd') }, halves])).toMatch(/^2 of 4/);
  expect(after([{ one: knows('a', 'b', 1) }, { one: knows('a', '', 1) }])).toMatch(/^1 of 2/);
});

test('a Sentinel that others know by a new id takes the place of the former one at its address', () => {
  expect(after([{ one: knows('a', 'bc') }, { one: knows('a', 'bx') }])).toMatch(/^1 of 3/);
});

test('a Sentinel counts once, however many addresses lead to it', () => {
  expect(after([{ one: knows('a', 'bc'), two: knows('a', 'bc'), three: knows('b', 'ac') }])).toBe(`2 of 3 +${AT['c']}`);
  expect(after([{ one: knows('a', '', 1), two: knows('a', '', 1) }])).toBe('1 of 1');
});

test('listed Sentinels that never responded are counted', () => {
  const replies = { one: knows('a', 'bc'), two: SILENT, three: SILENT };
  expect(after([replies])).toBe('1 of 3');
  expect(after([replies, replies], 3_000)).toBe(`1 of 3 +${AT['b']} +${AT['c']}`);
  expect(after([{ one: SILENT, two: SILENT, three: SILENT }])).toBe('0 of 3');
});

test('a connection is closed if a listed address leads to the same Sentinel, or if that is gone', () => {
  const found = { [`+${AT['b']}`]: knows('b', 'ac'), [`+${AT['c']}`]: knows('c', 'ab') };
  expect(after([{ one: knows('a', 'bc'), ...found }])).toBe('3 of 3');
  expect(after([{ one: knows('c', 'ab'), ...found }])).toBe(`2 of 3 +${AT['a']} -${AT['c']}`);
  const without = { [`+${AT['b']}`]: knows('b', 'a'), [`+${AT['c']}`]: SILENT };
  expect(
    after([
      { one: knows('a', 'bc'), ...found },
      { one: knows('a', 'b'), ...without },
    ]),
  ).toBe(`2 of 2 -${AT['c']}`);
});
