// Finds the source of a request, and decides which clients may use it.
import type { FastifyRequest } from 'fastify';
import { SETUP_SCOPE } from '../../../features/auth/key-file.ts';
import { nameIn } from '../../../model/space.ts';
import type { Source, SourceLookup } from '../../../features/sources/source.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { sourceOf, spaceIn } from './authentication.ts';
import { forbidden } from './setup-access.ts';

type Deps = { readonly sources: SourceLookup };

export const noSource = (): ProblemError => new ProblemError('not-found', 'there is no source with this name');

export const sourceNameIn = ({ params }: FastifyRequest): string => (params as { readonly source: string }).source;

export const findSource = (request: FastifyRequest, { sources }: Deps): Source | undefined =>
  sources.get(sourceNameIn(request));

/** The source of the request. Throws a `not-found` problem if there is none, or if the API key is of another space. */
export function visibleSource(request: FastifyRequest, deps: Deps): Source {
  const source = findSource(request, deps);
  if (source === undefined) throw noSource();
  if ((request.caller !== null || request.chosenSpace !== undefined) && spaceIn(request) !== (source.space ?? ''))
    throw noSource();
  return source;
}

/** Throws a `forbidden` problem if the source names its clients, and not this one. Whoever may change that list may post. */
export function checkClient(request: FastifyRequest, { name, clients }: Source): void {
  const client = nameIn(sourceOf(request));
  if (clients?.includes(client) === false && request.caller?.scopes.has(SETUP_SCOPE) !== true)
    throw forbidden(`the client ${client} is not in "clients" of the source ${name}`);
}
