// One numbered step of a guided page.
import type { ComponentChildren } from 'preact';
import { Icon } from '../ui/icon.tsx';

type Props = {
  readonly number: number;
  readonly title: string;
  readonly isDone?: boolean;
  /** Without them, its turn has not come. */
  readonly children?: ComponentChildren;
};

export const Step = ({ number, title, isDone = false, children }: Props) => (
  <section class={children ? 'card stage' : 'card stage later'} aria-label={title}>
    <span class={`dot ${isDone ? 'good' : children ? 'present' : 'plain'}`}>
      {isDone ? <Icon name="check" /> : number}
      {isDone && <span class="unseen">Done</span>}
    </span>
    <h2>{title}</h2>
    {children && <div class="stack">{children}</div>}
  </section>
);

export const Waiting = ({ children }: { readonly children: ComponentChildren }) => (
  <p class="waiting">
    <i aria-hidden="true" />
    <b>{children}</b>
  </p>
);
