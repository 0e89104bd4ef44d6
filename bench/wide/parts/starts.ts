// Commands that have little to do, so that their start is what counts.
import { startDeployment } from '../deployment.ts';
import { measureIn } from '../measure.ts';
import { forEach } from '../requests.ts';
import { times } from '../shapes.ts';
import type { Tools } from '../tools.ts';

const PROGRAMS = ['src/archiver/command.ts', 'src/operator/check/main.ts', 'src/operator/keys/main.ts'];
/** The time of a command is known only to 10 ms. */
const STARTS = 3;

export async function starts(tools: Tools): Promise<void> {
  const { commands, sheet, sized } = tools;
  await commands.build();
  await using deployment = await startDeployment(tools, { kind: 'sentinel' });
  const { jobs } = await measureIn(tools, deployment);
  const count = sized(STARTS);
  const repeat = (start: () => Promise<unknown>) => () => forEach(times(count, Number), 1, start);
  const measure = async (name: string, start: () => Promise<unknown>): Promise<void> => {
    // The first start can fill a cache.
    if (sheet.wants(name)) await start();
    await jobs(
      name,
      count,
      repeat(start),
      repeat(() => commands.run([process.execPath, '-e', '0'])),
    );
  };

  await measure('items stats, as installed', () => commands.items(deployment, ['stats']));
  await measure('items stats, in a checkout', () =>
    commands.node('release/items.mjs', 'stats', '--url', deployment.url),
  );
  await measure('./items status --data', () =>
    commands.operate(deployment.data, 'status').catch((error: Error & { stdout?: string }) => {
      // It ends with an error, because the archiver is paused.
      if (!/archiver/i.test(error.stdout ?? '')) throw error;
    }),
  );
  for (const path of PROGRAMS) await measure(`${path} --help`, () => commands.node(path, '--help'));
}
