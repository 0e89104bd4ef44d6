// Makes changes of the configuration. Each is tried first, and one that could lose or double events needs a confirmation.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ProblemError, type SetupResult } from '../../../client/index.ts';
import { randomKey } from '../../../client/send.ts';
import { sentence } from '../format.ts';
import { failureOf, isOutcomeUnknown, messageOf } from '../session.ts';
import { Copyable, Dialog } from '../ui/actions.tsx';
import { useOnce } from '../ui/once.ts';
import { Notice } from '../ui/parts.tsx';
import { refreshAll } from '../use-data.ts';
import type { Apply, Question } from './apply.ts';
import { errorsOf, inWordsOfForm } from './labels.ts';
import { useFocusAfterForm } from './step.tsx';

/** The forms say beside a URL what its change does. */
export const USUAL: Question = {
  title: 'Before you save',
  verb: 'Save anyway',
  expected: /^Events that wait go to the new /,
};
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
  /** With the same key, the service makes the change once, and repeats its result, also a secret that it has made. */
  async function sendUntilKnown(send: Parameters<Apply>[0]): Promise<SetupResult> {
    const idempotencyKey = randomKey();
    for (;;) {
      try {
        return await send({ idempotencyKey });
      } catch (failure) {
        if (!isOutcomeUnknown(failure) || !(await ask((answer) => <Unknown error={failure} onAnswer={answer} />)))
          throw failure;
      }
    }
  }
  const apply: Apply = async (send, question = USUAL) => {
    const tried = await send({ dryRun: true }).catch((failure: unknown) => {
      throw isOutcomeUnknown(failure) ? new Error(`${messageOf(failure)} This was not saved. Try it again.`) : failure;
    });
    const warnings = tried.warnings.filter((one) => question.expected?.test(one) !== true);
    const needsAnswer = warnings.length > 0 || question.text !== undefined;
    if (needsAnswer && !(await ask((answer) => <Confirmation {...question} warnings={warnings} onAnswer={answer} />)))
      throw CANCELLED;
    const result = await sendUntilKnown(send);
    const { generatedSecret: secret } = result;
    if (secret !== null) await ask((answer) => <SecretOnce secret={secret} onClose={() => answer(true)} />);
    return result;
  };
  const run = (task: (apply: Apply) => Promise<unknown>): void =>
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

const Confirmation = ({ title, verb, text, url, warnings, onAnswer }: ConfirmationProps) => (
  <Dialog title={title} onClose={() => onAnswer(false)}>
    {text && <p>{text}</p>}
    {url && (
      <p class="command">
        <Copyable text={url} what="the URL with its token" />
      </p>
    )}
    {warnings.map((warning) => (
      <Notice key={warning} tone="warn">
        {sentence(inWordsOfForm(warning))}
      </Notice>
    ))}
    <div class="row end">
      <button type="button" class="button" onClick={() => onAnswer(false)}>
        Cancel
      </button>
      <button
        type="button"
        class={url && warnings.length === 0 ? 'button primary' : 'button danger'}
        onClick={() => onAnswer(true)}
      >
        {verb}
      </button>
    </div>
  </Dialog>
);

const Unknown = ({ error, onAnswer }: Pick<ConfirmationProps, 'onAnswer'> & { readonly error: unknown }) => (
  <Dialog title="It is not known whether this was saved" onClose={() => onAnswer(false)}>
    <p>{messageOf(error)} Trying again is safe: the change is made only once, and you see its result.</p>
    <div class="row end">
      <button type="button" class="button primary" onClick={() => onAnswer(true)}>
        Try again
      </button>
      <button type="button" class="button" onClick={() => onAnswer(false)}>
        Close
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

/** With `isJson`, fields have their names in the JSON. */
export function Failure({ error, isJson = false }: { readonly error: unknown; readonly isJson?: boolean }) {
  if (error === null) return null;
  if (isConflict(error))
    return (
      <Notice tone="bad">
        Somebody has changed it meanwhile, so this was not saved. Check the page, and try it again.
      </Notice>
    );
  const errors = errorsOf(error, isJson);
  if (errors.length === 0) return <Notice tone="bad">{inWordsOfForm(failureOf(error))}</Notice>;
  return (
    <Notice tone="bad">
      <strong>This was not saved.</strong>
      {errors.map((text) => (
        <p key={text}>{text}</p>
      ))}
    </Notice>
  );
}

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
