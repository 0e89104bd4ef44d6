// What the scenarios of a takeover and a recovery do with the archive of a stack.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { ROOT } from '../stack/root.ts';
import { loginSettings } from '../stack/secrets.ts';
import type { Stack } from '../stack/stack.ts';
import { waitFor } from '../stack/wait.ts';

export type Settings = Readonly<Record<string, string>>;

export const PATIENCE_MS = 3_600_000;

export const savedAt = async ({ url }: Stack): Promise<number | undefined> =>
  ((await (await fetch(`${url}/v1/stats`)).json()) as { readonly saved?: number }).saved;

/** Waits until the archive has all that is saved now. */
export async function untilArchived({ archivers }: Stack): Promise<void> {
  const savedAtMs = Date.now();
  const isArchived = async (): Promise<boolean> => {
    const askedAtMs = Date.now();
    const text = await (await fetch(`${archivers[0]?.url}/metrics`)).text();
    return 1_000 * Number(/^archive_lag_seconds (\S+)/m.exec(text)?.[1]) < askedAtMs - savedAtMs;
  };
  await waitFor(isArchived, { what: 'the archive lacks items', everyMs: 1_000, timeoutMs: PATIENCE_MS });
}

export async function runArchiveCommand({ redis }: Stack, settings: Settings, ...args: string[]): Promise<void> {
  const env = { ...redis.settings, ...loginSettings(redis.secrets, 'archiver'), ...settings };
  await promisify(execFile)(process.execPath, ['src/archiver/command.ts', ...args], { cwd: ROOT, env });
}
