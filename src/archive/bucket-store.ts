// The archive in an S3-compatible bucket. The SDK signs requests, finds the credentials of a role, and retries.
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3';
import { hash } from 'node:crypto';
import { ArchiveError, missing } from './errors.ts';
import type { FileStore, StoredFile } from './file-store.ts';
import type { Bucket, BucketAccess } from './place.ts';

/** Of one attempt. The SDK makes three. */
const CONNECT_TIMEOUT_MS = 3_000;
const SILENCE_TIMEOUT_MS = 5_000;
/** Of all attempts together, with the body. */
const REQUEST_TIMEOUT_MS = 120_000;

export class BucketStore implements FileStore {
  readonly place: string;
  readonly #bucket: Bucket;
  readonly #client: S3Client;

  constructor(bucket: Bucket, { region, credentials }: BucketAccess) {
    this.place = bucket.url;
    this.#bucket = bucket;
    this.#client = new S3Client({
      region,
      ...(credentials && { credentials: { ...credentials } }),
      ...(bucket.endpoint === null
        ? { followRegionRedirects: true }
        : { endpoint: bucket.endpoint, forcePathStyle: true }),
      // Many other servers reject the newer checksums of AWS. All know Content-MD5.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      requestHandler: { connectionTimeout: CONNECT_TIMEOUT_MS, socketTimeout: SILENCE_TIMEOUT_MS },
    });
  }

  async write(name: string, bytes: Buffer): Promise<void> {
    const put = new PutObjectCommand({ ...this.#at(name), Body: bytes, ContentMD5: hash('md5', bytes, 'base64') });
    await this.#client.send(put, inTime()).catch((error: unknown) => {
      throw unavailable(`write ${name}`, error);
    });
  }

  async read(name: string, at: number, length: number): Promise<Buffer> {
    try {
      const get = new GetObjectCommand({ ...this.#at(name), Range: `bytes=${at}-${at + length - 1}` });
      const { Body } = await this.#client.send(get, inTime());
      return await readAtMost(Body as AsyncIterable<Buffer>, length);
    } catch (error) {
      const code = (error as Error).name;
      // The file ends before the range begins.
      if (code === 'InvalidRange') return Buffer.alloc(0);
      throw code === 'NoSuchKey' ? missing(name) : unavailable(`read ${name}`, error);
    }
  }

  async *list(folder: string, after = ''): AsyncGenerator<StoredFile> {
    const found = await this.#listAll(folder, after).catch((error: unknown) => {
      throw unavailable(`list ${folder}`, error);
    });
    // Not every server keeps the order.
    yield* found.filter(({ name }) => name > after).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  async remove(name: string): Promise<void> {
    await this.#client.send(new DeleteObjectCommand(this.#at(name)), inTime()).catch((error: Error) => {
      if (error.name !== 'NoSuchKey') throw unavailable(`remove ${name}`, error);
    });
  }

  async diskSpace(): Promise<null> {
    return null;
  }

  close(): void {
    this.#client.destroy();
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

  #at(name: string) {
    return { Bucket: this.#bucket.name, Key: this.#bucket.prefix + name };
  }
}

const inTime = () => ({ abortSignal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });

function unavailable(action: string, cause: unknown): ArchiveError {
  const code = cause instanceof S3ServiceException ? ` (${cause.$metadata.httpStatusCode} ${cause.name})` : '';
  return new ArchiveError('unavailable', `the archive cannot ${action}${code}`, { cause });
}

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
