// Each control takes one protection out of a copy of the product. Seeded plans must then find a violation by themselves.
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../stack/root.ts';

export type Edit = { readonly file: string; readonly from: string; readonly to: string };
type Control = { readonly simulation: string; readonly edits: readonly Edit[] };

const inArchive = (...edits: Edit[]): Control => ({ simulation: 'archive', edits });
const inSaves = (...edits: Edit[]): Control => ({ simulation: 'saves', edits });
const inSites = (...edits: Edit[]): Control => ({ simulation: 'sites', edits });
const inMoves = (...edits: Edit[]): Control => ({ simulation: 'moves', edits });

export const CONTROLS: Readonly<Record<string, Control>> = {
  'two-segments-for-a-range': inArchive({
    file: 'src/features/archive/redis/store/catch-up.lua',
    from: "do redis.call('ZREM', keys.catalog, member) end",
    to: "do if redis.call('HGET', keys.counts, 'catchingUp') == '1' then redis.call('ZREM', keys.catalog, member) end end",
  }),
  'only-the-journal-is-a-source': inArchive({
    file: 'src/archiver/damage.ts',
    from: '...segments.map((file) => ({ ...file, file })), ',
    to: '',
  }),
  'sweep-trusts-its-memory': inArchive({
    file: 'src/archiver/unused-segments.ts',
    from: 'const unused = unusedIn(listed, current);',
    to: `const memory = (damage.tidied ??= new Map()), tidied = written.size > 0 ? NO_ID : (memory.get(state.partition) ?? NO_ID);
      const unused = unusedIn(listed, current).filter(({ last }) => isAfter(last, tidied));
      if (unused.length === 0) memory.set(state.partition, state.sealed);`,
  }),
  'rounds-repeat': inArchive(
    {
      file: 'src/redis/data/epochs.ts',
      from: '(epochOf(Math.max(...rounds)) + 1) * EPOCH_ROUNDS',
      to: 'Math.max(...rounds) + 1',
    },
    { file: 'src/redis/data/epochs.ts', from: ' || (redis.currentMs ?? 0) < (journal.currentMs ?? 0)', to: '' },
    {
      file: 'src/features/archive/redis/store/steps.lua',
      from: " or countOf(keys, 'currentMs') < call.currentMs",
      to: '',
    },
  ),
  'saves-miss-a-resize': inArchive({
    file: 'src/features/items/redis/save/save-items.lua',
    from: 'kept[2] and kept[2] ~= buckets',
    to: 'false',
  }),
  'nothing-is-condemned': inArchive({
    file: 'src/archiver/sweep.ts',
    from: 'checkpoint(this.#namesForCheckpoint(condemned, cleaned),',
    to: 'checkpoint([],',
  }),
  'receipts-ignore-uploads': inArchive({
    file: 'src/features/archive/redis/store/steps.lua',
    from: ' and #lateUploadsIn(keys) == 0',
    to: '',
  }),
  'moving-items-are-missed': inArchive({
    file: 'src/features/archive/redis/store/subscription-scan.ts',
    from: 'else if (!placed.has(id)) open.set(id, DUE);',
    to: '',
  }),
  'no-configuration-in-a-catch-up': inArchive({
    file: 'src/archiver/catch-up.ts',
    from: 'if (setup !== null) await restoreSetup(',
    to: 'if (false) await restoreSetup(',
  }),
  'no-versions-in-a-catch-up': inArchive({
    file: 'src/archiver/confirmed-versions.ts',
    from: "'versions', { name, versions: some }",
    to: "'versions', { name, versions: [] }",
  }),
  'lost-versions-stay-unnoticed': inArchive({
    file: 'src/archiver/catch-up.ts',
    from: '!hasAllVersions && lostVersionsNote()',
    to: 'false',
  }),
  'no-read-back': inArchive({
    file: 'src/lib/object-store/file-store.ts',
    from: 'stored?.equals(bytes) === true',
    to: 'true',
  }),
  'a-file-needs-no-label': inArchive({
    file: 'src/archiver/labelled-store.ts',
    from: 'if (name === LABEL) return;',
    to: 'return;',
  }),
  'a-trim-needs-no-check': inArchive({
    file: 'src/archiver/trim.ts',
    from: '!(await this.#deps.damage.check(state, segment))',
    to: 'false',
  }),
  'a-step-takes-any-connection': inArchive({
    file: 'src/features/archive/redis/store/archiver-store.ts',
    from: 'states.some(({ connection }) => shard.feeds.redis.stream !== connection.stream)',
    to: 'false',
  }),
  'new-items-overtake': inSaves({
    file: 'src/features/items/commit-queue.ts',
    from: 'if (!this.#withoutMemory.addIfSenderWaits(save)) this.#enqueue(save);',
    to: 'this.#enqueue(save);',
  }),
  'large-items-need-all-room': inSaves({
    file: 'src/features/items/memory-wait-queue.ts',
    from: ' && !(isFirst && this.#tryOversize(save, freeBytes))',
    to: '',
  }),
  'a-steady-sender-is-always-first': inSaves({
    file: 'src/features/items/memory-wait-queue.ts',
    from: 'this.#lastTurns.set(save.sender, this.#turns);',
    to: '',
  }),
  'the-next-commit-overtakes': inSaves({
    file: 'src/features/items/commit-queue.ts',
    from: 'before && overtakingIn(batch, before)',
    to: 'undefined',
  }),
  'no-confirmation': inSaves({
    file: 'src/redis/confirm/acknowledgement.ts',
    from: 'Number(replies[0]) < replicas',
    to: 'false',
  }),
  'a-held-webhook-keeps-its-save': inSaves({
    file: 'src/features/intake/save-or-hold.ts',
    from: '(): boolean => saving.isHeld;',
    to: '(): boolean => false;',
  }),
  'a-held-file-goes-early': inSaves({
    file: 'src/features/holding/held-saver.ts',
    from: '.saved.add(index).size === file.webhooks)',
    to: '.saved.add(index).size === 1)',
  }),
  'a-retry-is-a-new-version': {
    simulation: 'saved-versions',
    edits: [
      {
        file: 'src/features/items/redis/save/contested-versions.ts',
        from: 'const isStillFirst = !isRetry && ',
        to: 'const isStillFirst = ',
      },
    ],
  },
  'an-erased-newest-version-leaves-no-note': {
    simulation: 'archived-versions',
    edits: [
      {
        file: 'src/archiver/catch-up.ts',
        from: 'await restoreErasedHeads(',
        to: 'if (false) await restoreErasedHeads(',
      },
    ],
  },
  'a-silent-target-wins': inMoves({
    file: 'src/operator/reshard/pinned-lock.ts',
    from: "OFFERED_TO + targetId, 'XX']",
    to: "OFFERED_TO + targetId, 'PX', 10_000]",
  }),
  'a-pinned-lock-needs-no-answer': inMoves({
    file: 'src/operator/reshard/pinned-lock.ts',
    from: 'if (target !== undefined) {',
    to: 'if (false) {',
  }),
  'a-target-needs-no-election': inMoves({
    file: 'src/operator/reshard/epochs.ts',
    from: 'if (mayRaise && !hasReplicas(shard)) {',
    to: 'if (true) {',
  }),
  'a-copy-needs-no-replica': inMoves({
    file: 'src/operator/reshard/transfer.ts',
    from: 'await confirm(target, to, ',
    to: 'void (',
  }),
  'a-site-needs-no-lease': inSites({
    file: 'src/features/site/site-watch.ts',
    from: ' && performance.now() - this.#lookedMs < LEASE_MS',
    to: '',
  }),
  'a-recovered-item-stays-recovered': inSites({
    file: 'src/archiver/site/recover.ts',
    from: '.some((ownId) => !toErase.has(ownId))',
    to: '.some(() => true)',
  }),
  'a-late-label-stays': inSites({
    file: 'src/features/archive/format/label.ts',
    from: '(label === null || label === from)',
    to: 'false',
  }),
  'one-failed-request-ends-the-copy': inSites({
    file: 'src/archiver/site/take-over.ts',
    from: ' || (isUnavailable && (await whyUnreadable(deps)) === null)',
    to: '',
  }),
};

/** Throws unless the text of the edit is in its file exactly once. */
export function edited(root: string, { file, from, to }: Edit): string {
  const parts = readFileSync(join(root, file), 'utf8').split(from);
  if (parts.length !== 2) throw new Error(`${file} has "${from}" ${parts.length - 1} times: correct the control`);
  return parts.join(to);
}

/** Returns the folder of the copy. It lies in the checkout, so that it finds the packages. */
export function copyOfProduct(beside: readonly string[] = ['test/simulation']): string {
  mkdirSync(join(ROOT, '.vitest'), { recursive: true });
  const root = mkdtempSync(join(ROOT, '.vitest/control-'));
  for (const path of ['src', 'stack', 'package.json', ...beside])
    cpSync(join(ROOT, path), join(root, path), { recursive: true, filter: (one) => !one.endsWith('node_modules') });
  if (existsSync(join(ROOT, 'src/node_modules')))
    symlinkSync(join(ROOT, 'src/node_modules'), join(root, 'src/node_modules'));
  return root;
}

export function copyWithout({ edits }: Control): string {
  const root = copyOfProduct();
  for (const edit of edits) writeFileSync(join(root, edit.file), edited(root, edit));
  return root;
}
