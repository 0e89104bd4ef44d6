// items setup apply and export: move entries between a folder and the store, and show the differences first.
import { copyFileSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { ProblemError } from '../errors.ts';
import type { EntryDefinition, SetupEntry, SetupKind, SetupList, SetupResult } from '../setup.ts';
import { type Context, EXIT, UsageError } from './command.ts';
import { stringifyExactly } from './exact-json.ts';
import {
  differences,
  fileForm,
  KINDS,
  partOf,
  pathOf,
  readEntries,
  readSecrets,
  storedForm,
  textAt,
} from './setup-folder.ts';

type Difference = {
  readonly kind: SetupKind;
  readonly name: string;
  /** `kept`: only the other side has it. `skipped`: it can only be in a file. */
  readonly outcome: 'created' | 'changed' | 'deleted' | 'unchanged' | 'kept' | 'skipped' | 'invalid';
  readonly differences: readonly string[];
  readonly notes: readonly string[];
};
type Step = Difference & { readonly run?: () => Promise<SetupResult | undefined> };

const HEADINGS = {
  created: 'create',
  changed: 'change',
  deleted: 'delete',
  unchanged: 'unchanged',
  kept: 'keep',
  skipped: 'skip',
  invalid: 'MISTAKE',
} as const;
const BEHIND_FILE =
  "The service's file has it too, and wins. Remove it there, and the stored one takes over without a gap.";
const NAMES_FILE = /can name no file/;

const isChange = ({ outcome }: Difference): boolean => ['created', 'changed', 'deleted'].includes(outcome);
const storedIn = (list: SetupList, kind: SetupKind): SetupEntry[] =>
  list[kind].filter(({ origin }) => origin === 'stored');
const isInFile = (list: SetupList, kind: SetupKind, name: string): boolean =>
  list[kind].some((one) => one.origin === 'file' && one.name === name);

async function readList({ client, signal }: Context): Promise<SetupList> {
  // The client keeps a field "content" as text.
  return JSON.parse(stringifyExactly(await client.setup.list({ signal }))) as SetupList;
}

async function show({ output }: Context, steps: readonly Step[]): Promise<void> {
  for (const { run: _, ...step } of steps) {
    const lines = [...step.differences, ...step.notes.map((note) => `! ${note}`)];
    if (output.isJson) await output.json(step);
    else if (step.outcome !== 'unchanged' || lines.length > 0)
      await output.line([`${HEADINGS[step.outcome]} ${step.kind}/${step.name}`, ...lines].join('\n    '));
  }
}

function summaryOf(steps: readonly Difference[], isDryRun: boolean): string {
  const changes = steps.filter(isChange).length;
  if (changes === 0) return 'Nothing differs.';
  return `${changes} ${changes === 1 ? 'entry' : 'entries'} ${isDryRun ? 'would change. Nothing was changed.' : 'changed.'}`;
}

export async function apply(context: Context, folder: string): Promise<number> {
  const { output, values } = context;
  const files = KINDS.flatMap((kind) => {
    const entries = readEntries(folder, kind);
    return entries === null ? [] : [{ kind, entries }];
  });
  if (files.length === 0) throw new UsageError(`${folder} has neither sources.json nor subscriptions.json.`);
  const list = await readList(context);
  if (list.unavailable !== null) return refuse(context, list.unavailable.detail);
  const steps: Step[] = [];
  for (const { kind, entries } of files)
    for (const [name, entry] of entries) steps.push(await planEntry(context, { folder, list, kind, name, entry }));
  for (const { kind, entries } of files)
    for (const stored of storedIn(list, kind))
      if (!entries.has(stored.name)) steps.push(await planDeletion(context, stored));
  const withoutFalseAlarms = withoutWarningsOfNewSources(steps);
  await show(context, withoutFalseAlarms);
  if (steps.some(({ outcome }) => outcome === 'invalid'))
    return refuse(context, 'Correct the errors. Nothing was changed.');
  const isDryRun = values['dry-run'] === true;
  for (const step of isDryRun ? [] : steps.filter(isChange)) {
    const { kind, name } = step;
    const result = await step.run?.().catch((error: unknown) => {
      output.say(
        `${kind}/${name} is not complete, and the sources and subscriptions after it are unchanged. Correct this, and apply again:`,
      );
      throw error;
    });
    if (result?.generatedSecret) output.say(`The signing secret of ${name}, shown only now: ${result.generatedSecret}`);
    for (const warning of result?.warnings ?? [])
      if (warning.startsWith('A secret may be wrong') && !step.notes.includes(warning))
        output.say(`${kind}/${name}: ${warning}`);
  }
  output.say(summaryOf(steps, isDryRun));
  return EXIT.ok;
}

function refuse({ output }: Context, reason: string): number {
  output.say(`items: ${reason}`);
  return EXIT.refused;
}

/** In a dry run, the service does not know the sources that the same folder creates. */
function withoutWarningsOfNewSources(steps: readonly Step[]): Step[] {
  const names = steps.flatMap(({ kind, name, outcome }) => (kind === 'sources' && outcome === 'created' ? name : []));
  const isFalseAlarm = (note: string): boolean =>
    names.some((name) => note.startsWith('In sources') && note.includes(`"${name}"`));
  return steps.map((step) => ({ ...step, notes: step.notes.filter((note) => !isFalseAlarm(note)) }));
}

type Wanted = Pick<SetupEntry, 'kind' | 'name' | 'entry'> & { readonly folder: string; readonly list: SetupList };

async function planEntry(context: Context, wanted: Wanted): Promise<Step> {
  const { kind, name, list } = wanted;
  try {
    return await planChange(context, wanted);
  } catch (error) {
    if (!(error instanceof ProblemError) || ![404, 409, 413, 422].includes(error.status)) throw error;
    const notes =
      error.errors.length > 0
        ? error.errors.map(({ pointer, detail }) => `${pointer || 'the entry'}: ${detail}`)
        : [error.message];
    if (isInFile(list, kind, name) && notes.some((note) => NAMES_FILE.test(note)))
      return {
        kind,
        name,
        outcome: 'skipped',
        differences: [],
        notes: ["It needs files of the server. Leave it in the service's file."],
      };
    return { kind, name, outcome: 'invalid', differences: [], notes };
  }
}

async function planChange(
  { client: { setup }, signal }: Context,
  { folder, list, kind, name, entry: written }: Wanted,
): Promise<Step> {
  const present = storedIn(list, kind).find((one) => one.name === name);
  const entry = storedForm(kind, written);
  const { given, lacks } = readSecrets(folder, kind, written);
  const behindFile = isInFile(list, kind, name);
  const call = { signal, behindFile };
  const tried = await setup.put(kind, name, entry, { ...call, dryRun: true });

  // A signing secret that the service would make is not the one in the file.
  const remaining = tried.secrets && {
    ...tried.secrets,
    count: Math.min(tried.secrets.count, present?.secrets?.count ?? 0),
  };
  const isLocked = present?.problem?.code === 'secrets-locked';
  const missing = lacks.filter(({ isIn }) => isLocked || !remaining || !isIn(remaining)).map(({ file }) => file);
  // Senders show their secret only when they have the address.
  const canWait = kind === 'sources' && !behindFile && (present?.secrets?.count ?? 0) === 0;
  if (missing.length > 0 && !canWait)
    return {
      kind,
      name,
      outcome: 'invalid',
      differences: [],
      notes: missing.map(
        (file) => `${file} is missing or has no single value, and the service does not have this secret.`,
      ),
    };

  const hasGiven = Object.keys(given).length > 0;
  // They can be compared only under the stored definition.
  const compared =
    hasGiven && tried.outcome === 'unchanged'
      ? await setup.setSecrets(kind, name, given, { ...call, dryRun: true })
      : null;
  const setsSecrets = hasGiven && compared?.outcome !== 'unchanged';
  const isFromFiles = Object.values(given).some((value) => value !== null && Object.keys(value as object).length > 0);
  const removed = [
    ...(given.secrets?.length === 0 && (remaining?.count ?? 0) > 0 ? ['the signing secret'] : []),
    ...('authorization' in given && given.authorization === null && remaining?.hasAuthorization === true
      ? ['the authorization']
      : []),
    ...(remaining?.headerNames ?? []).flatMap((header) =>
      'headers' in given && !Object.hasOwn(given.headers ?? {}, header) ? `the header ${header}` : [],
    ),
  ];
  const { allow } = partOf(kind, written);
  const outcome = tried.outcome === 'unchanged' && setsSecrets ? 'changed' : tried.outcome;
  return {
    kind,
    name,
    outcome,
    differences: [
      ...differences(present?.entry, entry),
      ...removed.map((what) => `- ${what}`),
      ...(setsSecrets && isFromFiles ? ['+ the secrets in its files'] : []),
    ],
    notes: [
      ...tried.warnings,
      ...(compared?.warnings ?? []),
      ...missing.map((file) => `It rejects every webhook until it has a secret: fill ${file} and apply again.`),
      ...(allow !== undefined && outcome !== 'unchanged'
        ? [`"allow" is not stored. PUSH_TARGETS of the service must list ${JSON.stringify(allow)}.`]
        : []),
      ...(behindFile ? [BEHIND_FILE] : []),
    ],
    async run() {
      const condition = present?.etag ? { ifMatch: present.etag } : { ifNew: true };
      const put = await setup.put(kind, name, entry, { ...call, ...condition });
      if (!setsSecrets) return put;
      const set = await setup.setSecrets(kind, name, given, { ...call, ifMatch: put.etag ?? '' });
      return given.secrets === undefined ? { ...set, generatedSecret: put.generatedSecret } : set;
    },
  };
}

async function planDeletion(
  { client: { setup }, signal, values }: Context,
  { kind, name, entry, etag }: SetupEntry,
): Promise<Step> {
  if (values['prune'] !== true)
    return {
      kind,
      name,
      outcome: 'kept',
      differences: [],
      notes: ['The folder does not have it. --prune deletes it.'],
    };
  const { warnings } = await setup.delete(kind, name, { signal, dryRun: true });
  const run = () =>
    setup.delete(kind, name, { signal, ifMatch: etag ?? '', acceptLoss: values['accept-loss'] === true });
  return { kind, name, outcome: 'deleted', differences: differences(entry, undefined), notes: warnings, run };
}

export async function exportTo(context: Context, folder: string): Promise<number> {
  const { output, values } = context;
  const list = await readList(context);
  if (list.unavailable?.reason === 'not-local') return refuse(context, list.unavailable.detail);
  const files = KINDS.toReversed().map((kind) => planFile(folder, list, kind, values['prune'] === true));
  const steps = files.flatMap((file) => file.steps);
  await show(context, steps);
  const isDryRun = values['dry-run'] === true;
  for (const { kind, entries, steps: own } of isDryRun ? [] : files) {
    const path = pathOf(folder, kind);
    const former = textAt(path);
    if (former !== null && !own.some(isChange)) continue;
    mkdirSync(folder, { recursive: true });
    if (former !== null && /\/\*|(^|[^:])\/\/|"\$schema"/.test(former)) {
      copyFileSync(path, `${path}.before`);
      output.say(`Comments and "$schema" are not kept. The former file is ${path}.before.`);
    }
    // At once, because a service may be reading it.
    writeFileSync(`${path}.next`, `${JSON.stringify({ [kind]: Object.fromEntries(entries) }, null, 2)}\n`);
    renameSync(`${path}.next`, path);
  }
  output.say(summaryOf(steps, isDryRun));
  const unfilled = files.flatMap((file) => file.unfilled);
  if (unfilled.length > 0)
    output.say(
      `The service returns no secrets. Before a service reads ${folder}, fill these files in it: ${unfilled.join(', ')}`,
    );
  return EXIT.ok;
}

function planFile(folder: string, list: SetupList, kind: SetupKind, prunes: boolean) {
  const entries = readEntries(folder, kind) ?? new Map<string, EntryDefinition>();
  const stored = storedIn(list, kind);
  const steps: Step[] = [];
  const unfilled: string[] = [];
  for (const [name, entry] of entries) {
    if (stored.some((one) => one.name === name) || isInFile(list, kind, name)) continue;
    if (prunes) entries.delete(name);
    const notes = prunes ? [] : ['The service does not have it. --prune removes it from the folder.'];
    steps.push({
      kind,
      name,
      outcome: prunes ? 'deleted' : 'kept',
      differences: prunes ? differences(entry, undefined) : [],
      notes,
    });
  }
  for (const one of stored) {
    const { name } = one;
    const former = entries.get(name);
    if (former !== undefined && isInFile(list, kind, name) && !isDeepStrictEqual(storedForm(kind, former), one.entry)) {
      steps.push({
        kind,
        name,
        outcome: 'kept',
        differences: [],
        notes: ["The stored one differs, but is off, because the service's file wins."],
      });
      continue;
    }
    const entry = fileForm(one, former);
    entries.set(name, entry);
    unfilled.push(...readSecrets(folder, kind, entry).lacks.map(({ file }) => file));
    const lines = differences(former, entry);
    const { url = one.secrets?.urlOrigin, allow } = partOf(kind, entry);
    const mayBePrivate = typeof url === 'string' && allow === undefined && /^http:|^https:\/\/[\d[]/.test(url);
    const notes = mayBePrivate
      ? ['PUSH_TARGETS does not count for a file. List a private network in "allow" of its push.']
      : [];
    steps.push({
      kind,
      name,
      outcome: former === undefined ? 'created' : lines.length > 0 ? 'changed' : 'unchanged',
      differences: lines,
      notes,
    });
  }
  return { kind, entries, steps, unfilled };
}
