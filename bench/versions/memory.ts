// The bytes of Redis for an object with one version: its entry in the index, and its head.
import { join } from 'node:path';
import { startSmallStack } from '../../stack/small-stack.ts';
import { askAt } from '../ask.ts';
import { memoryWithoutLogs } from '../redis-memory.ts';
import type { Figure } from '../report.ts';
import type { ScenarioContext } from '../scenario.ts';
import { send, uploadOf } from './catalogue.ts';

/** `rows` is the size of an upload, and divides each of `sizes`. */
export async function memoryFigures(
  { workshop, say }: ScenarioContext,
  rows: number,
  sizes: readonly number[],
  hasVersion: boolean,
): Promise<Figure[]> {
  const dir = join(workshop.dir, hasVersion ? 'with-version' : 'without-version');
  await using stack = await startSmallStack({ dir, archivers: 0, env: { REDIS_MAXMEMORY: '2gb' } });
  const emptyBytes = await memoryWithoutLogs(stack.redis.node);
  const figures: Figure[] = [];
  let first = 0;
  for (const size of sizes) {
    for (; first < size; first += rows) await send(askAt(stack.url), uploadOf({ rows, first, hasVersion }, 0));
    const what = `${size.toLocaleString('en')} objects${hasVersion ? ' with `version`' : ''}: bytes for each, without its content`;
    const value = ((await memoryWithoutLogs(stack.redis.node)) - emptyBytes) / size;
    say(`${what}: ${value.toFixed(1)}`);
    figures.push({ what, value });
  }
  return figures;
}
