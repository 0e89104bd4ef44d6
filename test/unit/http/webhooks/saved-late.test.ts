// A webhook that got 503 can be saved afterwards. Its source then counts it.
import { expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { itemAt } from '../../../../src/model/item.ts';
import type { SaveOutcome } from '../../../../src/model/save.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourceWith } from '../../../support/sources.ts';
import { createTestApp } from '../../../support/test-app.ts';

const item = itemAt({ ms: 1, seq: 0, partition: 0 }, { content: { kind: 'json', text: '{}' }, details: {} }, 'one');

test.each([
  ['saved', [1, 0, 0, 1]],
  ['duplicate', [0, 1, 0, 1]],
] as const)('one that is %s after its 503 is counted, and one that fails is not', async (kind, counts) => {
  const recorder = new Recorder(NO_HISTORY, Date.now);
  const count = vi.spyOn(recorder, 'count');
  const source = { ...sourceWith({ space: 'acme', verify: 'none' }), timeoutMs: 10 };
  await using service = await createTestApp({
    sources: new Map([['one', source]]),
    history: { recorder, store: NO_HISTORY },
  });
  const saves = [Promise.withResolvers<SaveOutcome>(), Promise.withResolvers<SaveOutcome>()] as const;
  for (const { promise } of saves) {
    service.items.onSave = () => promise;
    expect((await service.post('{}', {}, '/v1/sources/one')).statusCode).toBe(503);
  }
  saves[0].reject(new ServiceFailure('store-unavailable', 'no master'));
  saves[1].resolve({ kind, item });
  await expect.poll(() => count.mock.calls).toEqual([[{ kind: 'source', name: 'acme/one' }, counts, true]]);
});
