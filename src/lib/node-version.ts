// What the Node that runs the service can be trusted with.
import { existsSync, readFileSync } from 'node:fs';

export type Runtime = {
  readonly node: string;
  readonly brotli: string;
  /** Packages of Linux distributions and conda load the system's Brotli, so Node's own fixes do not reach it. */
  readonly sharesBrotli: boolean;
};

/** The first versions of each line without CVE-2026-111497, a write out of bounds in the decoder. */
const FIXED_BROTLI = { '1.0.': '1.0.10', '1.1.': '1.1.1', '': '1.2.1' };
const FIXED_NODE = { '22.': '22.23.4', '24.': '24.22.1', '': '26.12.1' };

/** The lines before 26 that are missing here are out of support already. */
const SUPPORTED_UNTIL: Readonly<Record<string, string>> = { 22: '2027-04-30', 24: '2028-04-30', 26: '2029-04-30' };

export const isOlder = (version: string, other: string): boolean =>
  (version
    .split('.')
    .map((part, at) => Number.parseInt(part, 10) - Number(other.split('.')[at]))
    .find((difference) => difference !== 0) ?? 0) < 0;

const hasFix = (version: string, fixed: Readonly<Record<string, string>>): boolean =>
  Object.entries(fixed).some(([line, first]) => version.startsWith(line) && !isOlder(version, first));

export const thisRuntime = (): Runtime => ({
  node: process.versions.node,
  brotli: process.versions['brotli'] ?? '0',
  sharesBrotli: Reflect.get(process.config.variables, 'node_shared_brotli') === true,
});

/** Why nothing may be decoded with Brotli, or null. Strangers read it, so it names no version. */
export function whyNoBrotli({ node, brotli, sharesBrotli } = thisRuntime()): string | null {
  if (hasFix(brotli, FIXED_BROTLI) || (!sharesBrotli && hasFix(node, FIXED_NODE))) return null;
  return "Brotli (br) is turned off, because the service's Node lacks the fix for CVE-2026-111497";
}

/** Null in the images themselves, which have no Dockerfile. */
export function nodeOfImage(): string | null {
  const file = new URL('../../Dockerfile', import.meta.url);
  return existsSync(file) ? (/^ARG NODE_VERSION=(\S+)/m.exec(readFileSync(file, 'utf8'))?.[1] ?? null) : null;
}

/** What the start and `doctor` say about a Node that lacks security fixes, or null. */
export function nodeWarning(nowMs: number, runtime = thisRuntime(), ofImage = nodeOfImage()): string | null {
  const { node } = runtime;
  const until = SUPPORTED_UNTIL[Number.parseInt(node, 10)];
  const isUnsupported = until === undefined ? isOlder(node, '26.0.0') : nowMs > Date.parse(`${until}T23:59Z`);
  const findings = [];
  if (isUnsupported) findings.push(`Node ${node} is out of support, and gets no security fixes`);
  else if (ofImage !== null && isOlder(node, ofImage))
    findings.push(`Node ${node} is older than the ${ofImage} of our images, and may lack security fixes`);
  const noBrotli = whyNoBrotli(runtime);
  if (noBrotli !== null) findings.push(noBrotli);
  return findings.length === 0 ? null : `${findings.join('. ')}. Update Node, see SECURITY.md#node.`;
}
