// A short run of the chaos suite: it fails without a protection, and passes with all of them.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { HAS_GARAGE } from '../../chaos/system/garage.ts';
import { canCutNetworks } from '../../chaos/system/namespace.ts';
import { CONTROLS, type Control, IN_CLUSTER } from '../../chaos/controls/controls.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NEED_CUTS: readonly Control[] = ['acks-0', 'acks-1', 'no-replay', 'acks-0-deliveries', 'archive-acks-0'];

type Run = { readonly code: number; readonly output: string };

function chaos(...flags: string[]): Promise<Run> {
  return new Promise((resolve) => {
    const argv = ['chaos/run.ts', ...flags];
    const child = execFile(process.execPath, argv, { cwd: ROOT, timeout: 280_000 }, (_error, stdout, stderr) => {
      resolve({ code: child.exitCode ?? 1, output: stdout + stderr });
    });
  });
}

for (const [control, shards] of [
  ...CONTROLS.map((one) => [one, 1] as const),
  ...IN_CLUSTER.map((one) => [one, 3] as const),
]) {
  const needsCuts = NEED_CUTS.includes(control);
  test.skipIf(needsCuts && !canCutNetworks())(
    `with ${control} and ${shards} masters the suite fails, as it must`,
    async () => {
      const { code, output } = await chaos('--control', control, '--shards', `${shards}`, '--seed', '1');
      expect(output).toContain(`RED, as it must be: with ${control}`);
      expect(code, output).toBe(0);
    },
  );
}

test.skipIf(!HAS_GARAGE)('without the recovery, a takeover loses items, as it must', async () => {
  const { code, output } = await chaos('--control', 'no-recovery', '--seed', '1', '--rate', '30');
  expect(output).toContain('RED, as it must be: with no-recovery');
  expect(code, output).toBe(0);
});

test('if forgotten items stay in the archive, a rebuild loses items, as it must', async () => {
  const { code, output } = await chaos('--control', 'forget-index-only', '--seed', '1', '--rate', '30');
  expect(output).toContain('RED, as it must be: with forget-index-only');
  expect(code, output).toBe(0);
});

test('killing an instance and a master under load loses no acknowledged item', async () => {
  // Another slow file runs beside this one, and an instance without CPU time lets requests time out.
  const { code, output } = await chaos('--only', 'instance-kill,master-kill', '--seed', '1', '--rate', '100');
  expect(output).toContain('nothing lost, nothing doubled.');
  expect(code, output).toBe(0);
});
