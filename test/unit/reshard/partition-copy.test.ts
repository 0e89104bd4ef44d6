// What a copy does before the partition is locked, and that it overlooks no failure. test/integration compares real data.
import { expect, onTestFinished, test, vi } from 'vitest';
import type { StoredEntry } from '../../../src/redis/data/stream-entry.ts';
import * as log from '../../../src/features/items/redis/read/read-log.ts';
import { clearPartition, ERASED, PartitionCopy } from '../../../src/operator/reshard/partition-copy.ts';
import { openMove } from '../../../src/operator/reshard/transfer.ts';
import { replyError } from '../../support/answering-redis.ts';
import { entryFieldsOf } from '../../support/entry-fields.ts';
import { newItem } from '../../support/new-item.ts';
import { KEYSPACE, outcomeOf, scriptedMasters, SOURCE, TARGET } from '../../support/scripted-masters.ts';

const FIELDS = entryFieldsOf(newItem('order'), 'shop', 'token').map((field) => Buffer.from(field));
const ENTRY = [Buffer.from('7-0'), FIELDS] as StoredEntry;
const DIGESTS_OF_EVENT = 3;
const RECORD = 'own:key:{0}:token';
const REPLIES: Record<string, unknown> = {
  XREVRANGE: [['7-0', []]],
  DUMP: Buffer.from('dump'),
  SCAN: ['0', [RECORD]],
  GET: Buffer.from('digest'),
  PEXPIRETIME: 1,
  HGETALL: [`${ERASED}7-0`, Buffer.alloc(20)],
  TIME: ['1', '0'],
  EXISTS: 1,
  XINFO: ['first-entry', ['7-0'], 'last-generated-id', '7-0'],
};

/** The source has a little of everything. `script` has the results of the next reads, and the number of a command that fails. */
async function copying() {
  const script = { entries: [] as number[], records: [] as string[][], keys: [] as string[][], failing: 0 };
  const masters = scriptedMasters((command) => {
    const [name = ''] = command.split(' ');
    if (--script.failing === 0) return replyError(`OOM at ${name}`);
    if (name === 'LRANGE') return script.records.shift() ?? [];
    return command.includes('GETKEYSINSLOT') ? (script.keys.shift() ?? []) : REPLIES[name];
  });
  const { source, target } = await openMove(masters.resharding, 0, masters.from, masters.to);
  const read = vi.spyOn(log, 'readStored').mockImplementation(async () => {
    return { entries: Array.from({ length: script.entries.shift() ?? 0 }, () => ENTRY), isLast: false };
  });
  onTestFinished(() => read.mockRestore());
  return { ...masters, script, target, newCopy: () => new PartitionCopy(KEYSPACE, 0, source, target) };
}

test('before the lock, items are copied until fewer than 50 are new, and so are new idempotency keys', async () => {
  const { script, sent, newCopy } = await copying();
  const [indexed, newer, last] = [[2, 1, 0], [50, 49], 1];
  script.entries = [...indexed, ...newer, last, 1];
  script.records = [['new key']];
  const copy = newCopy();
  await copy.copyMost();
  expect([copy.copied, script.entries]).toEqual([103, [1]]);
  expect(sent).toContain(`${TARGET} SET new key digest PXAT 1`);
  // The index has come whole, so only newer items need their entries.
  expect(sent.filter((line) => line.startsWith(`${SOURCE} HGET `) && line.includes('index:'))).toHaveLength(
    100 * DIGESTS_OF_EVENT,
  );
});

test.each(['copy', 'clearing'])('a %s fails if any one of its commands does', async (kind) => {
  const { script, sent, target, newCopy } = await copying();
  async function run(failing: number): Promise<void> {
    const records = [[RECORD], [], [RECORD]];
    Object.assign(script, { entries: [1, 0, 1, 1, 1], records, keys: [[RECORD]], failing });
    if (kind === 'clearing') return clearPartition(target, KEYSPACE, 0);
    const copy = newCopy();
    await copy.copyMost();
    await copy.copyRest();
  }
  sent.length = 0;
  await run(0);
  const overlooked = [];
  for (const [i, command] of sent.splice(0).entries()) {
    if (!String(await outcomeOf(run(i + 1))).includes('OOM')) overlooked.push(command);
  }
  expect(overlooked).toEqual([]);
});
