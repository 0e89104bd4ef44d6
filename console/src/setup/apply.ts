// How a form sends a change. Apart from use-change.tsx, so that code without JSX can use it.
import type { SetupCall, SetupResult } from '../../../client/index.ts';

/** With `text`, it is asked even without warnings. */
export type Question = {
  readonly title: string;
  readonly verb: string;
  readonly text?: string;
  /** A URL with a secret, which can be copied only now. */
  readonly url?: string;
  /** A warning that only says what the person means to do. */
  readonly expected?: RegExp;
};
/** Rejects if the change fails or is cancelled. */
export type Apply = (send: (call: SetupCall) => Promise<SetupResult>, question?: Question) => Promise<SetupResult>;
