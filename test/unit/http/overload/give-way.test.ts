// Which pulls pause while webhooks wait.
import { expect, test } from 'vitest';
import { giveWay } from '../../../../src/http/admission/overload/give-way.ts';
import { useFakeTime } from '../../../support/fake-time.ts';

test.each([
  ['a push in a burst', { push: {} }, 1_000, true],
  ['a push without a burst', { push: {} }, null, false],
  ['a push in a burst that does not end', { push: {} }, 91_000, false],
  ['a notice', { push: {}, space: '_service' }, 1_000, false],
  ['a consumer that pulls', {}, 1_000, false],
])('%s', (_, subscription, busyMs, pauses) => {
  useFakeTime();
  expect(giveWay(subscription as never, { busyMs }) !== null).toBe(pauses);
});
