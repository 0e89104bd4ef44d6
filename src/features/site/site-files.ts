// What sites write into the holding location. docs/reference/file-formats.md describes the files.
import { hash, randomBytes } from 'node:crypto';
import { FileError, unlessLost } from '../../lib/object-store/errors.ts';
import { type FileStore, overwrite, type StoredFile, writeVerified } from '../../lib/object-store/file-store.ts';
import type { LogId } from '../../model/log-id.ts';

export const FOLDER = 'sites';
const FORMAT = 1;
export const SITE_NAME = /^[a-z0-9-]{1,32}$/;
const CLAIM = /^(\d{6})_([a-z0-9-]+)_([0-9a-f-]+)_([0-9a-f-]+)_[0-9a-f]{8}$/;
const MARK = /^sites\/recovery_(\d{6})_([0-9a-f-]+)_(due|abandoned|done)\.json$/;
const MAX_SMALL_FILE_BYTES = 65_536;

/** All of it is in the name of its file, so a listing is enough. */
export type Claim = {
  /** Of two claims, the one with the greater key is newer. */
  readonly key: string;
  readonly number: number;
  readonly site: string;
  /** The id of the archive that the site has copied. It equals `archive` if the site went on with its own data. */
  readonly from: string;
  /** The id that the site's archive has from now on. */
  readonly archive: string;
};

/** `archive` has the items of `from` up to these ids, one for each partition. */
export type Cut = { readonly archive: string; readonly from: string; readonly lastIds: readonly LogId[] };

/** Of two marks for one claim, the later state counts. */
export const RECOVERY_STATES = ['due', 'abandoned', 'done'] as const;
export type RecoveryState = (typeof RECOVERY_STATES)[number];

/** How far the recovery from the archive of an old site is, as of the claim with this number. It is all in the name, too. */
export type RecoveryMark = { readonly number: number; readonly archive: string; readonly state: RecoveryState };

/** What the archiver of a site says about itself. */
export type SiteReport = {
  readonly site: string;
  /**
   * Null unless it is a standby. `at`: when its last complete copy began, or it was set up. `sweptAt`: the copy has no item that
   * was erased before; absent if that is unknown.
   */
  readonly copy: { readonly at: string; readonly failure: string | null; readonly sweptAt?: string } | null;
};

export type SiteListing = {
  readonly claims: readonly Claim[];
  readonly marks: readonly RecoveryMark[];
  readonly cuts: readonly StoredFile[];
  readonly reports: readonly StoredFile[];
};

const sortable = (number: number): string => String(number).padStart(6, '0');

/** Null if it is not the key of a claim. */
export function claimIn(key: string): Claim | null {
  const [, number, site = '', from = '', archive] = CLAIM.exec(key) ?? [];
  return archive === undefined ? null : { key, number: Number(number), site, from, archive };
}

export const newestOf = (claims: Iterable<Claim>): Claim | null =>
  [...claims].reduce<Claim | null>((newest, claim) => (claim.key > (newest?.key ?? '') ? claim : newest), null);

/** Two runs that begin together, and one that repeats another, choose the same id. */
export function nextClaim(newest: Claim | null, site: string, from: string, keepsData = false): Claim {
  const number = (newest?.number ?? 0) + 1;
  const isRepeat = newest?.site === site && newest.from === from && newest.archive !== from;
  const fresh = isRepeat ? newest.archive : hash('sha256', `${number} ${site} ${from}`).slice(0, 32);
  const archive = keepsData ? from : fresh;
  const key = [sortable(number), site, from, archive, randomBytes(4).toString('hex')].join('_');
  if (claimIn(key) === null) throw new FileError('refused', `"${from}" is not the id of an archive`);
  return { key, number, site, from, archive };
}

/** Like all functions here, it throws `FileError`. */
export async function listSites(holding: FileStore): Promise<SiteListing> {
  const files = await Array.fromAsync(holding.list(FOLDER));
  const named = (kind: string): StoredFile[] =>
    files.filter(({ name }) => name.startsWith(`${FOLDER}/${kind}_`) && name.endsWith('.json'));
  const claims = named('claim').flatMap(({ name }) => claimIn(name.slice(`${FOLDER}/claim_`.length, -5)) ?? []);
  const marks = files.flatMap(({ name }) => {
    const [, number, archive = '', state] = MARK.exec(name) ?? [];
    return state === undefined ? [] : [{ number: Number(number), archive, state: state as RecoveryState }];
  });
  return { claims, marks, cuts: named('cut'), reports: named('site') };
}

export const writeClaim = (holding: FileStore, { key, site }: Claim): Promise<void> =>
  writeJson(holding, `${FOLDER}/claim_${key}.json`, { site, at: new Date().toISOString() });

/** Its name says all. With a time in it, two commands would each take the other's file for damaged, and remove it. */
export const writeMark = (holding: FileStore, { number, archive, state }: RecoveryMark): Promise<void> =>
  writeJson(holding, `${FOLDER}/recovery_${sortable(number)}_${archive}_${state}.json`, {});

export const cutName = (archive: string): string => `${FOLDER}/cut_${archive}.json`;

export const writeCut = (holding: FileStore, cut: Cut): Promise<void> => writeJson(holding, cutName(cut.archive), cut);

export const reportName = (site: string): string => `${FOLDER}/site_${site}.json`;

/**
 * Not read back, because the next one replaces it, also one of a second archiver. Without `reportsKeys`, a site that is not
 * updated yet would not check the encryption keys of this one.
 */
export const writeReport = (holding: FileStore, report: SiteReport): Promise<void> =>
  overwrite(holding, reportName(report.site), jsonOf({ ...report, reportsKeys: true }));

export const readCuts = (holding: FileStore, { cuts }: SiteListing): Promise<Cut[]> =>
  Promise.all(cuts.map(({ name }) => readJson<Cut>(holding, name)));

export const readReport = (holding: FileStore, name: string): Promise<SiteReport> => readJson(holding, name);

const keysName = (site: string): string => `${FOLDER}/keys_${site}.json`;

/** The ids of the encryption keys that the instances of a standby have. */
export const writeKeyIds = (holding: FileStore, site: string, keyIds: readonly string[]): Promise<void> =>
  overwrite(holding, keysName(site), jsonOf({ site, keyIds }));

/** Null if none has reported them. */
export async function readKeyIds(holding: FileStore, site: string): Promise<readonly string[] | null> {
  const found = await unlessLost(readJson<{ readonly keyIds?: unknown }>(holding, keysName(site)));
  return Array.isArray(found?.keyIds) ? found.keyIds.map(String) : null;
}

/** Pairs of item ids: that at the old site, and that in the archive `into`. */
export type Recovered = {
  readonly into: string;
  readonly ids: readonly (readonly [old: string, own: string])[];
  /** Versions of objects that were left out, each with the newer one. */
  readonly outdated?: readonly (readonly [old: string, newer: string])[];
};

/** Outside of the folder that all processes list. */
const recoveredFolder = (archive: string): string => `recovered/${archive}`;

export const writeRecovered = (holding: FileStore, archive: string, recovered: Recovered): Promise<void> =>
  writeJson(holding, `${recoveredFolder(archive)}/${randomBytes(8).toString('hex')}.json`, recovered);

export async function* readRecovered(holding: FileStore, archive: string): AsyncGenerator<Recovered> {
  for await (const { name, size } of holding.list(recoveredFolder(archive)))
    if (name.endsWith('.json')) yield await readJson<Recovered>(holding, name, size + 1);
}

const jsonOf = (fields: object): Buffer => Buffer.from(`${JSON.stringify({ format: FORMAT, ...fields })}\n`);

const writeJson = (holding: FileStore, name: string, fields: object): Promise<void> =>
  writeVerified(holding, name, jsonOf(fields));

async function readJson<T>(holding: FileStore, name: string, maxBytes = MAX_SMALL_FILE_BYTES): Promise<T> {
  const text = (await holding.read(name, 0, maxBytes)).toString();
  let found: { readonly format?: unknown } | null = null;
  try {
    found = JSON.parse(text) as { readonly format?: unknown } | null;
  } catch {
    // Reported below.
  }
  if (typeof found?.format !== 'number') throw new FileError('damaged', `${name} in ${holding.location} is damaged`);
  if (found.format !== FORMAT)
    throw new FileError('refused', `${name} in ${holding.location} was written by a later version: update this one`);
  return found as T;
}
