// The machine's own Chromium, without a window.
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';

const NAMES = ['chromium', 'google-chrome', 'chromium-browser'];
const MACOS = '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome';

const folders = (process.env['PATH'] ?? '').split(delimiter);
const paths = [...NAMES.flatMap((name) => folders.map((folder) => join(folder, name))), MACOS];
const executablePath = paths.find((path) => existsSync(path));

export const hasChromium = executablePath !== undefined;

/** Without updates, so that every request is from the page. */
export function startChromium(): Promise<Browser> {
  if (executablePath === undefined)
    throw new Error('No Chromium is here; "sh stack/bootstrap.sh --browser" installs it.');
  return chromium.launch({
    executablePath,
    args: [
      // Chromium has no sandbox for root. It opens only our own pages.
      '--no-sandbox',
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  });
}
