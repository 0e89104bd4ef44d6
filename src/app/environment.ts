// Where a process gets its settings. Apart from entry.ts, so that a command can start without the logger and the schemas.
import { readFileSync } from 'node:fs';
import { decodeText } from '../lib/json-file/decode-text.ts';
import type { Environment } from './config.ts';

export const env: Environment = process.env;

export const readFile = (path: string): string => decodeText(readFileSync(path));
