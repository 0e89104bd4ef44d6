// The limits that hold for every request: those of an instance, and those of nginx in front of it.
import { FAILURES_BURST, FAILURES_PER_SECOND } from '../../../src/http/admission/access/authentication.ts';
import * as limits from '../../../src/http/server/limits.ts';
import { MAX_BODIES_BYTES, MAX_RESPONSES_BYTES } from '../../../src/http/server/memory-share.ts';
import { MAX_KEY_LENGTH } from '../../../src/http/server/request/request-headers.ts';
import { readProjectFile } from '../markdown.ts';
import { bytes, count, type LimitGroup, seconds } from './limit.ts';

export const requests: LimitGroup = {
  title: 'Every request',
  limits: [
    {
      what: 'Size of a body, also after decompression, except a stream',
      value: bytes(limits.MAX_BODY_BYTES),
      beyond: '413',
    },
    { what: 'Size of the URL and all headers together', value: bytes(limits.MAX_HEADER_BYTES), beyond: '431' },
    {
      what: 'Headers, with those that proxies add',
      value: count(limits.MAX_HEADERS),
      beyond: '431, or 400 from nginx',
    },
    { what: 'Characters of an `Idempotency-Key`', value: count(MAX_KEY_LENGTH), beyond: '400' },
    { what: 'Slashes in the path of a page', value: count(limits.MAX_PAGE_SLASHES), beyond: '414' },
    { what: 'Time to send the headers', value: seconds(limits.HEADERS_TIMEOUT_MS), beyond: '408' },
    { what: 'Time to send a body, except a stream', value: seconds(limits.REQUEST_TIMEOUT_MS), beyond: '408' },
    {
      what: 'Time to read a large response, or a large event of the feed',
      value: seconds(limits.RESPONSE_TIMEOUT_MS),
      beyond: 'The connection is closed',
    },
    {
      what: 'Requests and items a second, from one client to one instance',
      value: 'none',
      setBy: 'RATE_LIMIT_PER_SECOND',
      beyond: '429',
    },
    {
      what: 'Open requests of one client at one instance',
      value: 'none',
      setBy: 'MAX_REQUESTS_PER_CLIENT',
      beyond: '429',
    },
    {
      what: 'Wrong API keys, passwords and tokens from one IP address to one instance',
      value: `${FAILURES_BURST} at once, then ${FAILURES_PER_SECOND} a second`,
      beyond: '429 instead of 401',
    },
    {
      what: 'Bodies that an instance is reading or working on',
      value: bytes(MAX_BODIES_BYTES),
      beyond: '503 `overloaded`',
    },
    {
      what: 'Large responses of an instance that clients have not read yet',
      value: bytes(MAX_RESPONSES_BYTES),
      beyond: '503 `overloaded`. A feed ends, and its consumer reconnects',
    },
    { what: 'Connections of an instance', value: count(limits.MAX_CONNECTIONS), beyond: 'A new one is closed' },
  ],
};

const NGINX = readProjectFile('nginx.conf');

/** The number after the first directive that begins like this. */
function inNginx(start: string): number {
  const [, number] = new RegExp(String.raw`^ *${start} (\d+)\w?;`, 'm').exec(NGINX) ?? [];
  if (number === undefined) throw new Error(`nginx.conf has no "${start}"`);
  return Number(number);
}
const open = (zone: string): string => count(inNginx(`limit_conn ${zone}`));

export const nginx: LimitGroup = {
  title: 'Our nginx',
  limits: [
    { what: 'Size of the URL with its query', value: `${inNginx('large_client_header_buffers 4')} KiB`, beyond: '414' },
    { what: 'Size of one header', value: `${inNginx('large_client_header_buffers 4')} KiB`, beyond: '431' },
    {
      what: 'Time to send the headers',
      value: `${inNginx('client_header_timeout')} s`,
      beyond: 'The connection is closed',
    },
    {
      what: 'Pause in a body, except a stream',
      value: `${inNginx('client_body_timeout')} s`,
      beyond: 'The connection is closed',
    },
    { what: 'Pause in reading a response', value: `${inNginx('send_timeout')} s`, beyond: 'The connection is closed' },
    { what: 'Open requests from one IP address', value: open('requests'), beyond: '429' },
    {
      what: 'Open streams, and bodies of 400 KB or more, from one IP address',
      value: open('large_bodies'),
      beyond: '429, or 503 for a webhook',
    },
    { what: 'Open webhooks from one IP address', value: open('webhooks'), beyond: '503' },
    { what: 'Open webhooks from one IP address to one URL', value: open('webhooks_of_url'), beyond: '503' },
    { what: 'The same with 400 KB or more', value: open('large_webhooks_of_url'), beyond: '503' },
    {
      what: 'Further webhooks to one URL while nginx is nearly out of connections',
      value: open('crowding_urls'),
      beyond: '503',
    },
    {
      what: 'Connections, of which a waiting request takes two',
      value: count(inNginx('worker_processes') * inNginx('worker_connections')),
      beyond: 'A connection is closed',
    },
  ],
};
