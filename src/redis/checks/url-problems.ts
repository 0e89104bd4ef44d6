// Finds setup problems of the Redis behind REDIS_URL, and says what it can lose. No I/O.
import { lacksWait } from '../confirm/url-rule.ts';
import { lacksWaitAof, type NodeInfo } from '../connection/node-info.ts';
import { isReplicaIn } from '../masters/replication-info.ts';
import type { Disks } from '../masters/url-disks.ts';
import type { UrlView } from '../masters/url-watch.ts';
import { nodeProblems, tooFewReplicas } from './node-problems.ts';
import { certain, queryProblem, refusal, type SetupProblem, uncertain, type TlsSetting } from './setup-problem.ts';

export type UrlFacts = {
  readonly info: NodeInfo | Error;
  /** Null until a master has answered. */
  readonly view: UrlView | null;
  readonly acks: 'all' | number;
  readonly graceMs: number | undefined;
  readonly hasTls: TlsSetting;
  /** With `DURABILITY=disk`. */
  readonly isOnDisk: boolean;
  /** The small deployment has no replica by choice. */
  readonly isSmall?: boolean;
};

const FAILOVER_LOSES = 'a failover can lose the items of its last seconds, although they were acknowledged';
const SEE_PAGE = 'See docs/redis.md';

/** What can be lost where the operator may have no way to change it. No alert fires for this kind. */
const risk = (text: string): SetupProblem => certain('durability', 'warns', `${text}. ${SEE_PAGE}`);

export function urlProblems({ info, view, acks, graceMs, hasTls, isOnDisk, isSmall }: UrlFacts): SetupProblem[] {
  if (info instanceof Error) {
    return [queryProblem('REDIS_URL', info, 'REDIS_USERNAME and REDIS_PASSWORD, or both in REDIS_URL', hasTls)];
  }
  const problems = [...problemsOfNode(info), ...problemsOfDisks(info, view?.disks, isOnDisk)];
  if (isReplicaIn(info.fields)) {
    const master = `${info.fields.get('master_host')}:${info.fields.get('master_port')}`;
    const text = `REDIS_URL names a replica, which accepts no writes: name its master ${master}`;
    return [...problems, certain('replica', 'prevents', text)];
  }
  if (view === null || (isSmall === true && acks === 'all' && view.usual === 0)) return problems;
  return [...(acks === 'all' ? problemsOfAll(view, graceMs) : problemsOfCount(view, acks)), ...problems];
}

/** Providers have no append-only file, and most begin with a "volatile" policy. Neither is a fault there. */
function problemsOfNode(info: NodeInfo): SetupProblem[] {
  const { fields } = info;
  if (fields.size === 0) {
    return [risk('REDIS_URL refuses INFO, so nothing notices if it evicts items: set maxmemory-policy noeviction')];
  }
  const risks: SetupProblem[] = [];
  const others = new Map(fields);
  if (fields.get('aof_enabled') === '0') {
    others.delete('aof_enabled');
    const loss = 'if the master and all its replicas stop together, the items since the last snapshot are lost';
    risks.push(
      risk(`REDIS_URL has no append-only file: ${loss}. Set appendonly yes and appendfsync always if you can`),
    );
  }
  const policy = fields.get('maxmemory_policy');
  if (policy?.startsWith('volatile') === true) {
    others.delete('maxmemory_policy');
    const loss = 'may forget idempotency keys when it is full';
    risks.push(risk(`REDIS_URL has maxmemory-policy ${policy} and ${loss}: set noeviction there`));
  }
  return [...nodeProblems('REDIS_URL', { ...info, fields: others }, false), ...risks];
}

const POWER_CUT_LOSES = 'a power cut of the master and all its replicas can lose the items of the last seconds';
const ABOUT_DISKS: Partial<Record<Disks, string>> = {
  slow: `REDIS_URL syncs its disk only once a second, and each save waits for that: set appendfsync always there. With DURABILITY=memory, saves do not wait, and ${POWER_CUT_LOSES}`,
  silent: `REDIS_URL or a replica does not confirm its disk, so ${POWER_CUT_LOSES}: set appendonly yes and appendfsync always on all nodes`,
  unknown: `REDIS_URL lacks or refuses WAITAOF, so nothing shows whether a save is on its disk. Without appendfsync always there, ${POWER_CUT_LOSES}`,
};

function problemsOfDisks({ fields }: NodeInfo, disks: Disks | undefined, isOnDisk: boolean): SetupProblem[] {
  if (isOnDisk && lacksWaitAof(fields)) {
    const text = `REDIS_URL is Redis ${fields.get('redis_version')}, and DURABILITY=disk needs 7.2 or later there: update it, or set appendfsync always there and unset DURABILITY`;
    return [certain('version', 'forbids', text)];
  }
  const text = disks && ABOUT_DISKS[disks];
  return text === undefined ? [] : [risk(text)];
}

/** With the default of ACKS. */
function problemsOfAll(view: UrlView, graceMs: number | undefined): SetupProblem[] {
  const { listed, confirming, awaited, usual, waitRefusal, showsReplication } = view;
  if (lacksWait(view)) {
    const text = `REDIS_URL refuses WAIT, so its replicas cannot confirm a save, and nothing is saved: allow WAIT, or set ACKS=0 to accept that ${FAILOVER_LOSES} (${waitRefusal})`;
    return [certain('refused', 'forbids', text)];
  }
  const present = Math.max(listed, confirming);
  if (present < awaited) {
    const until =
      graceMs === undefined
        ? ` or replaced. If it is gone for good, set ACKS=${present}, or REPLICA_GRACE_MS to limit every such wait; if it is then promoted, acknowledged items are lost`
        : `, for at most ${graceMs / 1_000} s (REPLICA_GRACE_MS)`;
    const text = `a replica of REDIS_URL has dropped out and could be promoted: saves wait until it is back${until}`;
    return [certain('replicas', 'warns', text)];
  }
  if (confirming < listed) {
    const text = `REDIS_URL lists replicas that do not confirm, and saves wait for them: replace them. If WAIT never counts replicas there, set ACKS=0; then ${FAILOVER_LOSES}`;
    return [uncertain('replicas', 'warns', text)];
  }
  if (present < usual) {
    const loss = present === 0 ? 'the master fails now, or a missing replica is promoted' : 'a missing one is promoted';
    const text = `REDIS_URL has ${present} of its ${usual} replicas, and saves go on: if ${loss}, acknowledged items are lost. Bring the replicas back`;
    return [certain('replicas', 'warns', text)];
  }
  if (present > 0) return [];
  return [
    showsReplication
      ? risk('REDIS_URL shows no replica: acknowledged items are on one node only, and are lost with it')
      : risk(`REDIS_URL hides its replicas, so saves do not wait for any, and ${FAILOVER_LOSES}`),
  ];
}

/** With a number in ACKS. */
function problemsOfCount({ listed, confirming, waitRefusal }: UrlView, acks: number): SetupProblem[] {
  if (acks > 0 && waitRefusal !== null) {
    return [refusal(`ACKS=${acks} needs WAIT`, waitRefusal, `allow it, or set ACKS=0; then ${FAILOVER_LOSES}`)];
  }
  const present = Math.max(listed, confirming);
  if (acks > 0 && acks >= present) return tooFewReplicas(present, acks);
  if (confirming === 0 && acks === 0) {
    return [risk(`ACKS is 0, so saves wait for no replica: a lost node or ${FAILOVER_LOSES}`)];
  }
  const text = `ACKS is ${acks}, and REDIS_URL has ${present} replicas, so ${FAILOVER_LOSES}: unset ACKS`;
  return [certain('acks', 'warns', text)];
}
