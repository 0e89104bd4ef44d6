// What the push workers say about an invalid file.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { FileReporting } from '../../../src/app/open-file.ts';
import { openEndpoints } from '../../../src/push/open-endpoints.ts';
import type { PushConfig } from '../../../src/push/push-config.ts';
import type { ServiceChannels } from '../../../src/push/service-channel.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test('a typo in the subscriptions is not blamed on the file of sources', () => {
  const dir = temporaryFolder('receivers');
  const [sources, subscriptions] = [join(dir, 'sources.json'), join(dir, 'subscriptions.json')];
  writeFileSync(sources, '{"sources":{}}');
  writeFileSync(subscriptions, '{"subscriptions":{"worker":{"form":"beginning"}}}');
  const config = { HOST: '127.0.0.1', SOURCES_FILE: sources, SUBSCRIPTIONS_FILE: subscriptions } as PushConfig;
  expect(() => openEndpoints(config, {} as ServiceChannels, () => {}, {} as FileReporting)).toThrow(
    `${subscriptions}:1:`,
  );
});
