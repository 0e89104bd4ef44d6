// Loads the webhook sources.
import { isDeepStrictEqual } from 'node:util';
import { REFUSAL_REASONS } from '../features/history/refusals.ts';
import type { Logger } from '../lib/observability/logger.ts';
import { type Metrics, SOURCE_OUTCOMES } from '../lib/observability/metrics.ts';
import { exposedSecretsOf, withForgeryGuard } from '../features/sources/response-secrets.ts';
import { readSources, type Source } from '../features/sources/source-file.ts';
import { SourceWatch } from '../features/sources/source-watch.ts';
import { type BothOrigins, openBothOrigins } from './both-origins.ts';
import { type Config, isLoopback } from './config.ts';
import type { FileReporting } from './open-file.ts';

/** Watches the sources file, see `openBothOrigins`. `areKeysRequired` returns whether requests need an API key. */
export function openSources(
  { SOURCES_FILE, PUBLISH, HOST }: Config,
  areKeysRequired: () => boolean,
  reporting: FileReporting & { readonly metrics: Metrics; readonly sourceWatch?: SourceWatch },
): BothOrigins<Source> {
  const { metrics, logger, sourceWatch } = reporting;
  const { sourceWebhooks, sourceKeysMissing, sourceRepeats, sourceLastWebhook, sourceExpected } = metrics;
  return openBothOrigins(
    'sources',
    SOURCES_FILE,
    (path, readFile) => readSources(path, !isLoopback(PUBLISH ?? HOST) && !areKeysRequired(), readFile),
    (next, previous) => {
      for (const source of previous.keys()) {
        if (next.has(source)) continue;
        for (const outcome of SOURCE_OUTCOMES) sourceWebhooks.remove({ source, outcome });
        for (const reason of REFUSAL_REASONS) metrics.sourceRefusals.remove({ source, reason });
        for (const metric of [sourceKeysMissing, sourceRepeats, sourceLastWebhook, sourceExpected])
          metric.remove({ source });
      }
      for (const [source, { warnings, expectEveryMs, signer }] of next) {
        if (!isDeepStrictEqual(signer?.secrets, previous.get(source)?.signer?.secrets))
          sourceWatch?.secretsChanged(source);
        for (const outcome of SOURCE_OUTCOMES) sourceWebhooks.inc({ source, outcome }, 0);
        for (const reason of REFUSAL_REASONS) metrics.sourceRefusals.inc({ source, reason }, 0);
        for (const metric of [sourceKeysMissing, sourceRepeats]) metric.inc({ source }, 0);
        if (expectEveryMs === null) sourceExpected.remove({ source });
        else sourceExpected.set({ source }, expectEveryMs / 1_000);
        if (warnings !== previous.get(source)?.warnings)
          for (const warning of warnings) logger.warn({ source }, warning);
      }
      // Sources of different origins can share a secret, too.
      const exposed = exposedSecretsOf([...next.values()]);
      return new Map([...next].map(([name, source]) => [name, withForgeryGuard(source, exposed, () => {})]));
    },
    reporting,
  );
}

/** Reports to the metrics and the log. */
export const watchSources = (metrics: Metrics, logger: Logger): SourceWatch =>
  new SourceWatch({
    repeated: (source) => metrics.sourceRepeats.inc({ source }),
    accepted: (source, atMs) => metrics.sourceLastWebhook.set({ source }, atMs / 1_000),
    warn: (source, problem) => logger.warn({ source }, problem),
    dateMs: () => Date.now(),
  });
