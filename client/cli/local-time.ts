// A time without a zone is local time, as in the console.
import { type Context, UsageError } from './command.ts';

const WITHOUT_ZONE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?$/;

/** The time for the service. Says how it has read one without a zone, and leaves all other texts as they are. */
export function withZone(text: string, { output }: Pick<Context, 'output'>): string {
  const [, day, clock = '00:00'] = WITHOUT_ZONE.exec(text) ?? [];
  if (day === undefined) return text;
  const time = new Date(`${day}T${clock}`);
  // JavaScript takes February 30 for a day in March.
  if (Number.isNaN(time.getTime()) || !new Date(day).toISOString().startsWith(day))
    throw new UsageError(`"${text}" is no time.`);
  const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone as string | undefined;
  const utc = time.toISOString().replace('.000', '');
  output.say(`${text} is local time${zone === undefined ? '' : ` (${zone})`}, which is ${utc} in UTC.`);
  return utc;
}
