// Queries and their results without pauses.
import { type Match, Query } from '../../src/features/search/query.ts';
import { atOnce } from '../../src/features/search/work.ts';

export const queryOf = (typed: string, match: Match): Query => atOnce(Query.of(typed, match));
