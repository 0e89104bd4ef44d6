// A real S3 server on loopback: Garage, which `sh stack/bootstrap.sh --archive` installs.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { optionalProgram } from '../../stack/optional-program.ts';
import { Part } from '../../stack/part.ts';
import { Ports } from '../../stack/ports.ts';

const PROGRAM = optionalProgram('garage');
export const HAS_GARAGE = PROGRAM !== undefined;

const REGION = 'garage';
const BUCKET = 'events';

export type Bucket = {
  readonly server: Part;
  readonly endpoint: string;
  readonly name: string;
  readonly region: string;
  readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string };
};

/** Has one empty bucket, and ends with `cleanup`. */
export async function startGarage(dir: string, cleanup: AsyncDisposableStack): Promise<Bucket> {
  if (PROGRAM === undefined) throw new Error('Garage is not installed');
  mkdirSync(dir, { recursive: true });
  const ports = cleanup.use(await Ports.reserve());
  const [port, rpcPort] = [await ports.get('s3'), await ports.get('rpc')];
  const env = { GARAGE_CONFIG_FILE: join(dir, 'garage.toml') };
  writeFileSync(env.GARAGE_CONFIG_FILE, configOf(dir, port, rpcPort));
  const garage = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(PROGRAM, args, { env })).stdout;
  const server = cleanup.use(
    new Part({
      launcher: new LocalLauncher(dir),
      command: { name: 'garage', argv: [PROGRAM, 'server'], env, dir },
      isReady: async () => (await garage('status')).includes('HEALTHY NODES'),
      stopGraceMs: 2_000,
    }),
  );
  await server.start();
  await server.ready();

  const credentials = { accessKeyId: `GK${hex(12)}`, secretAccessKey: hex(32) };
  const [node = ''] = (await garage('node', 'id', '--quiet')).split('@');
  await garage('layout', 'assign', '--zone', 'here', '--capacity', '10G', node);
  await garage('layout', 'apply', '--version', '1');
  await garage('bucket', 'create', BUCKET);
  await garage('key', 'import', '--yes', credentials.accessKeyId, credentials.secretAccessKey);
  await garage('bucket', 'allow', '--read', '--write', BUCKET, '--key', credentials.accessKeyId);
  return { server, endpoint: `http://127.0.0.1:${port}`, name: BUCKET, region: REGION, credentials };
}

const hex = (bytes: number): string => randomBytes(bytes).toString('hex');

const configOf = (dir: string, port: number, rpcPort: number): string => `
metadata_dir = "${join(dir, 'meta')}"
data_dir = "${join(dir, 'data')}"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:${rpcPort}"
rpc_public_addr = "127.0.0.1:${rpcPort}"
rpc_secret = "${hex(32)}"

[s3_api]
s3_region = "${REGION}"
api_bind_addr = "127.0.0.1:${port}"
`;
