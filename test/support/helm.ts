// Renders the Helm chart.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';

export const CHART = join(import.meta.dirname, '../../ops/kubernetes');

export type Manifest = {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string };
};

export function hasHelm(): boolean {
  try {
    execFileSync('helm', ['version'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/** The chart has no default for these. */
export const NO_LOCATIONS = { ARCHIVE_URL: 'none', HOLD_URL: 'none' };

export function manifestsOf(values: object): Manifest[] {
  const settings = { ...NO_LOCATIONS, ...(values as { settings?: object }).settings };
  const text = execFileSync('helm', ['template', 'items', CHART, '--values', '-'], {
    input: JSON.stringify({ ...values, settings }),
    encoding: 'utf8',
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  return parseAllDocuments(text).flatMap((document) => (document.toJS() as Manifest | null) ?? []);
}
