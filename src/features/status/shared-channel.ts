// Lets the process registry and the viewers of the status listen on one connection.
import type { StatusChannel } from './report.ts';

export function sharedChannel(channel: StatusChannel): StatusChannel {
  const listeners = new Set<(text: string) => void>();
  let stop: (() => void) | undefined;
  return {
    publish: (text) => channel.publish(text),
    listen(onText) {
      if (listeners.size === 0) stop = channel.listen((text) => listeners.forEach((listener) => listener(text)));
      listeners.add(onText);
      return () => {
        if (listeners.delete(onText) && listeners.size === 0) stop?.();
      };
    },
  };
}
