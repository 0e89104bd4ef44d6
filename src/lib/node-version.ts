// What the Node that runs the service can be trusted with.

export type Runtime = {
  readonly node: string;
  readonly brotli: string;
  /** Packages of Linux distributions and conda load the system's Brotli, so Node's own fixes do not reach it. */
  readonly sharesBrotli: boolean;
};

/** The first versions of each line without CVE-2026-111497, a write out of bounds in the decoder. */
const FIXED_BROTLI = { '1.0.': '1.0.10', '1.1.': '1.1.1', '': '1.2.1' };
const FIXED_NODE = { '22.': '22.23.4', '24.': '24.22.1', '': '26.12.1' };

/**
 * `patched` is the last security release of a line: a higher line can lack the fixes of a lower one. The lines before 26 that
 * are missing here are out of support.
 */
const LINES: Readonly<Record<string, { readonly patched: string; readonly supportedUntil: string }>> = {
  22: { patched: '22.24.0', supportedUntil: '2027-04-30' },
  24: { patched: '24.24.0', supportedUntil: '2028-04-30' },
  26: { patched: '26.15.1', supportedUntil: '2029-04-30' },
};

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

/** What the start and `doctor` say about a Node that lacks security fixes, or null. */
export function nodeWarning(nowMs: number, runtime = thisRuntime()): string | null {
  const { node } = runtime;
  const line = LINES[Number.parseInt(node, 10)];
  const isUnsupported =
    line === undefined ? isOlder(node, '26.0.0') : nowMs > Date.parse(`${line.supportedUntil}T23:59Z`);
  const findings = [];
  if (isUnsupported) findings.push(`Node ${node} is out of support, and gets no security fixes`);
  else if (line !== undefined && isOlder(node, line.patched))
    findings.push(`Node ${node} lacks the security fixes of ${line.patched}`);
  const noBrotli = whyNoBrotli(runtime);
  if (noBrotli !== null) findings.push(noBrotli);
  return findings.length === 0 ? null : `${findings.join('. ')}. Update Node, see SECURITY.md#node.`;
}
