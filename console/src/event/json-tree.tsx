// JSON, formatted and foldable. It begins with a limited number of lines, whatever the size.
import { useMemo, useState } from 'preact/hooks';
import { counted, number } from '../format.ts';
import { Icon } from '../ui/icon.tsx';
import { isContainer, type Child, childrenOf, type Span, wholeOf } from './json-text.ts';
import { LongText, Marked } from './marked-text.tsx';

const CHILDREN_AT_ONCE = 100;
const MAX_OPEN_DEPTH = 12;
const STRING_LENGTH = 400;
const NAME_LENGTH = 200;

type Tree = { readonly text: string; readonly pattern: RegExp | null; readonly open: ReadonlySet<number> };

/** The starts of the values that are unfolded at first: those with the searched text, then the upper levels. */
function openAtFirst(text: string, pattern: RegExp | null, maxLines: number): Set<number> {
  const open = new Set<number>();
  let lines = 0;
  function unfold(isWanted: (span: Span) => boolean): void {
    let level: Span[] = [wholeOf(text)];
    for (let depth = 0; depth < MAX_OPEN_DEPTH; depth++) {
      level = level.flatMap((span) => {
        if (!isContainer(text, span) || (depth > 0 && (lines >= maxLines || !isWanted(span)))) return [];
        const children = childrenOf(text, span).slice(0, CHILDREN_AT_ONCE);
        if (!open.has(span.start)) lines += children.length;
        open.add(span.start);
        return children;
      });
    }
  }
  if (pattern !== null) unfold(({ start, end }) => pattern.test(text.slice(start, end)));
  unfold(() => true);
  return open;
}

type Props = { readonly text: string; readonly pattern: RegExp | null; readonly maxLines: number };

export function JsonTree({ text, pattern, maxLines }: Props) {
  const tree = useMemo(
    () => ({ text, pattern, open: openAtFirst(text, pattern, maxLines) }),
    [text, pattern, maxLines],
  );
  return (
    <div class="json">
      <Value key={maxLines} tree={tree} child={{ ...wholeOf(text), name: null }} />
    </div>
  );
}

type ValueProps = { readonly tree: Tree; readonly child: Child };

function Value({ tree, child }: ValueProps) {
  const { text, pattern } = tree;
  if (isContainer(text, child)) return <Container tree={tree} child={child} />;
  const source = text.slice(child.start, child.end);
  const isString = source.startsWith('"');
  const kind = isString ? 'string' : source === 'null' ? 'null' : 'literal';
  // Senders escape letters such as ü, which people could not read.
  const shown = isString ? JSON.stringify(JSON.parse(source)) : source;
  return (
    <div>
      <Name tree={tree} child={child} />
      <span class={kind}>
        <LongText text={shown} pattern={pattern} firstLength={STRING_LENGTH} />
      </span>
    </div>
  );
}

function Name({ tree, child: { name } }: ValueProps) {
  if (name === null) return null;
  const shown = name.length > NAME_LENGTH ? `${name.slice(0, NAME_LENGTH)}…` : name;
  return (
    <span class="name">
      <Marked text={shown || '""'} pattern={tree.pattern} />:{' '}
    </span>
  );
}

function Container({ tree, child }: ValueProps) {
  const { text } = tree;
  const [isOpen, setOpen] = useState(tree.open.has(child.start));
  const [limit, setLimit] = useState(CHILDREN_AT_ONCE);
  const children = useMemo(() => childrenOf(text, child), [text, child.start]);
  const [opening, closing, noun] = text[child.start] === '{' ? ['{', '}', 'field'] : ['[', ']', 'item'];
  const name = <Name tree={tree} child={child} />;
  if (children.length === 0) return <div>{[name, opening, closing]}</div>;
  return (
    <div>
      <button
        class="fold"
        aria-expanded={isOpen}
        aria-label={child.name === null ? counted(children.length, noun) : undefined}
        onClick={() => setOpen(!isOpen)}
      >
        <Icon name="next" />
        {name}
        {opening}
        {!isOpen && [
          <span key="count" class="muted">
            {' '}
            {counted(children.length, noun)}{' '}
          </span>,
          closing,
        ]}
      </button>
      {isOpen && (
        <>
          <div class="members">
            {children.slice(0, limit).map((one) => (
              <Value key={one.start} tree={tree} child={one} />
            ))}
            {children.length > limit && (
              <button class="more" onClick={() => setLimit(limit + 5 * CHILDREN_AT_ONCE)}>
                Show more ({number(children.length - limit)} left)
              </button>
            )}
          </div>
          {closing}
        </>
      )}
    </div>
  );
}
