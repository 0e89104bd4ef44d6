// The parts of the overview that are about the whole service: rates, storage, Redis and instances.
import type { ComponentChildren } from 'preact';
import { missingText, roleTitle } from '../../../src/features/status/processes.ts';
import type { DataNode, ShardReport } from '../../../src/redis/masters/shard-report.ts';
import type { Snapshot } from '../../../src/features/status/report.ts';
import { minuteAgo } from '../events/filters.tsx';
import { bytes, duration, number } from '../format.ts';
import { eventsPath, pathTo } from '../router.ts';
import { Badge, Card, Facts, Figure, Link, Table, type Tone } from '../ui/parts.tsx';
import { Plot } from '../ui/plot.tsx';
import { meaningPath } from './meanings.tsx';
import { SILENT_MS } from './problems.ts';

/** In the order of the numbers in `past`. */
export const RATES = [
  ['saved', 'Saved', 'plot-main'],
  ['duplicate', 'Duplicates', 'plot-quiet'],
  ['replayed', 'Retried saves', 'plot-good'],
  ['invalid', 'Invalid', 'plot-warn'],
  ['failed', 'Failed saves', 'plot-bad'],
  ['waiting', 'Saves in progress', 'info'],
] as const;

const linked = (href: string, figure: ComponentChildren) => (
  <Link class="count" href={href}>
    {figure}
  </Link>
);

export function RatesCard({ past, at, failover }: Snapshot) {
  const fromMs = at - (past.length - 1) * 1_000;
  const curves = RATES.map(([name, label, colour], column) => ({
    label,
    colour,
    values: past.map((second) => second[column] ?? 0),
    // Only saved events can be listed.
    href: name === 'saved' ? eventsPath({ since: minuteAgo(past.length * 1_000) }) : meaningPath('instances', name),
  }));
  return (
    <Card title="Incoming" note="per second, at all instances">
      <Plot kind="lines" fromMs={fromMs} stepMs={1_000} curves={curves} markMs={failover?.at} />
    </Card>
  );
}

export function StorageFigures({ storage, fullInSeconds, steadyIndexBytes }: Snapshot) {
  if (storage === null) return null;
  const { items, archived = 0, expired, usedBytes, limitBytes } = storage;
  const notes = [
    archived > 0 && `${number(archived)} in the archive only`,
    expired > 0 && `and ${number(expired)} expired`,
  ];
  const share = limitBytes === null ? null : usedBytes / limitBytes;
  const steady = steadyIndexBytes === undefined ? '' : ', never full at this rate';
  const lasts = fullInSeconds === null ? steady : `, full in ${duration(fullInSeconds * 1_000)}`;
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
        href={meaningPath('redis', 'memory')}
      />
    </>
  );
}

export function BackupFigure({ backup, at, openProblems }: Snapshot) {
  if (!backup) return null;
  const ago = (time: string): string => `${duration(Math.max(0, at - Date.parse(time)))} ago`;
  const drill = backup.drillAt === null ? 'no restore drill yet' : `restore drill ${ago(backup.drillAt)}`;
  return (
    <Figure
      label="Last backup"
      value={backup.at === null ? 'None yet' : ago(backup.at)}
      note={backup.at === null ? 'run ./items backup DIR' : drill}
      tone={backup.at === null ? 'warn' : openProblems.some(({ kind }) => kind === 'backup') ? 'bad' : 'plain'}
      href={meaningPath('redis', 'backup')}
    />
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
      <Table titles={['Source', '#Saved', '#Duplicates', '#Rejected', '#Failed']} rows={rows} />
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

function masterOf(sets: readonly ShardReport[]) {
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

type RedisProps = Snapshot & {
  readonly title?: string;
  /** A request has failed, which the instances may not have reported yet. */
  readonly lacksRedis?: boolean;
};

export function RedisCard({ title = 'Redis', lacksRedis = false, ...snapshot }: RedisProps) {
  const { sets } = snapshot;
  const [first] = sets;
  if (first === undefined) {
    const isDown = lacksRedis || snapshot.instances.every(({ state }) => state === 'store-unreachable');
    const state = <Badge tone={isDown ? 'bad' : 'good'}>{isDown ? 'not responding' : 'up'}</Badge>;
    return (
      <Card title={title}>
        <Facts
          facts={[
            ['State', linked(meaningPath('redis', 'master'), state)],
            ['Connection', 'REDIS_URL, without Sentinels'],
          ]}
        />
      </Card>
    );
  }
  const { kind, answering, all } = first.voters;
  const answers = `${answering} of ${all} answer`;
  const voters = answering === all ? answers : <Badge tone="bad">{answers}</Badge>;
  const rows = sets.flatMap(({ name, nodes }) =>
    nodes.map(({ address, state, lagBytes, isRequired }) => {
      const [word, tone] = NODE_STATES[state];
      const node = meaningPath('redis', 'node');
      return [
        `${name} ${address}`,
        linked(node, address),
        linked(node, <Badge tone={tone}>{word}</Badge>),
        linked(meaningPath('redis', 'lag'), lagBytes === null ? '–' : bytes(lagBytes)),
        linked(node, state === 'master' ? '–' : isRequired ? 'yes' : 'no'),
        linked(node, name),
      ] as const;
    }),
  );
  return (
    <Card title={title}>
      <Facts
        facts={[
          ['Master', linked(meaningPath('redis', 'master'), masterOf(sets))],
          [kind, linked(meaningPath('redis', 'voters'), voters)],
          ['Last failover', linked(meaningPath('redis', 'failover'), failoverText(snapshot))],
        ]}
      />
      <Table
        titles={['Node', 'State', '#Lag', 'Saves wait for it', ...(sets.length === 1 ? [] : ['Shard'])]}
        isRoomy
        rows={rows}
      />
    </Card>
  );
}

type Instance = Snapshot['instances'][number];

const takesTraffic = ({ state, silentMs }: Instance): boolean => state === 'ready' && silentMs <= SILENT_MS;

export const InstanceName = ({ instance, atMs }: { readonly instance: Instance; readonly atMs: number }) => (
  <>
    {instance.name}
    <span class="muted small below">
      {instance.version.replace('+', ', commit ')}, up for {duration(atMs - instance.startedAt)}
    </span>
  </>
);

const STATES: Readonly<Record<string, string>> = { 'store-unreachable': 'cannot reach Redis' };

export const InstanceState = (instance: Instance) => (
  <Badge tone={takesTraffic(instance) ? 'good' : 'bad'}>
    {instance.silentMs > SILENT_MS
      ? `silent for ${duration(instance.silentMs)}`
      : (STATES[instance.state] ?? instance.state)}
  </Badge>
);

/** How many processes of each role run. */
export function ProcessFacts({ processes }: Pick<Snapshot, 'processes'>) {
  const facts = processes.map((one) => {
    const text = `${one.running} of ${one.wanted} running`;
    const count = one.running < one.wanted ? <Badge tone="bad">{text}</Badge> : text;
    const value = (
      <>
        {linked(meaningPath('instances', 'processes'), count)}
        {missingText(one)}
      </>
    );
    return [roleTitle(one.role), value] as const;
  });
  return facts.length === 0 ? null : <Facts facts={facts} />;
}

export function InstancesCard({ instances, processes, reporterId, at }: Snapshot) {
  const details = pathTo('overview', 'instances');
  const rows = instances.map((instance) => {
    const { id, rates, waiting, silentMs } = instance;
    // The last figures of a silent instance are outdated.
    const count = (figure: 'saved' | 'others' | 'waiting', value: number) =>
      linked(meaningPath('instances', figure), silentMs > SILENT_MS ? '–' : number(value));
    return [
      id,
      linked(details, <InstanceName instance={instance} atMs={at} />),
      linked(meaningPath('instances', 'state'), <InstanceState {...instance} />),
      count('saved', rates.saved),
      count('others', rates.duplicate + rates.replayed + rates.invalid + rates.failed),
      count('waiting', waiting),
    ] as const;
  });
  const ready = instances.filter(takesTraffic).length;
  const wanted = processes.find(({ role }) => role === 'instance')?.wanted ?? instances.length;
  const taking = `${ready} of ${Math.max(ready, wanted)} take traffic`;
  const reporter = instances.find(({ id }) => id === reporterId)?.name ?? reporterId;
  return (
    <Card title="Instances" note={linked(meaningPath('instances', 'state'), taking)}>
      <ProcessFacts processes={processes.filter(({ role, missing }) => role !== 'instance' || missing.length > 0)} />
      <Table titles={['Instance', 'State', '#Saved/s', '#Others/s', '#In progress']} rows={rows} isRoomy />
      <p class="card-foot muted small">
        Reported by {reporter}. While Redis is down, this list has only that instance.
      </p>
    </Card>
  );
}
