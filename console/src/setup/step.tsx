// One numbered step of a guided page.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { Icon } from '../ui/icon.tsx';

type Props = {
  readonly number: number;
  readonly title: string;
  readonly isDone?: boolean;
  /** Without them, its turn has not come. */
  readonly children?: ComponentChildren;
};

export const Step = ({ number, title, isDone = false, children }: Props) => (
  <section class={children ? 'card stage' : 'card stage later'} aria-label={title} tabIndex={-1}>
    <span class={`dot ${isDone ? 'good' : children ? 'present' : 'plain'}`}>
      {isDone ? <Icon name="check" /> : number}
      {isDone && <span class="unseen">Done</span>}
    </span>
    <h2>{title}</h2>
    {children && <div class="stack">{children}</div>}
  </section>
);

/** A form that disappears takes the focus with it, so its step gets it, or the next one. Tell the result of a form in use. */
export function useFocusAfterForm(): (form: HTMLFormElement) => void {
  const step = useRef<HTMLElement | null>(null);
  useEffect(() => () => void setTimeout(() => step.current && focusFrom(step.current)), []);
  return (form) => void (step.current = form.closest('.stage'));
}

function focusFrom(step: HTMLElement): void {
  if (document.activeElement !== document.body) return;
  const next = step.querySelector('.dot.good') && step.nextElementSibling;
  (next instanceof HTMLElement && next.matches('.stage:not(.later)') ? next : step).focus({ preventScroll: true });
}

export const Waiting = ({ children }: { readonly children: ComponentChildren }) => (
  <p class="waiting">
    <i aria-hidden="true" />
    <b>{children}</b>
  </p>
);
