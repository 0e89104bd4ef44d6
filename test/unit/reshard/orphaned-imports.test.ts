// What each command does first about masters that import a partition whose owner has failed.
import { expect, test } from 'vitest';
import { slotOf } from '../../../src/redis/masters/cluster-nodes.ts';
import { stopOrphanedImports } from '../../../src/reshard/orphaned-imports.ts';
import { outcomeOf, scriptedMasters, SOURCE, TARGET } from '../../support/scripted-masters.ts';

const SLOT = slotOf(3);

async function changesWith(ownerFlags: string): Promise<string[]> {
  const answers: Record<string, string> = {
    'CLUSTER NODES': [
      `source ${SOURCE}@2 ${ownerFlags} - 0 0 1 connected ${SLOT}`,
      `target ${TARGET}@2 myself,master - 0 0 2 connected 0 [${SLOT}-<-source]`,
    ].join('\n'),
    'CLIENT LIST': 'id=7 addr=192.0.2.9:1 name=items-shards-3 age=1',
  };
  const { resharding, sent } = scriptedMasters((command) => answers[command]);
  await outcomeOf(stopOrphanedImports(TARGET, resharding.access));
  return sent.filter((line) => /KILL|SETSLOT/.test(line));
}

test('a move that still runs loses its connection before its import is ended', async () => {
  expect(await changesWith('master,fail')).toEqual([
    `${TARGET} CLIENT KILL ID 7`,
    `${TARGET} CLUSTER SETSLOT ${SLOT} STABLE`,
  ]);
});

test('the import of a partition whose owner runs goes on', async () => {
  expect(await changesWith('master')).toEqual([]);
});
