// What is kept of a rejected webhook.
import { expect, test, vi } from 'vitest';
import { Recorder } from '../../../../src/evidence/recorder.ts';
import type { EvidenceStore } from '../../../../src/evidence/store.ts';
import { NO_EVIDENCE } from '../../../support/no-evidence.ts';
import { sourceWith } from '../../../support/sources.ts';
import { createTestApp } from '../../../support/test-app.ts';

test('a rejection is kept for the space of its source, without a secret that was sent in the wrong place', async () => {
  const addTallies = vi.fn<EvidenceStore['addTallies']>(async () => {});
  const recorder = new Recorder({ ...NO_EVIDENCE, addTallies }, Date.now);
  const source = sourceWith({ space: 'acme', verify: { scheme: 'github', secretFile: 'secret' } }, 'our-Secret');
  await using service = await createTestApp({
    sources: new Map([['one', source]]),
    evidence: { recorder, store: NO_EVIDENCE },
  });
  const response = await service.post('{}', { 'user-agent': 'shop our-Secret', 'our-Secret': '1' }, '/v1/sources/one');
  expect(response.statusCode).toBe(401);
  await recorder.flush();
  expect(addTallies.mock.calls).toMatchObject([[{ rejections: [{ source: 'acme/one' }] }]]);
  expect(JSON.stringify(addTallies.mock.calls)).not.toMatch(/our-secret/i);
});

test('a wrong token is not kept, also if it is in a header that is shown otherwise', async () => {
  const addTallies = vi.fn<EvidenceStore['addTallies']>(async () => {});
  const recorder = new Recorder({ ...NO_EVIDENCE, addTallies }, Date.now);
  const source = sourceWith(
    { verify: { scheme: 'token', in: 'header:user-agent', secretFile: 'secret' } },
    'our-Secret',
  );
  await using service = await createTestApp({
    sources: new Map([['one', source]]),
    evidence: { recorder, store: NO_EVIDENCE },
  });
  await service.post('{}', { 'user-agent': 'the-next-secret' }, '/v1/sources/one');
  await recorder.flush();
  const rejection = { reason: 'signature-wrong', userAgent: null, contentType: 'application/json', bodyBytes: 2 };
  expect(addTallies.mock.calls).toMatchObject([[{ rejections: [{ rejection }] }]]);
});
