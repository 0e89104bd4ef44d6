// Where files are, from the text of a setting such as ARCHIVE_URL.
import { fileURLToPath } from 'node:url';

export type Bucket = {
  readonly kind: 'bucket';
  readonly url: string;
  /** Null for AWS. */
  readonly endpoint: string | null;
  readonly name: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
};
export type FileLocation = Bucket | { readonly kind: 'folder'; readonly path: string };

/** Without `credentials`, the SDK of AWS looks for those of a role or profile. */
export type BucketAccess = {
  readonly region: string;
  readonly credentials?: { readonly accessKeyId: string; readonly secretAccessKey: string } | undefined;
};

export const LOCATION_FORMS = 'a folder, s3://BUCKET/PREFIX or https://HOST/BUCKET/PREFIX, without password or query';

/** Null unless the text has one of `LOCATION_FORMS`. */
export function parseLocation(text: string): FileLocation | null {
  if (!/^[a-z][a-z0-9+.-]+:/i.test(text)) return { kind: 'folder', path: text };
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url === null || url.username + url.password + url.search + url.hash !== '') return null;
  try {
    return url.protocol === 'file:' ? { kind: 'folder', path: fileURLToPath(url) } : bucketAt(url);
  } catch {
    // An invalid escape, or a file on another host.
    return null;
  }
}

function bucketAt(url: URL): Bucket | null {
  const isAws = url.protocol === 's3:';
  if (!isAws && !/^https?:$/.test(url.protocol)) return null;
  const path = url.pathname.split('/').filter(Boolean).map(decodeURIComponent);
  const [name, ...folders] = isAws ? [url.hostname, ...path] : path;
  if (!name) return null;
  const prefix = folders.map((folder) => `${folder}/`).join('');
  return { kind: 'bucket', url: url.href, endpoint: isAws ? null : url.origin, name, prefix };
}
