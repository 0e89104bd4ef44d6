// Generates the table of docs/settings.md from the schema of the settings.
import { SECRET_SETTINGS, settingsSchema } from '../../src/process/settings.ts';

/** Of earlier releases. */
export const UNLISTED = ['GRAFANA_PORT'];

/** One row for each other setting: name, default and description. */
export function settingsTable(): string {
  const defaults = settingsSchema.parse({}) as Record<string, string | number | undefined>;
  const listed = Object.entries(settingsSchema.shape).filter(([name]) => !UNLISTED.includes(name));
  const rows = listed.map(([name, schema]) => {
    const isSecret = (SECRET_SETTINGS as readonly string[]).includes(name);
    const value = defaults[name];
    const shown = value === undefined || value === '' ? '' : `\`${value}\``;
    return `| \`${name}\`${isSecret ? ' ¹' : ''} | ${shown} | ${schema.description ?? ''} |`;
  });
  return ['| Setting | Default | |', '|---|---|---|', ...rows].join('\n');
}
