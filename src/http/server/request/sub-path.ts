// Some senders add a path to their address, as in /v1/sources/NAME/orders/paid.
import type { IncomingMessage } from 'node:http';
import { unescape } from 'node:querystring';
import type { FastifyRequest } from 'fastify';
import { originForm } from './request-headers.ts';
import { ProblemError } from '../response/problems.ts';

export const SOURCE_ROUTE = '/v1/sources/:source';
const BELOW_SOURCE = /^(\/+v1\/+sources\/+[^/?#]+)\/+([^/?][^?]*)(\?.*)?$/s;
/** The routes below a source. A new one would take its path away from senders. */
const REJECTED_ROUTES = /^kept(?:\/+accept)?\/*$/;
const READING_ROUTES = /^(?:rejections|checks|traffic)\/*$/;
export const SENDING = ['POST', 'PUT', 'PATCH'];
export const MAX_LENGTH = 1_000;

/**
 * The address that decides the route. Webhooks with any sub-path share the route and the metrics of their source, and the
 * router does not reject an escape that it cannot decode.
 */
export function routedUrl(request: Pick<IncomingMessage, 'url' | 'headers' | 'method'>): string {
  const url = originForm(request);
  const [, ofSource, below = '', query = ''] = BELOW_SOURCE.exec(url) ?? [];
  if (ofSource === undefined || REJECTED_ROUTES.test(below)) return url;
  return READING_ROUTES.test(below) && !SENDING.includes(request.method ?? '') ? url : ofSource + query;
}

/** The path and query as the sender wrote them. */
export const sentUrlOf = ({ originalUrl: url, headers }: FastifyRequest): string => originForm({ url, headers });

/** As it was written, with one slash in front. Empty if there is none. */
export function subPathOf(request: FastifyRequest): string {
  const below = request.originalUrl === request.url ? undefined : BELOW_SOURCE.exec(sentUrlOf(request))?.[2];
  return below === undefined ? '' : `/${below}`;
}

/** Throws a `bad-request` problem for a path that is too long, or that would lead a push out of its endpoint's address. */
export function checkedSubPath(request: FastifyRequest): string {
  const path = subPathOf(request);
  const fault = path === '' ? null : faultOfSubPath(path);
  if (fault !== null) throw new ProblemError('bad-request', fault);
  return path;
}

/** Why no webhook can have this path, or null. */
export function faultOfSubPath(path: string): string | null {
  if (path.length > MAX_LENGTH)
    return `the path after the name of the source must have at most ${MAX_LENGTH} characters`;
  // Some servers decode twice, take a backslash for a slash, or cut a segment at a semicolon.
  const leadsUp = /[/\\]\.\.?\s*(?:[/\\;]|$)/.test(unescape(unescape(path)));
  return leadsUp ? 'the path must have no segment "." or ".."' : null;
}

export const queryOf = ({ url }: Pick<FastifyRequest, 'url'>): string =>
  url.includes('?') ? url.slice(url.indexOf('?') + 1) : '';
