// Shows data once it is there, and says so if it cannot be loaded or is no longer fresh.
import { type ComponentChildren, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { isRedisDown, RedisDown } from '../overview/holding.tsx';
import { messageOf, SessionContext } from '../session.ts';
import type { Data } from '../use-data.ts';
import { Loading, Notice } from './parts.tsx';

/** The page has a banner already. Its parts fail for the same cause, and add none. */
const HasFailed = createContext(false);

type Props<T> = {
  readonly data: Data<T>;
  /** The page shows the error itself. */
  readonly isExplained?: boolean;
  readonly children: (value: T) => ComponentChildren;
};

export function Loaded<T>({ data: { value, error }, isExplained = false, children }: Props<T>) {
  const hasBanner = useContext(HasFailed) || isExplained;
  const hasSession = useContext(SessionContext) !== null;
  const banner = () =>
    isRedisDown(error) && hasSession ? (
      <RedisDown />
    ) : (
      <Notice tone="bad">
        {messageOf(error)} {value !== undefined && 'What you see may be out of date.'}
      </Notice>
    );
  return (
    <HasFailed.Provider value={hasBanner || error !== null}>
      {error !== null && !hasBanner && banner()}
      {value === undefined ? error === null && <Loading /> : children(value)}
    </HasFailed.Provider>
  );
}
