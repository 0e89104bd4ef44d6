// Gives a webhook that is refused for now a status that its sender retries.
import { needs503 } from '../../../features/sources/retried-statuses.ts';
import type { Source } from '../../../features/sources/source.ts';
import { OverLimit } from '../limits/rate-limit.ts';
import { type ProblemCode, ProblemError, PROBLEMS } from '../../server/response/problems.ts';

const AS_503: Readonly<Partial<Record<ProblemCode, ProblemCode>>> = {
  'request-timeout': 'overloaded',
  'storage-full': 'store-unavailable',
};

/** The 429 after many wrong signatures stays, because it stands for a 401. */
export function retriedProblem(problem: ProblemError, source: Source | undefined): ProblemError {
  const code = problem instanceof OverLimit ? 'overloaded' : AS_503[problem.code];
  if (code === undefined || source === undefined || !needs503(source, PROBLEMS[problem.code].status)) return problem;
  return new ProblemError(code, problem.message, problem.extras);
}
