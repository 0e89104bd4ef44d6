// Keeps the response times of the posts of each space, for the overview of the console.
import type { FastifyInstance } from 'fastify';
import type { Recorder } from '../../../features/history/recorder.ts';
import type { Series } from '../../../features/history/store.ts';
import { spaceIn } from '../../admission/access/authentication.ts';

const ROUTES: ReadonlySet<string | undefined> = new Set(['/v1/items', '/v1/items/batch']);

/** Not one for each client, because a series of durations needs far more memory than one of counts. */
export const postsOfSpace = (space: string): Series => ({ kind: 'posts', name: space });

export function recordPostTimes(app: FastifyInstance, recorder: Pick<Recorder, 'timed'>): void {
  app.addHook('onResponse', (request, { statusCode, elapsedTime }, done) => {
    // A stream lasts as long as its client likes. Invalid posts end at once, and would hide slow saves.
    const isSave = !request.isRecordedByRoute && (statusCode < 300 || statusCode === 409 || statusCode >= 500);
    if (isSave && request.method === 'POST' && ROUTES.has(request.routeOptions.url))
      recorder.timed(postsOfSpace(spaceIn(request)), elapsedTime);
    done();
  });
}
