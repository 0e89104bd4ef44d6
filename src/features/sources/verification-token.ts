// Recognises the handshake in which Notion posts the secret of its later signatures (https://developers.notion.com/reference/webhooks).
import type { Source } from './source.ts';

const MAX_BYTES = 512;
const HANDSHAKE = /^\s*\{\s*"verification_token"\s*:\s*"([\w+/=.~-]+)"\s*\}\s*$/;

/** Null for any other body. Unless the sender `isNotion`, the token must look like one of Notion, or the body could be an event. */
export function verificationTokenIn(body: string | Buffer, isNotion = false): string | null {
  const token = body.length > MAX_BYTES ? undefined : HANDSHAKE.exec(String(body))?.[1];
  return token !== undefined && (isNotion || token.startsWith('secret_')) ? token : null;
}

export const isNotion = (source: Source | undefined): boolean => source?.senderName === 'notion';
