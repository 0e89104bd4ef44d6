// A link to a section of the manual.
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { manualPath } from '../../../src/features/status/manual-links.ts';
import { rooted } from '../root.ts';
import { Icon } from './icon.tsx';

/** False on the port of operators, where there is nothing to link to. */
export const HasLinks = createContext(true);

type Props = {
  /** Such as `docs/subscriptions.md#conditions`. A test follows each one in this form. */
  readonly section: string | null | undefined;
  readonly children?: string;
};

/** It opens another tab, so that a form keeps what was entered. */
export function Help({ section, children = 'Help' }: Props) {
  if (!useContext(HasLinks) || !section) return null;
  return (
    <a class="help" href={rooted(manualPath(section))} target="_blank" title="Opens the manual in a new tab">
      <Icon name="help" />
      {children}
    </a>
  );
}
