// The location where the instances hold webhooks: a folder that can have faults, or a bucket.
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { ListObjectsV2Command, S3Client } from '@aws-sdk/client-s3';
import type { Part } from '../../stack/part.ts';
import { ArchiveDisk } from './archiver/archive-disk.ts';
import { startGarage } from './garage.ts';

export type LocationKind = 'folder' | 'bucket';

export type HoldingLocation = {
  /** Of the instances. */
  readonly settings: Readonly<Record<string, string>>;
  readonly disk?: ArchiveDisk;
  readonly server?: Part;
  /** The names of the files with held webhooks. Of a bucket, the first thousand. */
  files(): Promise<string[]>;
};

export function holdingFolder(dir: string): HoldingLocation & { readonly disk: ArchiveDisk } {
  const disk = new ArchiveDisk(dir, 'holding');
  return {
    settings: { HOLD_URL: disk.path, CHAOS_HOLDING_SIGNALS: disk.signals.dir },
    disk,
    // Also those below the mount point, which the volume hides.
    files: async () => globSync(`${disk.path}-*/held/*`),
  };
}

export async function holdingBucket(dir: string, cleanup: AsyncDisposableStack): Promise<HoldingLocation> {
  const { server, endpoint, name, region, credentials } = await startGarage(join(dir, 'garage'), cleanup);
  const client = new S3Client({ endpoint, region, credentials: { ...credentials }, forcePathStyle: true });
  cleanup.defer(() => client.destroy());
  return {
    settings: {
      HOLD_URL: `${endpoint}/${name}/holding`,
      HOLD_REGION: region,
      HOLD_ACCESS_KEY_ID: credentials.accessKeyId,
      HOLD_SECRET_ACCESS_KEY: credentials.secretAccessKey,
    },
    server,
    async files() {
      const { Contents = [] } = await client.send(new ListObjectsV2Command({ Bucket: name, Prefix: 'holding/held/' }));
      return Contents.map(({ Key = '' }) => Key);
    },
  };
}
