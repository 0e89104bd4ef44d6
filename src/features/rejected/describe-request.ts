// What is kept of a rejected request. It has no secrets.
import type { IncomingHttpHeaders } from 'node:http';
import { cut } from '../history/store.ts';
import type { Source } from '../sources/source.ts';

const MAX_HEADER_NAMES = 30;

const MAX_NAME_LENGTH = 40;

export const MAX_VALUE_LENGTH = 120;

export const MAX_DETAIL_LENGTH = 400;

export type Described = {
  readonly id: string;
  readonly method: string;
  readonly ip: string;
  readonly headers: IncomingHttpHeaders;
};

export const withoutSecrets = (text: string, length: number, { signer }: Source): string =>
  signer?.secrets.some((secret) => text.toLowerCase().includes(secret.toLowerCase())) === true
    ? '(withheld)'
    : cut(text, length);

/** Without the body, the query and credentials. */
export const describeRequest = (request: Described, source: Source) =>
  describeWith(request, (text, length) => withoutSecrets(text, length, source), source.secretFields);

/** `shown` shortens a text, or withholds it. */
export function describeWith(request: Described, shown: typeof cut, secretFields?: Source['secretFields']) {
  const { headers } = request;
  const valueOf = (name: string): string | null => {
    const value = secretFields?.has(`header:${name}`) === true ? undefined : headers[name];
    return value === undefined ? null : shown(String(value), MAX_VALUE_LENGTH);
  };
  return {
    requestId: shown(request.id, MAX_VALUE_LENGTH),
    method: request.method,
    address: shown(request.ip ?? '', MAX_VALUE_LENGTH),
    userAgent: valueOf('user-agent'),
    contentType: valueOf('content-type'),
    bodyBytes: /^\d{1,15}$/.test(headers['content-length'] ?? '') ? Number(headers['content-length']) : null,
    headerNames: Object.keys(headers)
      .slice(0, MAX_HEADER_NAMES)
      .map((name) => shown(name, MAX_NAME_LENGTH)),
  };
}
