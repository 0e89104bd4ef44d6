// What holds for a client, whichever of its API keys it uses.
import type { Content } from '../../model/content.ts';

/** `path` leads from the content to the value. `detail` has nothing of the content. */
export type Violation = { readonly path: readonly string[]; readonly detail: string };

export type ClientRules = {
  readonly schema: {
    readonly mode: 'reject' | 'report';
    /** Empty if the content matches. */
    readonly check: (content: Content) => readonly Violation[];
  } | null;
  readonly rateLimit: { readonly perSecond: number; readonly burst: number } | null;
};

/** By the name of a client, with its space. */
export type RulesOfClient = (client: string) => ClientRules | undefined;
