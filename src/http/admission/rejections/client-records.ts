// What the routes report about the posts of clients. `ClientWatch` implements it.
import type { FastifyRequest } from 'fastify';
import type { NewItem } from '../../../model/content.ts';
import type { StoredOutcome } from '../../../model/save.ts';
import type { ProblemCode, ProblemDetail } from '../../server/response/problems.ts';
import type { KnownClients } from '../../../features/sender-health/known-clients.ts';

/** A request, also before Fastify has seen it. */
export type Post = Pick<FastifyRequest, 'id' | 'method' | 'ip' | 'headers' | 'caller'>;

export type PostResult = {
  readonly status: number;
  readonly replayed?: true;
  readonly contentDiffers?: boolean | undefined;
  readonly outdated?: true;
  readonly code?: ProblemCode;
  readonly detail?: string;
  readonly errors?: readonly ProblemDetail[];
  readonly warnings?: readonly ProblemDetail[] | undefined;
};

export interface ClientRecords {
  readonly known: KnownClients;
  /** A replay counts as a duplicate, because it saves nothing. `differing` of the duplicates had another content. */
  accepted(request: FastifyRequest, saved: number, duplicates: number, differing?: number): void;
  /** Counts an item that looks like a placeholder for the client's data. Call it for each item that is saved or found. */
  examine(request: FastifyRequest, sent: NewItem, outcome: StoredOutcome): void;
  /** For a new item that violates a schema which only reports. */
  warned(request: FastifyRequest, warnings: readonly ProblemDetail[]): void;
  /** For some items of a batch or stream. */
  answered(request: FastifyRequest, results: readonly PostResult[]): void;
  /** For a whole request, which counts as one item. */
  rejected(request: Post, error: Error): void;
}
