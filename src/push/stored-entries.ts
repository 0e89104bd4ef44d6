// Follows the stored sources and subscriptions at the instances, and makes endpoints of them.
import { setTimeout as sleep } from 'node:timers/promises';
import { FileError } from '../lib/json-file/json-file.ts';
import { inSpace } from '../model/space.ts';
import type { Logger } from '../lib/observability/logger.ts';
import { type Mistake, type Endpoint, endpointOf } from '../features/push-request/read-endpoints.ts';
import type { Signers } from '../features/push-request/signers.ts';
import { addressOf, filesOf } from '../features/setup/definition.ts';
import type { OpenEntry } from '../features/setup/open-entry.ts';
import { addTarget, rulesFor, whyNotAllowed } from '../features/setup/push-targets.ts';
import type { StoredEntry } from '../features/setup/stored-entry.ts';
import type { ServiceChannels } from './service-channel.ts';

const RETRY_MS = 500;

type Service = { readonly channels: Pick<ServiceChannels, 'sealed'>; readonly logger: Logger };

/** Calls `use` with the records whenever they have changed, until the signal. While no instance responds, the last ones stay. */
export async function followStored(
  { channels, logger }: Service,
  use: (records: readonly StoredEntry[]) => void,
  signal: AbortSignal,
): Promise<void> {
  for (let known = '', lastReason = ''; !signal.aborted;) {
    const answer = await channels.sealed(known, signal).catch((error: Error) => error);
    if (signal.aborted) return;
    if (answer instanceof Error) {
      if (answer.message !== lastReason)
        logger.warn({ reason: answer.message }, 'the configuration in Redis cannot be read');
      lastReason = answer.message;
      await sleep(RETRY_MS, undefined, { signal }).catch(() => {});
      continue;
    }
    [known, lastReason] = [answer.version, ''];
    if (answer.records !== null) use(answer.records);
  }
}

export const storedSigners = (entries: readonly OpenEntry[]): Signers =>
  new Map(
    entries.flatMap(({ source, problem }) =>
      source?.signer && problem === null
        ? [[inSpace(source.space, source.name), { ways: source.signer.ways, secrets: source.signer.secrets }]]
        : [],
    ),
  );

type Rules = {
  readonly signers: Signers | null;
  readonly targets: readonly string[];
  readonly allowsLoopback: boolean;
};

/** The endpoints by subscription. */
export function storedEndpoints(entries: readonly OpenEntry[], rules: Rules): Map<string, Endpoint | Mistake> {
  const pushes = entries.filter(({ record }) => record.kind === 'subscriptions' && 'push' in record.entry);
  return new Map(pushes.map((entry) => [entry.record.name, storedEndpoint(entry, rules)]));
}

function storedEndpoint({ record, subscription, secrets, problem }: OpenEntry, rules: Rules): Endpoint | Mistake {
  const address = secrets && addressOf(record.entry, secrets);
  if (!subscription?.push || !address || problem !== null) return { mistake: problem?.detail ?? 'It has no endpoint.' };
  const { signers, targets, allowsLoopback } = rules;
  const refusal = whyNotAllowed(address, targets, addTarget);
  if (refusal !== null) return { mistake: `Its URL ${refusal}.` };
  const tokenUrl = subscription.push.oauth2?.url;
  const ofToken = tokenUrl && whyNotAllowed(tokenUrl, targets, addTarget);
  if (ofToken) return { mistake: `Its token URL ${ofToken}.` };
  const tokenRules = tokenUrl && rulesFor(tokenUrl, targets, allowsLoopback);
  try {
    const files = { subscriptions: '', sources: undefined, signers, allowsLoopback };
    const endpoint = endpointOf(subscription, subscription.push, files, filesOf(secrets));
    return { ...endpoint, ...rulesFor(address, targets, allowsLoopback), tokenRules };
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    return { mistake: error.message };
  }
}
