import { readFileSync } from 'node:fs';

/** The only earlier release that can run beside this one, and to which it rolls back. `npm run release` sets it. */
export const previousRelease = (): string =>
  (JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as { previousRelease: string })
    .previousRelease;
