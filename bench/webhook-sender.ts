// The sender of the benchmarks signs as GitHub does. The load and all peers share this.
import { createHmac } from 'node:crypto';

export const SOURCE = 'bench';
export const SECRET = 'the secret of the sender in the benchmarks';

export function signatureOf(...pieces: (string | Buffer)[]): string {
  const hmac = createHmac('sha256', SECRET);
  for (const piece of pieces) hmac.update(piece);
  return `sha256=${hmac.digest('hex')}`;
}
