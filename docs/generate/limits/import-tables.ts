// The limits of `items import` for CSV files and other tables.
import type { Limit } from './limit.ts';

export const importedTables: readonly Limit[] = [];
