// The parts of the overview that are about the whole service: rates, storage, Redis and instances.
import type { DataNode, SetReport, Snapshot } from '../../../src/status/report.ts';
import { bytes, duration, number } from '../format.ts';
import { eventsPath, pathTo } from '../router.ts';
import { Badge, Card, Facts, Figure, Link, Table, type Tone } from '../ui/parts.tsx';
import { Plot } from '../ui/plot.tsx';
import { SILENT_MS } from './problems.ts';

/** In the order of the numbers in `past`. */
const RATES = [
  ['Saved', 'plot-main'],
  ['Duplicates', 'plot-quiet'],
  ['Retried saves', 'plot-good'],
  ['Invalid', 'plot-warn'],
  ['Failed saves', 'plot-bad'],
  ['Saves in progress', 'info'],
] as const;

export function RatesCard({ past, at, failover }: Snapshot) {
  const curves = RATES.map(([label, colour], column) => ({
    label,
    colour,
    values: past.map((second) => second[column] ?? 0),
  }));
  return (
    <Card title="Incoming" note="per second, at all instances">
      <Plot kind="lines" fromMs={at - (past.length - 1) * 1_000} stepMs={1_000} curves={curves} markMs={failover?.at} />
    </Card>
  );
}

export function StorageFigures({ storage, fullInSeconds }: Snapshot) {
  if (storage === null) return null;
  const { items, archived = 0, expired, usedBytes, limitBytes } = storage;
  const notes = [
    archived > 0 && `${number(archived)} in the archive only`,
    expired > 0 && `and ${number(expired)} expired`,
  ];
  const share = limitBytes === null ? null : usedBytes / limitBytes;
  const lasts = fullInSeconds === null ? '' : `, full in ${duration(fullInSeconds * 1_000)}`;
  return (
    <>
      <Figure
        label="Events"
        value={number(items)}
        note={notes.filter(Boolean).join(', ') || 'stored'}
        href={eventsPath()}
      />
      <Figure
        label="Memory of Redis"
        value={bytes(usedBytes)}
        note={share === null ? 'without a limit' : `${number(share * 100)}% of ${bytes(limitBytes ?? 0)}${lasts}`}
        tone={share !== null && share > 0.8 ? 'bad' : 'plain'}
        href={eventsPath()}
      />
    </>
  );
}

export function SourceCountsCard({ sources }: Snapshot) {
  if (sources.length === 0) return null;
  const rows = sources.map(({ name, saved, duplicate, invalid, failed }) => {
    const page = pathTo('sources', name);
    const count = (value: number, href = page) => (
      <Link class={value === 0 ? 'zero' : 'count'} href={href}>
        {number(value)}
      </Link>
    );
    const title = (
      <Link class="name" href={page}>
        {name}
      </Link>
    );
    return [
      name,
      title,
      count(saved, eventsPath({ source: name })),
      count(duplicate),
      count(invalid),
      count(failed),
    ] as const;
  });
  return (
    <Card title="Sources" note="webhooks since the instances started">
      <Table titles={['Source', '#Saved', '#Repeats', '#Rejected', '#Failed']} rows={rows} />
    </Card>
  );
}

const NODE_STATES: Readonly<Record<DataNode['state'], readonly [string, Tone]>> = {
  master: ['master', 'good'],
  'in-sync': ['in sync', 'good'],
  behind: ['catching up', 'warn'],
  absent: ['not connected', 'bad'],
  down: ['down', 'bad'],
  unknown: ['no master', 'bad'],
};

function masterOf(sets: readonly SetReport[]) {
  const without = sets.filter(({ master }) => master === null);
  if (without.length === 0) return sets.length === 1 ? sets[0]?.master : `one in each of ${sets.length} shards`;
  const alone = without[0]?.isFailingOver === true ? 'no master, failing over' : 'no master';
  return (
    <Badge tone="bad">{sets.length === 1 ? alone : `no master in ${without.length} of ${sets.length} shards`}</Badge>
  );
}

function failoverText({ failover, at }: Snapshot): string {
  if (failover === null) return 'none recorded';
  const { from, to, withoutMasterMs } = failover;
  return `${duration(at - failover.at)} ago, from ${from} to ${to}, without a master for ${number(withoutMasterMs / 1_000)} s`;
}

export function RedisCard(snapshot: Snapshot) {
  const { sets } = snapshot;
  const [first] = sets;
  if (first === undefined) {
    return (
      <Card title="Redis">
        <Facts facts={[['Master', 'the node behind REDIS_URL']]} />
      </Card>
    );
  }
  const { kind, answering, all } = first.voters;
  const answers = `${answering} of ${all} answer`;
  const rows = sets.flatMap(({ name, nodes }) =>
    nodes.map(({ address, state, lagBytes, isRequired }) => {
      const [word, tone] = NODE_STATES[state];
      const badge = <Badge tone={tone}>{word}</Badge>;
      return [
        `${name} ${address}`,
        address,
        badge,
        lagBytes === null ? '–' : bytes(lagBytes),
        isRequired ? 'yes' : 'no',
        name,
      ] as const;
    }),
  );
  return (
    <Card title="Redis">
      <Facts
        facts={[
          ['Master', masterOf(sets)],
          [kind, answering === all ? answers : <Badge tone="bad">{answers}</Badge>],
          ['Last failover', failoverText(snapshot)],
        ]}
      />
      <Table
        titles={['Node', 'State', '#Lag', 'Saves wait for it', ...(sets.length === 1 ? [] : ['Shard'])]}
        rows={rows}
      />
    </Card>
  );
}

export function InstancesCard({ instances, reporterId, at }: Snapshot) {
  const taking = instances.filter(({ state, silentMs }) => state === 'ready' && silentMs <= SILENT_MS);
  const rows = instances.map((instance) => {
    const { id, name, state, rates, waiting, startedAt, version, silentMs } = instance;
    const isSilent = silentMs > SILENT_MS;
    const others = rates.duplicate + rates.replayed + rates.invalid + rates.failed;
    // The last figures of a silent instance are outdated.
    const counts = [rates.saved, others, waiting].map((count) => (isSilent ? '–' : number(count)));
    const title = (
      <>
        {name}
        <p class="muted small">
          {version}, up for {duration(at - startedAt)}
        </p>
      </>
    );
    const badge = (
      <Badge tone={taking.includes(instance) ? 'good' : 'bad'}>
        {isSilent ? `silent for ${duration(silentMs)}` : state}
      </Badge>
    );
    return [id, title, badge, ...counts] as const;
  });
  return (
    <Card title="Instances" note={`${taking.length} of ${instances.length} take traffic`}>
      <Table titles={['Instance', 'State', '#Saved/s', '#Others/s', '#In progress']} rows={rows} />
      <p class="card-foot muted small">
        Reported by {instances.find(({ id }) => id === reporterId)?.name ?? reporterId}. Without a Redis master, each
        instance knows only itself.
      </p>
    </Card>
  );
}
