// Listens to an event of the window.
import { useLayoutEffect } from 'preact/hooks';

/** Listens while the component is shown, with the listener of its first render. That one names the type of its event. */
export function useWindowEvent(
  name: string,
  listener: (event: never) => void,
  options: EventListenerOptions = {},
): void {
  // `useEffect` runs after the page is painted, and would miss a key or click until then.
  useLayoutEffect(() => {
    addEventListener(name, listener as EventListener, options);
    return () => removeEventListener(name, listener as EventListener, options);
  }, [name]);
}
