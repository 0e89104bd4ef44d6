// Makes changes of the set-up. Each is tried first, and one that could lose or double events needs a confirmation.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ProblemError } from '../../../client/index.ts';
import { sentence } from '../format.ts';
import { isOutcomeUnknown, messageOf } from '../session.ts';
import { Copyable, Dialog } from '../ui/actions.tsx';
import { useOnce } from '../ui/once.ts';
import { Notice } from '../ui/parts.tsx';
import { refreshAll } from '../use-data.ts';
import type { Apply, Question } from './apply.ts';
import { inWordsOfForm } from './conditions.ts';
import { useFocusAfterForm } from './step.tsx';

/** The forms say beside a URL what its change does. */
const USUAL: Question = { title: 'Before you save', verb: 'Save anyway', expected: /^Events that wait go to the new / };
/** For a secret that replaces one that has never verified a webhook. */
export const CORRECTION: Question = { ...USUAL, expected: /^A present secret is removed/ };
const CANCELLED = new Error('cancelled');

export const isConflict = (error: unknown): boolean =>
  error instanceof ProblemError && error.code === 'precondition-failed';

export type Change = {
  readonly isBusy: boolean;
  readonly error: unknown;
  /** Render it outside of forms. */
  readonly dialog: ComponentChildren;
  run(task: (apply: Apply) => Promise<unknown>): void;
  forgetError(): void;
};

export function useChange(): Change {
  const [isBusy, once] = useOnce();
  const [error, setError] = useState<unknown>(null);
  const [dialog, setDialog] = useState<ComponentChildren>(null);
  async function ask(render: (answer: (isYes: boolean) => void) => ComponentChildren): Promise<boolean> {
    const isYes = await new Promise<boolean>((resolve) => setDialog(render(resolve)));
    setDialog(null);
    return isYes;
  }
  const apply: Apply = async (send, question = USUAL) => {
    const warnings = (await send({ dryRun: true })).warnings.filter((one) => question.expected?.test(one) !== true);
    const needsAnswer = warnings.length > 0 || question.text !== undefined;
    if (needsAnswer && !(await ask((answer) => <Confirmation {...question} warnings={warnings} onAnswer={answer} />)))
      throw CANCELLED;
    const result = await send({});
    const { generatedSecret: secret } = result;
    if (secret !== null) await ask((answer) => <SecretOnce secret={secret} onClose={() => answer(true)} />);
    return result;
  };
  const run: Change['run'] = (task) =>
    once(async () => {
      setError(null);
      await task(apply).catch((failure: unknown) => failure === CANCELLED || setError(failure));
      refreshAll();
    });
  return { isBusy, error, dialog, run, forgetError: () => setError(null) };
}

type ConfirmationProps = Question & {
  readonly warnings: readonly string[];
  readonly onAnswer: (isYes: boolean) => void;
};

const Confirmation = ({ title, verb, text, warnings, onAnswer }: ConfirmationProps) => (
  <Dialog title={title} onClose={() => onAnswer(false)}>
    {text && <p>{text}</p>}
    {warnings.map((warning) => (
      <Notice key={warning} tone="warn">
        {sentence(inWordsOfForm(warning))}
      </Notice>
    ))}
    <div class="row end">
      <button type="button" class="button" onClick={() => onAnswer(false)}>
        Cancel
      </button>
      <button type="button" class="button danger" onClick={() => onAnswer(true)}>
        {verb}
      </button>
    </div>
  </Dialog>
);

const SecretOnce = ({ secret, onClose }: { readonly secret: string; readonly onClose: () => void }) => (
  <Dialog title="Give your handler this secret" onClose={onClose}>
    <p>
      It checks our signature with it, using a library for Standard Webhooks. <b>It is shown only now.</b> If you lose
      it, make a new one on the page of the subscription.
    </p>
    <p class="command">
      <Copyable text={secret} what="the secret" />
    </p>
    <div class="row end">
      <button type="button" class="button primary" onClick={onClose}>
        I have copied it
      </button>
    </div>
  </Dialog>
);

export function Failure({ error }: { readonly error: unknown }) {
  if (error === null) return null;
  if (isOutcomeUnknown(error))
    return <Notice tone="bad">{messageOf(error)} The change may or may not be saved. Try it again.</Notice>;
  if (!(error instanceof ProblemError) || error.errors.length === 0)
    return <Notice tone="bad">{messageOf(error)}</Notice>;
  return (
    <Notice tone="bad">
      <strong>This was not saved.</strong>
      {error.errors.map(({ pointer, detail }) => (
        <p key={`${pointer} ${detail}`}>{errorText(pointer ?? '', detail)}</p>
      ))}
    </Notice>
  );
}

/** What a form has one field for needs no path. */
const SUBJECTS = [
  [/^\/secrets(?:\/\d+)?$/, 'The secret'],
  [/^(?:\/push)?\/url$/, 'The URL'],
  [/^\/authorization$/, 'The header'],
] as const;

function errorText(pointer: string, detail: string): ComponentChildren {
  const [, subject] = SUBJECTS.find(([pattern]) => pattern.test(pointer)) ?? [];
  if (pointer !== '' && subject === undefined) return [<code key="field">{memberAt(pointer)} </code>, detail];
  return sentence(subject && /^(?:is|must|can|needs) /.test(detail) ? `${subject} ${detail}` : detail);
}

const memberAt = (pointer: string): string =>
  pointer.slice(1).replaceAll('/', '.').replaceAll('~1', '/').replaceAll('~0', '~');

type FormProps = {
  readonly change: Change;
  readonly task: (apply: Apply) => Promise<unknown>;
  readonly verb: string;
  /** Further buttons. */
  readonly others?: ComponentChildren;
  /** Replaces the usual message. */
  readonly failure?: ComponentChildren;
  readonly children: ComponentChildren;
};

/** Its fields, what went wrong, and its button. */
export function ChangeForm({ change, task, verb, others, failure, children }: FormProps) {
  const buttons = useRef<HTMLDivElement>(null);
  const onUse = useFocusAfterForm();
  // Enter can send the form from a field far above the message.
  useEffect(() => {
    if (change.error !== null) buttons.current?.scrollIntoView({ block: 'nearest' });
  }, [change.error]);
  return (
    <>
      <form
        class="stack"
        onFocusIn={({ currentTarget }) => onUse(currentTarget)}
        onSubmit={(event) => {
          event.preventDefault();
          change.run(task);
        }}
      >
        {children}
        {failure || <Failure error={change.error} />}
        <div ref={buttons} class="row">
          <button class="button primary" aria-disabled={change.isBusy}>
            {verb}
          </button>
          {others}
        </div>
      </form>
      {change.dialog}
    </>
  );
}
