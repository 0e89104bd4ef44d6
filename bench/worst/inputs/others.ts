// The costliest requests to the other routes.
import type { WorstInput } from '../input.ts';

export const others: readonly WorstInput[] = [
  { name: 'unknown route', status: 404, isStranger: true, prepare: () => ({ path: `/${'a/'.repeat(15_000)}` }) },
];
