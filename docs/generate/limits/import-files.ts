// The limits of `items import` for JSON files and workbooks, and those of the client.
import type { Limit } from './limit.ts';

export const importedFiles: readonly Limit[] = [];
