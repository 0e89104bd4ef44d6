// One gesture does one thing: a double click or a held key must not do it twice, undo it, or confirm it.
import { useRef, useState } from 'preact/hooks';
import { useWindowEvent } from '../use-window-event.ts';

/** `once` ignores a task while an earlier one runs. */
export function useOnce(): readonly [isBusy: boolean, once: (task: () => Promise<void>) => void] {
  const [isBusy, setBusy] = useState(false);
  // The state changes only with the next render.
  const isRunning = useRef(false);
  function once(task: () => Promise<void>): void {
    if (isRunning.current) return;
    isRunning.current = true;
    setBusy(true);
    void task().finally(() => {
      isRunning.current = false;
      setBusy(false);
    });
  }
  return [isBusy, once];
}

/** Use it once, at the top. By the second click, the button can mean the opposite, or a dialog or another page can be there. */
export function useSingleClicks(): void {
  const beganOnButton = useRef(false);
  function onClick(event: MouseEvent): void {
    const isOnButton = (event.target as Element).closest('button') !== null;
    if (event.detail <= 1) beganOnButton.current = isOnButton;
    else if (beganOnButton.current || isOnButton) ignore(event);
  }
  useWindowEvent('click', onClick, { capture: true });
  useWindowEvent('keydown', ignoreHeldEnter, { capture: true });
}

function ignoreHeldEnter(event: KeyboardEvent): void {
  if (event.repeat && event.key === 'Enter' && !(event.target instanceof HTMLTextAreaElement)) ignore(event);
}

function ignore(event: Event): void {
  event.preventDefault();
  event.stopPropagation();
}
