// Responses that have changed on purpose: words from the changelog, and the differences that they explain. They count only
// for releases before the section with these words.

export const CHANGES: Readonly<Record<string, readonly string[]>> = {
  // 0.2.0
  'gets 422 instead of 413': ['too large/status: 413 → 422'],
  'Numbers are valid contents': [
    'other member/body/errors/0/pointer: /content → /x',
    'other member/body/errors/1: some → none',
    'other member/body/errors/length: 2 → 1',
  ],
  'points to `/content`': [`97 levels/body/errors/0/pointer: /content${'/0'.repeat(64)} → /content`],
  'only failures and totals': [
    'stream with return=minimal/body/0/status: 201 → 400',
    'stream with return=minimal/body/2/status: 400 → none',
    'stream with return=minimal/body/3: some → none',
    'stream with return=minimal/body/length: 4 → 3',
  ],

  // 0.3.0
  'more than 96 levels': ['97 levels/status: 201 → 422'],
  'gets `"source": "*"`': ['duplicate of another client/body/item/source: all → *'],
  'whose content has changed': ['items import changed.csv --dedup-key /id/exitCode: 0 → 1'],
  'a JSON document around one list': ['items import wrapped.json/exitCode: 0 → 2'],
  'requests from other websites': [
    'webhook: other website/status: 201 → 400',
    'repeated webhook: other website/status: 200 → 400',
  ],
  'are not stored, even if `headers` names them': [
    'stored headers/body/headers/x-token: only-for-tests-of-responses → none',
    'stored headers/body/headers/cookie: c=1 → none',
  ],
  'is sent as `text/xml`': [
    'webhook: XML/headers/content-type: text/plain; charset=utf-8 → text/xml; charset=utf-8',
    'repeated webhook: XML/headers/content-type: text/plain; charset=utf-8 → text/xml; charset=utf-8',
  ],
  'were taken for duplicates and lost': [
    'webhook: content of another source/status: 200 → 201',
    'repeated webhook: empty body/status: 200 → 201',
    'repeated webhook: Graph updated/status: 200 → 201',
  ],

  // 0.4.0
  'counted twice in sums': ['sum of item_saves_total/increase: 2 → 1'],
  'can have all of `MAX_FEED_CONSUMERS`': ['feeds of one client/accepted: 6 → 8'],
};
