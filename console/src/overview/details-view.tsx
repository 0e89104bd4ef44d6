// The details behind the overview's figures of Redis and of the instances.
import type { Snapshot, StorageReport } from '../../../src/features/status/report.ts';
import { bytes, duration, number } from '../format.ts';
import { pathTo, type Route } from '../router.ts';
import { Help } from '../ui/help.tsx';
import { sectionIn } from '../../../src/features/status/manual-links.ts';
import { Loaded } from '../ui/loaded.tsx';
import { Card, Facts, Heading, Notice, Table } from '../ui/parts.tsx';
import { MeaningsCard, type Topic } from './meanings.tsx';
import { SILENT_MS } from './problems.ts';
import { InstanceName, InstanceState, ProcessFacts, RATES, RedisCard } from './service-cards.tsx';
import { ONLY_FOR_OPERATORS, useStatus } from './use-status.ts';

const TITLES: Readonly<Record<Topic, string>> = { instances: 'Instances', redis: 'Redis' };

export function DetailsView({ topic, route }: { readonly topic: Topic; readonly route: Route }) {
  const Details = topic === 'redis' ? RedisDetails : InstanceDetails;
  return (
    <>
      <Heading title={TITLES[topic]} parent={['Overview', pathTo('overview')]} />
      <Loaded data={useStatus()}>
        {(snapshot) => (
          <>
            {snapshot === null ? <p class="muted">{ONLY_FOR_OPERATORS}</p> : <Details {...snapshot} />}
            <MeaningsCard topic={topic} figure={route.query.get('figure')} />
          </>
        )}
      </Loaded>
    </>
  );
}

function InstanceDetails({ instances, processes, at }: Snapshot) {
  const rows = instances.map((instance) => {
    const figures = { ...instance.rates, waiting: instance.waiting };
    return [
      instance.id,
      <InstanceName key="name" instance={instance} atMs={at} />,
      <InstanceState key="state" {...instance} />,
      ...RATES.map(([name]) => (instance.silentMs > SILENT_MS ? '–' : number(figures[name]))),
    ] as const;
  });
  const problems = [...new Set(instances.flatMap((instance) => instance.problems))];
  const reportersOf = (text: string): string[] =>
    instances.filter((instance) => instance.problems.includes(text)).map(({ name }) => name);
  return (
    <>
      {problems.map((text) => (
        <Notice key={text} tone="bad">
          {text} <Help section={sectionIn(text)} />
          <p class="small">Reported by {reportersOf(text).join(', ')}</p>
        </Notice>
      ))}
      {processes.length > 0 && (
        <Card title="Processes">
          <ProcessFacts processes={processes} />
        </Card>
      )}
      <Card title="Incoming" note="per second, at each instance">
        <Table titles={['Instance', 'State', ...RATES.map(([, label]) => `#${label}`)]} rows={rows} isRoomy />
      </Card>
    </>
  );
}

function RedisDetails(snapshot: Snapshot) {
  const { storage } = snapshot;
  return (
    <>
      {storage !== null && <MemoryCard {...snapshot} storage={storage} />}
      <RedisCard {...snapshot} title="Nodes" />
    </>
  );
}

type MemoryProps = Pick<Snapshot, 'fullInSeconds' | 'steadyIndexBytes'> & { readonly storage: StorageReport };

function MemoryCard({ storage, fullInSeconds, steadyIndexBytes }: MemoryProps) {
  const { forgotten = 0, forgetAfterMs } = storage;
  const { items, archived = 0, expired, usedBytes, dataBytes, limitBytes, retentionMs } = storage;
  return (
    <Card title="Memory">
      <Facts
        facts={[
          ['Used', bytes(usedBytes)],
          ['By data', bytes(dataBytes)],
          ['Limit', limitBytes === null ? 'none' : bytes(limitBytes)],
          ['Full in', fullInSeconds !== null && duration(fullInSeconds * 1_000)],
          [
            'At this rate',
            steadyIndexBytes !== undefined && `never full: the index levels off at ${bytes(steadyIndexBytes)}`,
          ],
          ['Events in Redis', number(items - archived)],
          ['In the archive only', number(archived)],
          ['Expired', number(expired)],
          ['Of these, forgotten', forgotten > 0 && number(forgotten)],
          ['Contents are kept', retentionMs === null ? 'forever' : `for ${duration(retentionMs)}`],
          ['Duplicates are recognised', forgetAfterMs === undefined ? 'forever' : `for ${duration(forgetAfterMs)}`],
        ]}
      />
    </Card>
  );
}
