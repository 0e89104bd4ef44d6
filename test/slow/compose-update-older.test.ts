// The update from each release before the last, back to 0.2.0.
import { test } from 'vitest';
import { needDocker } from '../support/compose.ts';
import { UPDATE_TIMEOUT_MS, expectUpdateFrom } from '../support/compose-update.ts';
import { VERSIONS } from '../support/operator.ts';

needDocker();

test.for(VERSIONS.slice(1, -1))('from %s', { timeout: UPDATE_TIMEOUT_MS }, (from, { skip }) =>
  expectUpdateFrom(from, skip),
);
