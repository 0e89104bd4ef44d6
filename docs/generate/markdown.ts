// What the generated pages of docs/reference share.
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

export const readProjectFile = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

export const code = (text: string): string => `\`${text}\``;

export const block = (text: string): string => `\`\`\`text\n${text.trim()}\n\`\`\``;

/** Turns each `docs/PAGE.md` in a description into a link. */
export const linked = (text: string): string =>
  text.replaceAll(
    /\bdocs\/([\w/-]+\.md)(#[\w-]+)?/g,
    (_, path: string, anchor = '') => `[${posix.basename(path)}](${posix.relative('reference', path)}${anchor})`,
  );

export const table = (titles: readonly string[], rows: readonly (readonly string[])[]): string =>
  [titles, titles.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', String.raw`\|`)).join(' | ')} |`)
    .join('\n');

export const page = (title: string, ...parts: readonly string[]): string =>
  `# ${title}\n\n<!-- Generated from the code by "npm run docs". Do not edit. -->\n\n${parts.join('\n\n')}\n`;
