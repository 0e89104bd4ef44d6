// The costliest webhooks, filters and searches.
import { filled, type WorstInput } from '../input.ts';

export const webhooks: readonly WorstInput[] = [
  {
    name: 'JSON with a wrong signature, below the size of a content',
    status: 401,
    isStranger: true,
    async prepare(service) {
      await service.configure('sources', 'github', { verify: { scheme: 'github' } }, { secrets: ['s'.repeat(32)] });
      const headers = { 'x-hub-signature-256': `sha256=${'0'.repeat(64)}` };
      return { path: '/v1/sources/github', headers, body: filled(2 ** 20, '[', '0,', '0]'), encoding: 'gzip' };
    },
  },
];
