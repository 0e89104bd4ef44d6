// Tells a Redis that is down from one that only does not respond in time. The kernel accepts a connection even for a process
// that gets no CPU time, so only a failed connection shows that Redis must be started.

const ASK_EVERY_MS = 5_000;
/** An older result says nothing about a new outage. */
const VALID_FOR_MS = 30_000;
/** As for `./items doctor`. */
const MAX_LOAD_PER_CPU = 2;
const MAX_ADDRESSES = 64;

export type OutageCause = {
  /** Whether a connection has lately failed to one of these addresses, or without them to any of Redis. */
  readonly isDown: (addresses?: readonly string[]) => boolean;
  /** Such as "the load is 40 on 2 CPUs". Null while the machine has enough CPU time. */
  readonly cpuShortage: () => string | null;
  /** The addresses of the Sentinels. */
  readonly sentinels: readonly string[];
};

export type OutageDeps = {
  /** As `host:port`: the nodes and Sentinels that are configured or known. */
  readonly addresses: () => readonly string[];
  readonly sentinels: readonly string[];
  /** Null after a timeout, which can also be a stall of this process. Never rejects. */
  readonly accepts: (address: string) => Promise<boolean | null>;
  readonly machine: () => { readonly load: number; readonly cpus: number };
};

/** It connects only when it is asked, so a healthy service pays nothing. */
export function watchOutageCause({ addresses, sentinels, accepts, machine }: OutageDeps): OutageCause {
  const results = new Map<string, { askedMs: number; failedMs: number }>();

  async function ask(address: string, result: { failedMs: number }): Promise<void> {
    const isAccepted = await accepts(address);
    if (isAccepted !== null) result.failedMs = isAccepted ? -Infinity : performance.now();
  }

  function hasFailed(address: string, nowMs: number): boolean {
    const result = results.get(address) ?? { askedMs: -Infinity, failedMs: -Infinity };
    if (nowMs - result.askedMs >= ASK_EVERY_MS) {
      result.askedMs = nowMs;
      results.set(address, result);
      void ask(address, result);
    }
    return nowMs - result.failedMs <= VALID_FOR_MS;
  }

  return {
    sentinels,
    isDown(some = addresses()) {
      const nowMs = performance.now();
      for (const [address, { askedMs }] of results) if (nowMs - askedMs > VALID_FOR_MS) results.delete(address);
      return some.slice(0, MAX_ADDRESSES).filter((address) => hasFailed(address, nowMs)).length > 0;
    },
    cpuShortage() {
      const { load, cpus } = machine();
      return cpus > 0 && load > MAX_LOAD_PER_CPU * cpus ? `the load is ${Math.round(load)} on ${cpus} CPUs` : null;
    },
  };
}
