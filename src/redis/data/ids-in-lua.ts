// Gives a script the functions of ids.lua.
import { readFileSync } from 'node:fs';

const IDS = readFileSync(new URL('ids.lua', import.meta.url), 'utf8');
/** Its flags must stay in the first line. */
const HEADER = /^(?:#!.*\n)?(?:--.*\n)*/;

export const withIds = (script: string): string => script.replace(HEADER, (header) => `${header}\n${IDS}`);
