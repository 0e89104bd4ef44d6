// Buttons that do something, and the message that says what came of it.
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { pause } from '../../../client/retry.ts';
import { failureOf } from '../session.ts';
import { refreshAll } from '../use-data.ts';
import { useWindowEvent } from '../use-window-event.ts';
import { Help } from './help.tsx';
import { Icon, type IconName } from './icon.tsx';
import { useOnce } from './once.ts';

export type Message = { readonly text: string; readonly isGood: boolean };
const MESSAGE = 'outcome';
const SHOWN_MS = 6_000;
/** A button rests at least this long, because a key that is pressed twice does not count as a double click. */
const REST_MS = 500;

export const good = (text: string): Message => ({ text, isGood: true });
export const bad = (text: string): Message => ({ text, isGood: false });

export const announce = (detail: Message): void => void dispatchEvent(new CustomEvent(MESSAGE, { detail }));

/** Use it once. A failure stays until it is closed. */
export function Messages() {
  const [message, setMessage] = useState<Message | null>(null);
  useWindowEvent(MESSAGE, ({ detail }: CustomEvent<Message>) => setMessage(detail));
  useEffect(() => {
    if (message?.isGood !== true) return;
    const timer = setTimeout(() => setMessage(null), SHOWN_MS);
    return () => clearTimeout(timer);
  }, [message]);
  return (
    <div class="messages" role="status">
      {message && (
        <div class={`card message ${message.isGood ? 'good' : 'bad'}`}>
          <Icon name={message.isGood ? 'check' : 'alert'} />
          <span>{message.text}</span>
          <button class="quiet" aria-label="Close" onClick={() => setMessage(null)}>
            <Icon name="cross" />
          </button>
        </div>
      )}
    </div>
  );
}

type ActionProps = {
  readonly run: () => Promise<Message>;
  readonly icon?: IconName;
  readonly kind?: 'primary' | 'danger' | 'plain';
  readonly isDisabled?: boolean;
  /** For buttons that have only an icon. */
  readonly label?: string;
  readonly children?: ComponentChildren;
};

export function Action({ run, icon, kind = 'plain', isDisabled = false, label, children }: ActionProps) {
  const [isBusy, once] = useOnce();
  async function act(): Promise<void> {
    const rested = pause(REST_MS, undefined);
    announce(await run().catch((error: unknown) => bad(failureOf(error))));
    refreshAll();
    await rested;
  }
  // Not `disabled`, which would take the focus away from somebody who uses the keyboard.
  return (
    <button
      type="button"
      class={label === undefined ? `button ${kind}` : 'quiet'}
      aria-label={label}
      title={label}
      aria-disabled={isBusy || isDisabled}
      onClick={() => isDisabled || once(act)}
    >
      {icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

/** `navigator.clipboard` exists only with HTTPS and on localhost. */
export async function copy(text: string, what: string): Promise<Message> {
  if (isSecureContext) await navigator.clipboard.writeText(text);
  else {
    const fill = (event: ClipboardEvent): void => {
      event.clipboardData?.setData('text/plain', text);
      event.preventDefault();
    };
    document.addEventListener('copy', fill);
    const isCopied = document.execCommand('copy');
    document.removeEventListener('copy', fill);
    if (!isCopied) return bad('The browser does not allow copying.');
  }
  return good(`Copied ${what}.`);
}

export const Copyable = ({ text, what }: { readonly text: string; readonly what: string }) => (
  <span class="copyable">
    <code>{text}</code>
    <Action icon="copy" label={`Copy ${what}`} run={() => copy(text, what)} />
  </span>
);

type DialogProps = {
  readonly title: string;
  readonly help?: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
};

/** Open for as long as it is rendered. */
export function Dialog({ title, help, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    dialog.current?.showModal();
    return () => void setTimeout(() => opener?.focus());
  }, []);
  return (
    <dialog ref={dialog} class="card" aria-labelledby={id} onClose={onClose}>
      <div class="padded">
        <h2 id={id}>{title}</h2>
        {children}
        {/* Last, or it would get the focus. */}
        <Help section={help} />
      </div>
    </dialog>
  );
}

type ChoiceProps<T> = {
  readonly label: string;
  readonly options: readonly (readonly [value: T, text: string])[];
  readonly value: T;
  readonly onChange: (value: T) => void;
};

/** A row of buttons, of which one is chosen. */
export function Choice<T extends string>({ label, options, value, onChange }: ChoiceProps<T>) {
  return (
    <div class="choice" role="group" aria-label={label}>
      {options.map(([option, text]) => (
        <button key={option} type="button" aria-pressed={option === value} onClick={() => onChange(option)}>
          {text}
        </button>
      ))}
    </div>
  );
}
