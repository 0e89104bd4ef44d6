// Shows data once it is there, and says so if it cannot be loaded or is no longer fresh.
import type { ComponentChildren } from 'preact';
import { messageOf } from '../session.ts';
import type { Data } from '../use-data.ts';
import { Loading, Notice } from './parts.tsx';

type Props<T> = { readonly data: Data<T>; readonly children: (value: T) => ComponentChildren };

export function Loaded<T>({ data: { value, error }, children }: Props<T>) {
  return (
    <>
      {error !== null && (
        <Notice tone="bad">
          {messageOf(error)} {value !== undefined && 'What you see may be out of date.'}
        </Notice>
      )}
      {value === undefined ? error === null && <Loading /> : children(value)}
    </>
  );
}
