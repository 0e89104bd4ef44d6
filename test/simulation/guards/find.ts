// Lists the guards of the archiver and its scripts, and gives a copy of the product a switch for each.
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type Edit, edited } from '../controls.ts';
import { NO_GUARDS } from './exclusions.ts';
import type { Guard } from './guard.ts';
import { sitesInLua } from './in-lua.ts';
import { sitesInTypeScript } from './in-typescript.ts';

const FILES = ['src/archiver/*.ts', 'src/features/archive/redis/store/*.{ts,lua}'];
/** A file that deletes, trims or replaces, or that chooses the files for that. */
const SELECTS = /\b(needless|doomed|isEarlier|hasStamp)\b|'trim', \{/;

const LUA_SWITCH = `local fired, removedGuard = { 'fired' }, nil
local function guard(index, value, fires)
  if (not not value) ~= fires then return value end
  fired[#fired + 1] = index
  if index == removedGuard then return not fires end
  return value
end
`;

const STORE = 'src/features/archive/redis/store';
/** Each call tells the script which guard is removed, and its reply tells which have fired. */
const LUA_WIRING: readonly Edit[] = [
  { file: `${STORE}/common.lua`, from: 'local step, calls =', to: `${LUA_SWITCH}local step, calls =` },
  { file: `${STORE}/run.lua`, from: 'do replies[i] =', to: 'do removedGuard = call.removedGuard replies[i] =' },
  { file: `${STORE}/run.lua`, from: 'return replies', to: 'replies[#replies + 1] = fired return replies' },
  {
    file: `${STORE}/archiver-store.ts`,
    from: '...call, buckets,',
    to: '...call, removedGuard: switches.removedGuard(), buckets,',
  },
  { file: `${STORE}/archiver-store.ts`, from: 'result.reply as Reply[]', to: 'switches.withoutFirings(result.reply)' },
];

/** With those that `NO_GUARDS` names. */
export function candidatesIn(root: string): Guard[] {
  const times = new Map<string, number>();
  return globSync(FILES, { cwd: root })
    .toSorted()
    .flatMap((file) => {
      const text = readFileSync(join(root, file), 'utf8');
      const sites = file.endsWith('.lua') ? sitesInLua(file, text) : sitesInTypeScript(file, text, SELECTS.test(text));
      return sites.map(({ inFunction, ...site }) => {
        const name = `${basename(file)} ${inFunction}: ${text.slice(site.start, site.end).replaceAll(/\s+/g, ' ')}`;
        const time = (times.get(name) ?? 0) + 1;
        times.set(name, time);
        const line = text.slice(0, site.start).split('\n').length;
        return { ...site, name: time === 1 ? name : `${name} (${time})`, file, line };
      });
    });
}

export function guardsIn(root: string): Guard[] {
  const excluded = Object.values(NO_GUARDS).flat();
  return candidatesIn(root).filter(({ name }) => !excluded.some((start) => name.startsWith(start)));
}

/** A removed check still runs, and only its error is dropped. So a run is the same until the guard first fires. */
function wrapperOf({ file, fires }: Guard, index: number): [before: string, after: string] {
  if (fires === 'throws')
    return ['try { ', ` } catch (error) { if (switches.guard(${index}, true, true)) throw error; }`];
  return [`${file.endsWith('.lua') ? '' : 'switches.'}guard(${index}, `, `, ${fires})`];
}

/** Changes the files below `root`. Each guard then asks `guard(index, value, fires)` for its value. */
export function addSwitches(root: string, guards: readonly Guard[]): void {
  for (const [file, own] of Map.groupBy(guards.entries(), ([, guard]) => guard.file)) {
    // A guard can lie inside another one, so the longer one opens first and closes last.
    const insertions = own.flatMap(([index, guard]) => {
      const [before, after] = wrapperOf(guard, index);
      const length = guard.end - guard.start;
      return [
        { at: guard.start, rank: -length, text: before },
        { at: guard.end, rank: length, text: after },
      ];
    });
    let source = readFileSync(join(root, file), 'utf8');
    for (const { at, text } of insertions.toSorted((a, b) => b.at - a.at || b.rank - a.rank))
      source = source.slice(0, at) + text + source.slice(at);
    const switches = JSON.stringify(join(root, 'test/simulation/guards/switch.ts'));
    writeFileSync(join(root, file), file.endsWith('.ts') ? `import * as switches from ${switches}; ${source}` : source);
  }
  for (const edit of LUA_WIRING) writeFileSync(join(root, edit.file), edited(root, edit));
}
