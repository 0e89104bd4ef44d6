// Fails if the maker of a pinned image has a newer security release, or if that cannot be found out. npm audit sees no images.
import { isOlder } from '../src/lib/node-version.ts';
import { PINNED_IMAGES } from './images.ts';

type Release = { readonly tag_name: string; readonly body: string | null };

/** `fixed` is how many numbers of the version our line has. It is 0 where only the newest release gets fixes. */
const MAKERS: Readonly<Record<string, { readonly repository: string; readonly fixed: number }>> = {
  node: { repository: 'nodejs/node', fixed: 1 },
  redis: { repository: 'redis/redis', fixed: 2 },
  nginx: { repository: 'nginx/nginx', fixed: 2 },
  'prom/prometheus': { repository: 'prometheus/prometheus', fixed: 2 },
  'prom/alertmanager': { repository: 'prometheus/alertmanager', fixed: 0 },
  'oliver006/redis_exporter': { repository: 'oliver006/redis_exporter', fixed: 0 },
  'nginx/nginx-prometheus-exporter': { repository: 'nginx/nginx-prometheus-exporter', fixed: 0 },
};
/** Not the word "security" alone, which most lists of Node's commits have. */
const SECURITY = /is a security release|urgency\W+security|\[security\]|security fix|\bCVE-\d{4}-|\bGHSA-/i;
/** GitHub lists no more than 1,000 releases. */
const MAX_PAGES = 10;

const { GITHUB_API_URL = 'https://api.github.com', GH_TOKEN } = process.env;
const versionOf = ({ tag_name: tag }: Release): string => /^\D*(\d+\.\d+\.\d+)$/.exec(tag)?.[1] ?? '0';

for (const image of PINNED_IMAGES.map((name) => name.replace(/-slim$/, ''))) {
  const finding = await securityReleasesAfter(image).then(
    (newer) => (newer.length === 0 ? null : `lacks the security fixes of ${newer.join(', ')}`),
    (error: Error) => `was NOT checked: ${error.message}`,
  );
  console.log(`${image} ${finding ?? 'has no newer security release'}`);
  if (finding !== null) process.exitCode = 1;
}

async function securityReleasesAfter(image: string): Promise<string[]> {
  const [name = '', ours = ''] = image.split(/:v?/);
  const maker = MAKERS[name];
  if (maker === undefined) throw new Error('add its repository to .ci/image-patches.ts');
  const lineOf = (version: string): string => version.split('.', maker.fixed).join();
  return (await releasesSince(maker.repository, ours))
    .filter(({ body }) => SECURITY.test(body ?? ''))
    .map(versionOf)
    .filter((version) => lineOf(version) === lineOf(ours) && isOlder(ours, version));
}

/** Our own version must be among them, or a maker that has moved its releases would look up to date for ever. */
async function releasesSince(repository: string, ours: string): Promise<Release[]> {
  const releases: Release[] = [];
  for (let page = 1; page <= MAX_PAGES; page++) {
    const response = await fetch(`${GITHUB_API_URL}/repos/${repository}/releases?per_page=100&page=${page}`, {
      headers: GH_TOKEN === undefined ? {} : { authorization: `Bearer ${GH_TOKEN}` },
      signal: AbortSignal.timeout(60_000),
    });
    if (!response.ok) throw new Error(`GitHub answered ${response.status}`);
    releases.push(...((await response.json()) as Release[]));
    if (releases.some((release) => versionOf(release) === ours)) return releases;
  }
  throw new Error(`${repository} lists no release ${ours}`);
}
