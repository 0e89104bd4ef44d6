// Time limits for work that cannot be cancelled. The work goes on, and the timer ends with it. Every folder may use this.

/** The result of the work, or undefined if it takes longer. */
export async function waitAtMost<T>(work: Promise<T>, limitMs: number): Promise<T | undefined> {
  const late = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => late.resolve(undefined), Math.max(0, limitMs));
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

/** The result of the work. Throws `errorOf()` if it takes longer. */
export async function withTimeout<T>(work: Promise<T>, limitMs: number, errorOf: () => Error): Promise<T> {
  const outcome = await waitAtMost(
    work.then((result) => ({ result })),
    limitMs,
  );
  if (outcome === undefined) throw errorOf();
  return outcome.result;
}
