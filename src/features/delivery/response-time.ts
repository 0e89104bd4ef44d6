// Which pushes count for the response time of a handler, in the console and in the metrics alike.

/** The beginning of the error of a push that has timed out. */
export const TIMED_OUT = /^no answer within /;

/** A connection that fails at once would make the handler look fast. */
export const isResponseTime = (status: number | null, error: string | null): boolean =>
  status !== null || TIMED_OUT.test(error ?? '');
