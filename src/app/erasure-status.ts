// Collects the reports of all locations for the status of an erasure.
import {
  type ErasureFacts,
  type ErasureQuery,
  type ErasureStatus,
  erasureStatusOf,
  type Reported,
} from '../features/erasure/status.ts';
import type { FileStore } from '../lib/object-store/file-store.ts';
import { inTime } from '../lib/object-store/in-time.ts';
import { webhooksIn } from '../features/holding/held-file.ts';
import { listHeld } from '../features/holding/holding-location.ts';
import { readLabel } from '../features/holding/label.ts';
import { spaceOf } from '../model/space.ts';
import type { RedisStore } from './store.ts';
import { listSites, newestOf, readReport } from '../features/site/site-files.ts';

export { CLOCK_MARGIN_MS, type ErasureLocation, type ErasureStatus } from '../features/erasure/status.ts';

/** Only reading a file tells the spaces of its webhooks. More than this is a backlog, which keeps all spaces pending. */
const MAX_HELD = { files: 100, plainBytes: 16 * 2 ** 20 };
/** The clock of an instance dates a held webhook. */
const HELD_MARGIN_MS = 2_000;

type Needs = {
  readonly store: Pick<RedisStore, 'erasureFacts' | 'rejected'>;
  readonly holdingLocation: FileStore | undefined;
  /** The arrival of the oldest webhook that other machines hold, which can be on their own disks. */
  readonly heldElsewhereSinceMs?: number | undefined;
  /** SITE. */
  readonly site: string | undefined;
};

/** Throws `ServiceFailure`. A holding location that cannot be read only leaves its parts pending. */
export async function readErasureStatus(needs: Needs, query: ErasureQuery): Promise<ErasureStatus> {
  const { store, holdingLocation: holding, heldElsewhereSinceMs = Infinity, site } = needs;
  const { space } = query;
  const facts = await store.erasureFacts();
  const { atMs = facts.nowMs } = query;
  const [rejected, held, standbys] = await Promise.all([
    store.rejected.remains(space, atMs),
    holding === undefined ? null : inTime(() => heldIn(holding, atMs, space)).catch(() => 'unknown' as const),
    holding === undefined || site === undefined
      ? []
      : inTime(() => standbysIn(holding, site)).catch(() => [{ name: null, cleanMs: 0 }]),
  ]);
  const isHeldElsewhere = held === 'none' && heldElsewhereSinceMs <= atMs + HELD_MARGIN_MS;
  return erasureStatusOf({ ...facts, rejected, held: isHeldElsewhere ? 'unknown' : held, standbys }, atMs, space);
}

/** The folder of a volume that is not mounted can be listed, and is empty. */
async function requireLabel(holding: FileStore): Promise<void> {
  if ((await readLabel(holding)) === null) throw new Error(`${holding.location} has no label`);
}

async function heldIn(holding: FileStore, atMs: number, space: string | null): Promise<ErasureFacts['held']> {
  const untilMs = atMs + HELD_MARGIN_MS;
  const files = (await listHeld(holding)).filter(({ sinceMs }) => sinceMs <= untilMs);
  await requireLabel(holding);
  if (space === null) return files.length === 0 ? 'none' : 'some';
  const plainBytes = files.reduce((sum, file) => sum + file.plainBytes, 0);
  if (files.length > MAX_HELD.files || plainBytes > MAX_HELD.plainBytes) return 'unknown';
  for (const file of files) {
    const webhooks = await webhooksIn(file, await holding.read(file.name, 0, file.size + 1));
    if (typeof webhooks === 'string') return 'unknown';
    if (webhooks.some(({ source, receivedMs }) => receivedMs <= untilMs && spaceOf(source) === space)) return 'some';
  }
  return 'none';
}

async function standbysIn(holding: FileStore, own: string): Promise<Reported[]> {
  const listing = await listSites(holding);
  await requireLabel(holding);
  const reports = await Promise.all(listing.reports.map(({ name }) => readReport(holding, name)));
  // The site of the newest claim copies no longer, whatever it has last reported.
  const active = [own, newestOf(listing.claims)?.site];
  return reports.flatMap(({ site, copy }) =>
    copy === null || active.includes(site) ? [] : [{ name: site, cleanMs: Date.parse(copy.sweptAt ?? '') || 0 }],
  );
}
