// Small parts that all views use.
import type { ComponentChildren } from 'preact';
import { useContext, useEffect } from 'preact/hooks';
import { visible } from '../visible-text.ts';
import { HasLinks, Help } from './help.tsx';
import { Icon, type IconName } from './icon.tsx';

export type Tone = 'good' | 'warn' | 'bad' | 'info' | 'plain';
type Children = { readonly children?: ComponentChildren };

export function Badge({ tone, icon, children }: Children & { readonly tone: Tone; readonly icon?: IconName }) {
  return (
    <span class={`badge ${tone}`}>
      {icon && <Icon name={icon} />}
      {children}
    </span>
  );
}

type HeadingProps = Children & {
  readonly title: string;
  readonly badge?: ComponentChildren;
  readonly about?: ComponentChildren;
  readonly parent?: readonly [title: string, path: string];
  /** Its section of the manual. */
  readonly help?: string;
};

/** The title of a view and of the browser's tab. Children are its buttons. */
export function Heading({ title, badge, about, parent, help, children }: HeadingProps) {
  useEffect(() => {
    document.title = `${visible(title)} · Item integration`;
  }, [title]);
  return (
    <div class="heading">
      <div>
        {parent && (
          <a class="parent" href={parent[1]}>
            <Icon name="back" />
            {parent[0]}
          </a>
        )}
        <div class="row">
          <h1>{title}</h1>
          {badge}
          <Help section={help} />
        </div>
        {about && <p class="muted">{about}</p>}
      </div>
      {children && <div class="row">{children}</div>}
    </div>
  );
}

type CardProps = Children & {
  readonly title: string;
  readonly note?: ComponentChildren;
  readonly actions?: ComponentChildren;
};

export function Card({ title, note, actions, children }: CardProps) {
  return (
    <section class="card" aria-label={title}>
      <div class="card-head">
        <h2>{title}</h2>
        <span class="muted note">{note}</span>
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </section>
  );
}

/** Says why there is nothing, and what to do. */
export function Empty({
  icon = 'inbox',
  title,
  children,
}: Children & { readonly icon?: IconName; readonly title: string }) {
  return (
    <div class="empty">
      <Icon name={icon} />
      <strong>{title}</strong>
      {children}
    </div>
  );
}

export function Notice({ tone, children }: Children & { readonly tone: Tone }) {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
      <Icon name={tone === 'good' ? 'check' : 'alert'} />
      <div>{children}</div>
    </div>
  );
}

export const Loading = () => (
  <div class="loading" role="status" aria-label="Loading">
    <i />
    <i />
    <i />
  </div>
);

type FigureProps = {
  readonly label: string;
  readonly value: ComponentChildren;
  readonly note?: ComponentChildren;
  readonly tone?: Tone | undefined;
  readonly href?: string | undefined;
  /** If the API has another word than the label. */
  readonly apiName?: string;
};

/** A large number, as a link to what it counts. */
export function Figure({ label, value, note, tone = 'plain', href, apiName }: FigureProps) {
  const content = (
    <>
      <span class="muted" title={apiName && `In the API: ${apiName}`}>
        {label}
      </span>
      <b class={tone}>{value}</b>
      <small class="muted">{note}</small>
    </>
  );
  return !useContext(HasLinks) || href === undefined ? (
    <div class="card figure">{content}</div>
  ) : (
    <a class="card figure" href={href}>
      {content}
    </a>
  );
}

/** Names and their values. Those without a value are left out. */
export function Facts({ facts }: { readonly facts: readonly (readonly [string, ComponentChildren])[] }) {
  const known = facts.filter(([, value]) => value !== null && value !== undefined && value !== false);
  return (
    <dl class="facts">
      {known.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

type TableProps = {
  /** `#` begins the title of a column with numbers. */
  readonly titles: readonly string[];
  /** The first element of a row identifies it. The others are its cells. */
  readonly rows: readonly (readonly [key: string, ...cells: ComponentChildren[]])[];
  /** For long titles or badges: a phone shows fewer cells side by side. */
  readonly isRoomy?: boolean;
};

/** On a phone, each row becomes a block with the titles beside its values. */
export function Table({ titles, rows, isRoomy = false }: TableProps) {
  const columns = titles.map((title) => ({
    title: title.replace('#', ''),
    kind: title.startsWith('#') ? 'number' : '',
  }));
  return (
    <table class={isRoomy ? 'stacks roomy' : 'stacks'}>
      <thead>
        <tr>
          {columns.map(({ title, kind }) => (
            <th key={title} class={kind}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(([key, ...cells]) => (
          <tr key={key}>
            {columns.map(({ title, kind }, column) => (
              <td key={title} class={kind} data-title={title}>
                {cells[column]}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

type LinkProps = Children & { readonly href: string | undefined; readonly class?: string };

export function Link({ href, class: kind, children }: LinkProps) {
  if (!useContext(HasLinks) || href === undefined) return <span class={kind}>{children}</span>;
  return (
    <a class={kind} href={href}>
      {children}
    </a>
  );
}
