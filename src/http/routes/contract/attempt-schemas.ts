// The failure rate and the response times of a subscription.
import { z } from 'zod';
import { CAUSES } from '../../../features/history/failure-causes.ts';
import { count } from './common-schemas.ts';
import { itemId } from './item-schemas.ts';

const time = z.iso.datetime();

export const responseTimes = {
  medianMs: count(
    'The median response time, rounded by up to 8 %. A timeout counts with its duration, a failed connection does not. Null without any.',
  ).nullable(),
  p95Ms: count('The time that 95 % of those attempts did not exceed.').nullable(),
};

const span = {
  count: count('Attempts, also those of items that were delivered later.'),
  postponed: count('Further attempts that do not count, because the endpoint was down or asked for a pause.'),
  firstAt: time,
  lastAt: time,
  lastId: itemId.meta({ description: 'The item of the last one. Its timeline has the error and the response.' }),
};

const failedAttempts = z.strictObject({
  cause: z.enum(CAUSES).meta({ description: '`other` includes the errors of pull workers. More may follow.' }),
  status: z.int().nullable().meta({ description: 'The HTTP status of the endpoint, if `cause` is `status`.' }),
  ...span,
  peak: z.strictObject(span).meta({ description: 'The largest part of them that came in steps without a gap.' }),
  example: z
    .strictObject({ id: itemId, at: time })
    .meta({ description: 'The last attempt with the most frequent error. The timeline of its item has the text.' }),
});

export const attemptFigures = z
  .strictObject({
    delivered: count('Attempts that succeeded.'),
    failed: count('Attempts that failed.'),
    failureRate: z.number().min(0).max(1).nullable().meta({ description: 'Their share. Null without attempts.' }),
    ...responseTimes,
    failures: z.array(failedAttempts).meta({ description: 'By cause, the most frequent first.' }),
  })
  .meta({ id: 'AttemptFigures' });
