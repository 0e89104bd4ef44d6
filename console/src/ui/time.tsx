// Times as people read them. The exact one is in the tooltip.
import { useEffect, useState } from 'preact/hooks';
import { clock, dateAndTime, relative } from '../format.ts';

export function useNow(): number {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), 1_000);
    return () => clearInterval(timer);
  }, []);
  return Date.now();
}

type Props = { readonly at: string | number };

function Exact({ at, children }: Props & { readonly children: string }) {
  const date = new Date(at);
  return (
    <time dateTime={date.toISOString()} title={`${dateAndTime(date.getTime())} your time\n${date.toISOString()}`}>
      {children}
    </time>
  );
}

/** `4 min ago`, `in 2 h`. */
export const Ago = ({ at }: Props) => <Exact at={at}>{relative(new Date(at).getTime(), useNow())}</Exact>;

/** `14:02:11`, `3 Feb, 14:02:11`. */
export const Clock = ({ at }: Props) => <Exact at={at}>{clock(new Date(at).getTime(), Date.now())}</Exact>;
