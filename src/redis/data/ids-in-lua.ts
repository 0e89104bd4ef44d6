// Gives a script the functions of ids.lua and server-time.lua.
import { readFileSync } from 'node:fs';

const SHARED = ['ids.lua', 'server-time.lua']
  .map((name) => readFileSync(new URL(name, import.meta.url), 'utf8'))
  .join('\n');
/** Its flags must stay in the first line. */
const HEADER = /^(?:#!.*\n)?(?:--.*\n)*/;

export const withIds = (script: string): string => script.replace(HEADER, (header) => `${header}\n${SHARED}`);
