// The limits of `items import` for CSV files and other tables.
import { MAX_CSV_COLUMNS } from '../../../client/cli/csv-rows.ts';
import { MAX_TITLE_ROWS } from '../../../client/cli/table/header.ts';
import { MAX_FOOTER_ROWS } from '../../../client/cli/table/records.ts';
import { MAX_MESSAGE_BYTES } from '../../../client/limits.ts';
import { bytes, count, type Limit } from './limit.ts';

const beyond = 'exit code 2, nothing is sent';

export const importedTables: readonly Limit[] = [
  { what: 'A row of a CSV file, with any number of lines', value: bytes(MAX_MESSAGE_BYTES), beyond },
  { what: 'Cells in a row of a CSV file', value: count(MAX_CSV_COLUMNS), beyond },
  { what: 'Rows of titles above the header of a table', value: count(MAX_TITLE_ROWS), setBy: '--header', beyond },
  { what: 'Rows that `--footer` leaves out', value: count(MAX_FOOTER_ROWS), beyond },
];
