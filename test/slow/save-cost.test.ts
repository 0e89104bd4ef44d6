// CPU time, compared within one run: a save with an empty post, a hostile body with an ordinary one.
import { expect, test } from 'vitest';
import { startCandidates } from '../../bench/candidate.ts';
import { compare } from '../../bench/compare.ts';
import { cpuOfRole, type Row, spread } from '../../bench/report.ts';
import { Workshop } from '../../bench/workshop.ts';
import { createTestApp } from '../support/test-app.ts';

/**
 * On two machines, the API's ratio was 2.8 to 4.1 and the master's 0.32 to 0.44. The limits are low enough to notice a doubling.
 * The test takes the cheapest round: a busy machine changes that by 6 %, and the median by 15 %.
 */
const MOST_API = 5;
/** Against the instance, because the ratio to an empty post differs between machines almost twofold. */
const MOST_MASTER = 0.6;

// CPU time is read from /proc.
test.skipIf(process.platform !== 'linux')(
  'the CPU of a save is at most a fixed multiple of an empty post',
  { timeout: 180_000 },
  async () => {
    await using workshop = await Workshop.open();
    const candidates = await startCandidates(workshop, ['ours', 'empty'], console.log);
    const shape = { connections: 64, work: { kind: 'save', contentBytes: 100 } } as const;
    // Short rounds in turn, so that other load affects both.
    const times = { rounds: 7, durationMs: 1_000 };
    const [ours, empty] = await compare(shape, candidates, times, workshop.load);
    expect([...new Set(ours?.samples.flatMap(({ statuses }) => Object.keys(statuses)))]).toEqual(['201']);
    const api = cpuMicroseconds(ours, 'api') / cpuMicroseconds(empty, 'api');
    const master = cpuMicroseconds(ours, 'database') / cpuMicroseconds(ours, 'api');
    console.log(`CPU of a save: API ÷ empty post ${api.toFixed(2)}, Redis master ÷ API ${master.toFixed(2)}`);
    expect(api).toBeLessThan(MOST_API);
    expect(master).toBeLessThan(MOST_MASTER);
  },
);

// CVE-2026-21717: these had one hash in V8, and took 40 times the CPU.
test('strings with colliding hashes cost no more than others', async () => {
  await using service = await createTestApp({ maxContentBytes: 2 ** 20 });
  const cpuOf = async (distance: number): Promise<number> => {
    const content = Array.from({ length: 65_000 }, (_, i) => String(i * distance + 1));
    const before = process.cpuUsage();
    expect((await service.save(content)).statusCode).toBe(201);
    const { user, system } = process.cpuUsage(before);
    service.reset();
    return user + system;
  };
  const [hostile, ordinary]: number[][] = [[], []];
  for (let round = 0; round < 5; round++) {
    hostile!.push(await cpuOf(65_536));
    ordinary!.push(await cpuOf(65_537));
  }
  expect(Math.min(...hostile!) / Math.min(...ordinary!)).toBeLessThan(3);
});

/** The minimum of all rounds. */
function cpuMicroseconds(row: Row | undefined, role: string): number {
  if (row === undefined) throw new Error('a candidate was not measured');
  return spread(row, cpuOfRole(role)).min;
}
