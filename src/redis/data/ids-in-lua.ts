// Gives a script the functions of ids.lua and server-time.lua, and on request those of the other shared files.
import { readFileSync } from 'node:fs';

const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');
const SHARED = ['ids.lua', 'server-time.lua'].map(read).join('\n');
const OBJECTS = ['objects.lua', 'erased-heads.lua'].map(read).join('\n');
/** Its flags must stay in the first line. */
const HEADER = /^(?:#!.*\n)?(?:--.*\n)*/;

const including = (shared: string, script: string): string =>
  script.replace(HEADER, (header) => `${header}\n${shared}`);

export const withIds = (script: string): string => including(SHARED, script);

export const withLogEntries = (script: string): string => including(read('log-entries.lua'), script);

/** Includes `withIds`. The archiver may not use HSET on the index. */
export const withObjects = (script: string, user: 'service' | 'archiver' = 'service'): string =>
  including(`${SHARED}\nlocal SET_FIELD = '${user === 'service' ? 'HSET' : 'HSETNX'}'\n${OBJECTS}`, script);
