// Files in an S3-compatible bucket. The SDK signs requests, finds the credentials of a role, and retries.
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  ListObjectVersionsCommand,
  PutObjectCommand,
  S3Client,
  type S3ClientConfig,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { hash } from 'node:crypto';
import { FileError, ColdFile, missing } from './errors.ts';
import type { FileStore, FormerCopies, StoredFile } from './file-store.ts';
import type { Bucket, BucketAccess } from './location.ts';

/** Of one attempt. The SDK makes three. */
const CONNECT_TIMEOUT_MS = 3_000;
const SILENCE_TIMEOUT_MS = 5_000;
/** A server confirms an upload only when it has stored all copies. */
const UPLOAD_SILENCE_TIMEOUT_MS = 30_000;
/** Of all attempts together, with the body. */
const REQUEST_TIMEOUT_MS = 120_000;

/** For each write, so that an old pile of versions does not hold it up. */
const MAX_REPLACED = 20;

const GOOGLE = /(?:^|\.)storage\.googleapis\.com$/;
const SEE_MANUAL = 'see "Buckets that keep deleted files" in docs/backup.md';

type Version = {
  readonly key: string;
  readonly id: string;
  readonly isMarker: boolean;
  readonly isLatest: boolean | undefined;
};

export class BucketStore implements FileStore {
  readonly location: string;
  readonly noun: string;
  readonly isBucket = true;
  readonly #bucket: Bucket;
  readonly #client: S3Client;
  readonly #uploads: S3Client;
  /** Whether a response has shown that the bucket has versions. Others need no rights for them. */
  #hasVersions = false;

  constructor(bucket: Bucket, { region, credentials }: BucketAccess, noun: string) {
    this.location = bucket.url;
    this.noun = noun;
    this.#bucket = bucket;
    const config: S3ClientConfig = {
      region,
      ...(credentials && { credentials: { ...credentials } }),
      ...(bucket.endpoint === null
        ? { followRegionRedirects: true }
        : { endpoint: bucket.endpoint, forcePathStyle: true }),
      // Many other servers reject the newer checksums of AWS. All know Content-MD5.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      // Otherwise it waits 6 s for `100 Continue` before a large upload, and some servers never send that.
      expectContinueHeader: false,
    };
    const clientWith = (socketTimeout: number): S3Client =>
      new S3Client({ ...config, requestHandler: { connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout } });
    this.#client = clientWith(SILENCE_TIMEOUT_MS);
    this.#uploads = clientWith(UPLOAD_SILENCE_TIMEOUT_MS);
  }

  async write(name: string, bytes: Buffer): Promise<void> {
    const put = new PutObjectCommand({ ...this.#at(name), Body: bytes, ContentMD5: hash('md5', bytes, 'base64') });
    await this.#uploads.send(put, inTime()).catch((error: unknown) => {
      throw this.#unavailable(`write ${name}`, error);
    });
  }

  async read(name: string, at: number, length: number): Promise<Buffer> {
    try {
      const get = new GetObjectCommand({ ...this.#at(name), Range: `bytes=${at}-${at + length - 1}` });
      const { Body, VersionId } = await this.#client.send(get, inTime());
      this.#hasVersions ||= VersionId !== undefined;
      return await readAtMost(Body as AsyncIterable<Buffer>, length);
    } catch (error) {
      const code = (error as Error).name;
      // The file ends before the range begins.
      if (code === 'InvalidRange') return Buffer.alloc(0);
      if (code === 'InvalidObjectState') throw new ColdFile(name, this.noun, error);
      throw code === 'NoSuchKey' ? missing(name, this.noun) : this.#unavailable(`read ${name}`, error);
    }
  }

  async *list(folder: string, after = ''): AsyncGenerator<StoredFile> {
    const found = await this.#listAll(folder, after).catch((error: unknown) => {
      throw this.#unavailable(`list ${folder}`, error);
    });
    // Not every server keeps the order.
    yield* found.filter(({ name }) => name > after).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** With its versions, if the bucket allows that. They go first: after a fault, the file must still be listed. */
  async remove(name: string): Promise<void> {
    try {
      const hadVersions = this.#hasVersions;
      if (hadVersions && (await this.#removeVersions(name))) return;
      const { DeleteMarker } = await this.#client.send(new DeleteObjectCommand(this.#at(name)), inTime());
      if (DeleteMarker !== true || hadVersions) return;
      this.#hasVersions = true;
      await this.#removeVersions(name);
    } catch (error) {
      if ((error as Error).name !== 'NoSuchKey') throw this.#unavailable(`remove ${name}`, error);
    }
  }

  /** Never the latest version, so two writers cannot leave each other without the file. */
  async removeReplaced(name: string): Promise<void> {
    if (!this.#hasVersions) return;
    const { Bucket, Key } = this.#at(name);
    let left = MAX_REPLACED;
    try {
      for await (const { key, id, isLatest } of this.#versionsOf(Key)) {
        if (key !== Key || isLatest !== false) continue;
        await this.#client.send(new DeleteObjectCommand({ Bucket, Key, VersionId: id }), inTime());
        if (--left === 0) return;
      }
    } catch {
      // The next write tries again. Without the rights, a lifecycle rule of the bucket must do it.
    }
  }

  /** It deletes none of them: a file that somebody has deleted by mistake may have no other copy. */
  async formerCopies(): Promise<FormerCopies | null> {
    if (GOOGLE.test(URL.parse(this.#bucket.endpoint ?? '')?.hostname ?? '')) {
      const text = `Google keeps deleted files for 7 days, unless soft delete and versioning are off: ${SEE_MANUAL}`;
      return { text, isCertain: false };
    }
    if (!this.#hasVersions) return null;
    try {
      const key = await this.#firstKept();
      if (key === null) return null;
      const text = `the bucket keeps old versions of deleted files, such as ${key}, and they can have erased items`;
      return { text: `${text}: ${SEE_MANUAL}`, isCertain: true };
    } catch (error) {
      if (statusOf(error) === NOT_IMPLEMENTED) return null;
      if (!isRefusal(error)) throw this.#unavailable('list versions', error);
      const text = 'the bucket has versions, and this key may not list or delete them, so old ones keep erased items';
      return { text: `${text}: ${SEE_MANUAL}`, isCertain: true };
    }
  }

  async diskSpace(): Promise<null> {
    return null;
  }

  close(): void {
    this.#client.destroy();
    this.#uploads.destroy();
  }

  async #listAll(folder: string, after: string): Promise<StoredFile[]> {
    const { name: Bucket, prefix } = this.#bucket;
    const query = { Bucket, Prefix: `${prefix}${folder}/`, ...(after !== '' && { StartAfter: prefix + after }) };
    const found: StoredFile[] = [];
    for (let token: string | undefined; ;) {
      const page = await this.#client.send(new ListObjectsV2Command({ ...query, ContinuationToken: token }), inTime());
      // The SDK takes any response with the status 200 for a listing, and one without files would mean that they are lost.
      if (page.IsTruncated === undefined) throw new Error('the response is no listing');
      for (const { Key = '', Size = 0 } of page.Contents ?? [])
        found.push({ name: Key.slice(prefix.length), size: Size });
      if (!page.IsTruncated) return found;
      const next = page.NextContinuationToken;
      if (!next || next === token) throw new Error('the listing is cut off');
      token = next;
    }
  }

  /** Returns false if the bucket does not allow it, or has no such versions. */
  async #removeVersions(name: string): Promise<boolean> {
    const { Bucket, Key } = this.#at(name);
    try {
      const versions = (await Array.fromAsync(this.#versionsOf(Key))).filter(({ key }) => key === Key);
      // Markers last, so that the file never comes back.
      for (const { id } of versions.toSorted((a, b) => Number(a.isMarker) - Number(b.isMarker)))
        await this.#client.send(new DeleteObjectCommand({ Bucket, Key, VersionId: id }), inTime());
      return versions.length > 0;
    } catch (error) {
      if (isRefusal(error)) return false;
      throw error;
    }
  }

  async *#versionsOf(Prefix: string): AsyncGenerator<Version> {
    let from: { KeyMarker?: string | undefined; VersionIdMarker?: string | undefined } = {};
    for (;;) {
      const list = new ListObjectVersionsCommand({ Bucket: this.#bucket.name, Prefix, ...from });
      const page = await this.#client.send(list, inTime());
      if (page.IsTruncated === undefined) throw new Error('the response is no listing');
      for (const [isMarker, entries = []] of [
        [true, page.DeleteMarkers],
        [false, page.Versions],
      ] as const) {
        yield* entries.map(({ Key = '', VersionId = 'null', IsLatest }) => ({
          key: Key,
          id: VersionId,
          isMarker,
          isLatest: IsLatest,
        }));
      }
      if (!page.IsTruncated) return;
      const next = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
      if (!next.KeyMarker || (next.KeyMarker === from.KeyMarker && next.VersionIdMarker === from.VersionIdMarker))
        throw new Error('the listing is cut off');
      from = next;
    }
  }

  /** The first deleted file of which the bucket has a version. */
  async #firstKept(): Promise<string | null> {
    const deleted = new Set<string>();
    for await (const { key, isMarker, isLatest } of this.#versionsOf(this.#bucket.prefix)) {
      if (isMarker && isLatest !== false) deleted.add(key);
      else if (!isMarker && deleted.has(key) && key.endsWith('.zst')) return key;
    }
    return null;
  }

  #unavailable(action: string, cause: unknown): FileError {
    const code = cause instanceof S3ServiceException ? ` (${cause.$metadata.httpStatusCode} ${cause.name})` : '';
    return new FileError('unavailable', `${this.noun} cannot ${action}${code}`, { cause });
  }

  #at(name: string) {
    return { Bucket: this.#bucket.name, Key: this.#bucket.prefix + name };
  }
}

const inTime = () => ({ abortSignal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });

const statusOf = (error: unknown): number =>
  (error instanceof S3ServiceException && error.$metadata.httpStatusCode) || 0;
const NOT_IMPLEMENTED = 501;
/** Missing rights, an object lock, or a server that does not know the request. Asking again does not help. */
const isRefusal = (error: unknown): boolean => [400, 403, 405, NOT_IMPLEMENTED].includes(statusOf(error));

async function readAtMost(body: AsyncIterable<Buffer>, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw new Error('the server ignores the Range header');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks, bytes);
}
