// Joins the reads that many callers make of one partition at the same moment, such as the duplicates of a batch.
import type { Redis } from 'ioredis';

/** A result for each input, in their order. An error among them fails only its own caller. */
type ReadAll<Input, Result> = (
  redis: Redis,
  partition: number,
  inputs: readonly Input[],
) => Promise<readonly (Result | Error)[]>;

type Batch<Input, Result> = { readonly inputs: Input[]; readonly results: Promise<readonly (Result | Error)[]> };

/** Nobody joins a read that was sent already, so no result is older than its call. */
export function jointRead<Input, Result>(readAll: ReadAll<Input, Result>) {
  const unsent = new WeakMap<Redis, Map<number, Batch<Input, Result>>>();

  function open(redis: Redis, partition: number): Batch<Input, Result> {
    const batches = unsent.get(redis) ?? new Map<number, Batch<Input, Result>>();
    const inputs: Input[] = [];
    // By the next tick, all callers that only wait for promises have come.
    const results = new Promise((resolve) => process.nextTick(resolve)).then(() => {
      batches.delete(partition);
      return readAll(redis, partition, inputs);
    });
    const batch = { inputs, results };
    unsent.set(redis, batches.set(partition, batch));
    return batch;
  }

  return async (redis: Redis, partition: number, input: Input): Promise<Result> => {
    const { inputs, results } = unsent.get(redis)?.get(partition) ?? open(redis, partition);
    const at = inputs.push(input) - 1;
    const result = (await results)[at] as Result | Error;
    if (result instanceof Error) throw result;
    return result;
  };
}
