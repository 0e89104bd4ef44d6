// The CPU time of a nightly upload beside PostgreSQL, and what an unchanged one stores.
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ROOT } from '../../stack/root.ts';
import type { Stack } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { askAt } from '../ask.ts';
import { type Candidate, instanceOf, NO_REWRITES, startOnPostgres, startOurs } from '../candidate.ts';
import { cpuOf } from '../compare.ts';
import { mapRoles, meterOf, type Seconds, sumOf } from '../meter.ts';
import { countsOf, memoryWithoutLogs } from '../redis-memory.ts';
import { compared, type Figure, spreadOf } from '../report.ts';
import type { ScenarioContext } from '../scenario.ts';
import { hasArchived } from '../scenarios/whole.ts';
import { pidsOf } from '../workshop.ts';
import { repeated, send, type Upload, uploadOf } from './catalogue.ts';

const MAX_ROUNDS = 3;

export async function uploadFigures({ workshop, times, say }: ScenarioContext, rows: number): Promise<Figure[]> {
  const start = () => startOurs(workshop, { archivers: 1, redisArgs: NO_REWRITES });
  const peers = [
    await startOnPostgres(workshop, 'postgres', 0),
    await startOnPostgres(workshop, 'postgres-replicated', 2),
  ];
  let stack = await start();
  let night = 0;
  let upload = uploadOf({ rows }, night);
  for (const candidate of [candidateOf(stack), ...peers]) await uploadTo(candidate, upload);

  const figures: Figure[] = [];
  for (const place of ['Redis', 'the archive']) {
    if (place === 'the archive') {
      // A rebuild brings back only the index.
      await sweep(stack);
      await stack.stop();
      rmSync(join(workshop.dir, 'ours/redis'), { recursive: true });
      stack = await start();
    }
    // This also warms up the code for unchanged rows.
    const own = await growthFigures(stack, repeated(upload));
    for (const peer of peers) await uploadTo(peer, repeated(upload));
    const turns = await Promise.all(
      [candidateOf(stack), ...peers].map(async (candidate) => ({
        candidate,
        meter: await meterOf(() => cpuOf(candidate.pids)),
        samples: [] as Seconds[],
      })),
    );
    for (let round = 0; round < Math.min(times.rounds, MAX_ROUNDS); round++) {
      const next = (upload = uploadOf({ rows }, ++night));
      for (const { candidate, meter, samples } of round % 2 === 0 ? turns : turns.toReversed()) {
        const microseconds = mapRoles(
          await meter(() => uploadTo(candidate, next)),
          (seconds) => (seconds * 1e6) / rows,
        );
        samples.push(microseconds);
        const roles = Object.entries(microseconds).map(([role, value]) => `${role} ${value.toFixed(1)}`);
        say(`contents in ${place}, ${candidate.name}: µs for a row in ${roles.join(', ')}`);
      }
    }
    const [ours = [], single = [], replicated = []] = turns.map(({ samples }) => samples);
    own.unshift(...cpuFigures(ours, single, replicated));
    figures.push(...own.map((figure) => ({ ...figure, what: `Contents in ${place}: ${figure.what}` })));
  }
  await stack.stop();
  return figures;
}

function candidateOf(stack: Stack): Candidate {
  const { url, archivers, nginx } = stack;
  return {
    name: 'ours',
    url,
    pids: { ...instanceOf(stack).pids, archiver: pidsOf(archivers), nginx: pidsOf([nginx]) },
    hasCaughtUp: (sinceMs) => hasArchived(archivers[0]?.url ?? '', sinceMs),
  };
}

/** Also waits for the work that the upload has left for later. */
async function uploadTo({ name, url, hasCaughtUp }: Candidate, upload: Upload): Promise<void> {
  await send(askAt(url), upload);
  const endedMs = performance.now();
  if (hasCaughtUp === undefined) return;
  await waitFor(() => hasCaughtUp(performance.now() - endedMs), { what: `${name} did not catch up`, everyMs: 2_000 });
}

async function sweep({ archivers: [archiver] }: Stack): Promise<void> {
  await promisify(execFile)(process.execPath, ['src/archiver/command.ts', 'sweep'], {
    cwd: ROOT,
    env: archiver?.settings,
  });
}

async function growthFigures({ url, redis }: Stack, unchanged: Upload): Promise<Figure[]> {
  const master = await redis.masterNode();
  const read = async () => ({ ...(await countsOf(master)), bytes: await memoryWithoutLogs(master) });
  const before = await read();
  await send(askAt(url), unchanged);
  const after = await read();
  return [
    { what: 'contents in Redis before the first round', value: after.contents },
    { what: 'contents that a whole unchanged upload adds', value: after.contents - before.contents },
    { what: '… keys', value: after.keys - before.keys },
    { what: '… bytes of all keys but the logs', value: after.bytes - before.bytes },
  ];
}

const ofRole = (samples: readonly Seconds[], role: string): number[] => samples.map((sample) => sample[role] ?? 0);

function cpuFigures(ours: readonly Seconds[], single: readonly Seconds[], replicated: readonly Seconds[]): Figure[] {
  const withoutReplicas = ours.map((sample) => sumOf(sample) - (sample['replicas'] ?? 0));
  return [
    compared('CPU µs for a row, without the replicas', withoutReplicas, 'postgres', single.map(sumOf)),
    compared('… with two replicas', ours.map(sumOf), 'postgres-replicated', replicated.map(sumOf)),
    compared('… only the instance', ofRole(ours, 'api'), 'Fastify', ofRole(single, 'api')),
    compared('… only the master', ofRole(ours, 'database'), 'PostgreSQL', ofRole(single, 'database')),
    ...['replicas', 'archiver', 'nginx'].map((role) => ({
      what: `… only ${role}`,
      value: spreadOf(ofRole(ours, role)).median,
    })),
  ];
}
