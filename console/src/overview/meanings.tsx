// What the figures of the service mean. No list of events is behind them, so they link to these explanations.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { rooted } from '../root.ts';
import { eventsPath, pathTo } from '../router.ts';
import { Card } from '../ui/parts.tsx';

type Meaning = readonly [title: string, text: ComponentChildren];

const MEANINGS = {
  instances: {
    state: [
      'State',
      'Only a ready instance takes traffic, but each can hold webhooks. A silent one has stopped reporting: it has ended, or cannot reach Redis. Its figures are left out of the sums.',
    ],
    processes: [
      'Processes',
      'How many of each role run, and how many should. Keepers complete each failover of Redis, push workers post events to your handlers, and the archiver copies them to disk. One that is missing for a minute is a problem.',
    ],
    saved: [
      'Saved',
      <>
        New events. They are in <a href={eventsPath()}>the list of events</a>.
      </>,
    ],
    duplicate: [
      'Duplicates',
      <>
        Events that were saved before, and were not saved again. <a href={pathTo('sources')}>Sources</a> counts the
        duplicates of each sender, and the timeline of an event shows what differed.
      </>,
    ],
    replayed: [
      'Retried saves',
      'A client retried its own request, for example after a timeout, and got its saved event again. Nothing was saved twice.',
    ],
    invalid: [
      'Invalid',
      <>
        Rejected for an error that no retry would change. The response names <a href={rooted('/problems')}>the error</a>
        . For webhooks, <a href={pathTo('sources')}>Sources</a> has the reasons.
      </>,
    ],
    failed: [
      'Failed saves',
      <>
        Not acknowledged, for example because <a href={pathTo('overview', 'redis')}>Redis</a> was down or full. The
        sender must try again, which is safe, unless its webhook was held on disk.
      </>,
    ],
    waiting: [
      'Saves in progress',
      'Saves without an outcome yet, at this moment. If the figure keeps growing, events arrive faster than Redis confirms them.',
    ],
    others: ['Others', 'In the overview, the sum of duplicates, retried saves, invalid ones and failed saves.'],
  },
  redis: {
    memory: [
      'Memory',
      'What all masters use, and their limit (maxmemory). When Redis is full, it rejects new events, and webhooks are held on disk or rejected. The time until then is an estimate from the rate of the last two minutes.',
    ],
    backup: [
      'Last backup',
      'When the last backup began. "./items backup DIR" makes one, and prints the line for cron. "./items restore DIR --drill" proves it beside the running service. After two days without a further backup, you get a notice.',
    ],
    master: [
      'Master',
      'The node that takes the saves. Without a master, saves wait for a new one, and fail if that takes too long. Webhooks that can be held wait on disk instead.',
    ],
    voters: [
      'Sentinels or masters that answer',
      'They elect the next master: the Sentinels, or the masters of a cluster. A failover needs more than half of them.',
    ],
    failover: [
      'Last failover',
      'The last change of master that a running instance has seen. The plot of the overview marks it with a line.',
    ],
    node: [
      'Node',
      'A replica is in sync, catching up, not connected to its master, or down. Saves wait for each replica that could become master, so that a failover loses nothing.',
    ],
    lag: ['Lag', 'The bytes that a replica has not acknowledged yet. A small lag is normal while events arrive.'],
  },
} as const satisfies Record<string, Record<string, Meaning>>;

export type Topic = keyof typeof MEANINGS;
export const isTopic = (name: string | null): name is Topic => name !== null && Object.hasOwn(MEANINGS, name);

/** The details of the topic, with the explanation of this figure marked. */
export const meaningPath = <T extends Topic>(topic: T, figure: keyof (typeof MEANINGS)[T] & string): string =>
  pathTo('overview', topic, { figure });

export function MeaningsCard({ topic, figure }: { readonly topic: Topic; readonly figure: string | null }) {
  const list = useRef<HTMLDListElement>(null);
  useEffect(() => {
    list.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest' });
  }, [figure]);
  return (
    <Card title="What the figures mean">
      <dl ref={list} class="meanings">
        {Object.entries<Meaning>(MEANINGS[topic]).map(([name, [title, text]]) => (
          <div key={name} aria-current={name === figure ? 'true' : undefined}>
            <dt>{title}</dt>
            <dd>{text}</dd>
          </div>
        ))}
      </dl>
    </Card>
  );
}
