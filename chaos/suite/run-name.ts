// What the gate must know of the chaos suite, without loading its scenarios.

/** Two cores carry this rate. At 250 they are overloaded, and runs become void or dead. */
export const DEFAULT_RATE = 50;

/** A scenario or control in the results file. Not with its seed, which is random unless it is given. */
export const nameOfRun = (name: string, { shards, rate }: { readonly shards: number; readonly rate: number }): string =>
  `chaos ${name} --shards ${shards} --rate ${rate}`;
