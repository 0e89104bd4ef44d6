// What a checkout offers to programs and operators, as lists, so that releases can be compared.
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { z } from 'zod';

export type ReleaseLists = {
  /** The default of each setting, then its other names, or its smallest and largest number. */
  readonly settings: Readonly<Record<string, readonly string[]>>;
  /** Scripts and compose files in the documentation. */
  readonly files: readonly string[];
  /** Alerts with their severity, and recorded series. */
  readonly rules: readonly string[];
  /** Names in the compose files, and variables with their default. */
  readonly compose: readonly string[];
};

/** The options of each command, with a placeholder for the value. */
export type Flags = Readonly<Record<string, readonly string[]>>;

/** Reads all lists from the sources in `root`. */
export async function readLists(root: string): Promise<ReleaseLists> {
  const read = (path: string): string => readFileSync(join(root, path), 'utf8');
  const readAll = (pattern: string): string[] => globSync(pattern, { cwd: root }).map(read);
  const config = (await import(join(root, 'src/app/settings.ts'))) as { settingsSchema: Settings };
  const pages = [read('README.md'), ...readAll('docs/*.md')].join('\n');
  return {
    settings: settingsIn(config.settingsSchema),
    files: sorted(pages.match(/\b(ops\/(compose|redis|tls)\/|docker-compose)[\w./-]*\.(sh|yml)\b/g) ?? []).filter(
      (path) => existsSync(join(root, path)),
    ),
    rules: sorted([
      ...readAll('ops/prometheus/rules/*.yml').flatMap(rulesIn),
      // It writes a rule with a setting.
      ...readAll('ops/prometheus/start.sh').flatMap((text) => text.match(/(?<=record: ")[^"]+/g) ?? []),
    ]),
    compose: sorted([...readAll('docker-compose*.yml'), ...readAll('ops/compose/*.yml')].flatMap(namesIn)),
  };
}

type Settings = z.ZodObject<Record<string, z.ZodType>>;
type JsonSchema = { enum?: string[]; const?: string; minimum?: number; maximum?: number; anyOf?: JsonSchema[] };

function settingsIn(schema: Settings): ReleaseLists['settings'] {
  const defaults = schema.parse({}) as Record<string, string | number | undefined>;
  const limitsIn = ({ enum: names = [], const: name, minimum, maximum, anyOf = [] }: JsonSchema): string[] => [
    ...[...names, name, minimum, maximum].flatMap((value) => (value === undefined ? [] : [String(value)])),
    ...anyOf.flatMap(limitsIn),
  ];
  return Object.fromEntries(
    Object.entries(schema.shape).map(([name, setting]) => [
      name,
      [String(defaults[name] ?? ''), ...limitsIn(z.toJSONSchema(setting, { unrepresentable: 'any' }) as JsonSchema)],
    ]),
  );
}

/** Those for users of the service. The others are for its developers. */
const SCRIPTS = ['up', 'demo', 'key', 'shards', 'chaos', 'bench'];

const flagsIn = (help: string): string[] =>
  sorted([...help.matchAll(/(?<=^ +|\[|create )--[a-z-]+( [^\s[\]]+)?/gm)].map(([flag]) => flag));

/** Asks each command for its help. */
export function readFlags(root: string): Flags {
  const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    scripts: Record<string, string>;
  };
  // Some commands print their help as an error.
  const helpOf = (...args: string[]): string =>
    spawnSync(process.execPath, [...args, '--help'], { cwd: root, encoding: 'utf8' }).output.join('');
  const items = [...helpOf('client/cli/main.ts').matchAll(/^ {2}(\w+)/gm)].map(([, name = '']) => name);
  return Object.fromEntries([
    ...items.map((name) => [`items ${name}`, flagsIn(helpOf('client/cli/main.ts', name))] as const),
    ...SCRIPTS.flatMap((name) => {
      const [, program] = /node (\S+)/.exec(scripts[name] ?? '') ?? [];
      return program === undefined ? [] : [[`npm run ${name}`, flagsIn(helpOf(program))] as const];
    }),
  ]);
}

type Rule = { readonly alert?: string; readonly record?: string; readonly labels?: { readonly severity: string } };

const rulesIn = (text: string): string[] =>
  (parse(text) as { groups: { rules: Rule[] }[] }).groups
    .flatMap(({ rules }) => rules)
    .map(({ alert, record = '', labels }) => (alert === undefined ? record : `${alert} ${labels?.severity}`));

type Compose = Partial<Record<'services' | 'volumes' | 'networks', object>>;

function namesIn(text: string): string[] {
  const project = parse(text, { merge: true, logLevel: 'error' }) as Compose;
  return [
    ...(['services', 'volumes', 'networks'] as const).flatMap((kind) =>
      Object.keys(project[kind] ?? {}).map((name) => `${kind} ${name}`),
    ),
    ...(text.match(/(?<=profiles: \[)\w+/g) ?? []).map((name) => `profiles ${name}`),
    ...[...text.matchAll(/(?<!\$)\$\{(\w+)(?::?-([^}]*))?/g)].map(([, name, value = '']) => `${name}=${value}`),
  ];
}

/** Labels with a value for each machine or request. */
const VARIABLE_LABELS = /^(method|name|node|status_code|version)=/;

/** The series in the text of /metrics. Of those of Node itself and of the files of a page, only the names. */
export const seriesIn = (text: string): string[] =>
  sorted(
    [...text.matchAll(/^([a-z]\w*(?<!_bucket|_sum))(?:\{(.*)\})? \S+$/gm)].map(([, name = '', given = '']) => {
      const labels = given.match(/\w+="[^"]*"/g)?.filter((label) => !VARIABLE_LABELS.test(label)) ?? [];
      const isOwn = labels.length > 0 && !name.startsWith('nodejs_') && !/route="[^"]*\.\w+"/.test(given);
      return isOwn ? `${name}{${labels.toSorted().join()}}` : name;
    }),
  );

const sorted = (texts: readonly string[]): string[] => [...new Set(texts)].toSorted();
