// The update from the last release, which the gate demands.
import { test } from 'vitest';
import { needDocker } from '../support/compose.ts';
import { UPDATE_TIMEOUT_MS, expectUpdateFrom } from '../support/compose-update.ts';
import { VERSIONS } from '../support/operator.ts';

needDocker();

test.for(VERSIONS.slice(0, 1))('from %s', { timeout: UPDATE_TIMEOUT_MS }, (from, { skip }) =>
  expectUpdateFrom(from, skip),
);
