// Decides whether a commit is on every replica of the master behind REDIS_URL.
import type { Redis } from 'ioredis';
import type { UnconfirmedReason } from '../connection/faults.ts';
import { parseInfo } from '../connection/node-info.ts';
import { CONFIRM_MS } from '../masters/times.ts';
import type { UrlConnections } from '../masters/url-connections.ts';
import type { UrlView, UrlWatch } from '../masters/url-watch.ts';
import { type AckAttempt, type AckRule, countRule } from './acknowledgement.ts';

type Watch = Pick<UrlWatch, 'view' | 'masterId' | 'awaited' | 'accepts'> & {
  readonly connections: Pick<UrlConnections, 'nodeIdOf'>;
};

const LIST_REPLICAS = ['INFO', 'replication'] as const;

/** Whether Redis refuses WAIT, and has a replica or may hide one. */
export const lacksWait = ({ waitRefusal, awaited, showsReplication }: UrlView): boolean =>
  waitRefusal !== null && (awaited > 0 || !showsReplication);

/**
 * Requires as many replicas as the watch awaits. WAIT only counts, but no other replica exists that could stand in for one of
 * them: the INFO after it would list that one, too. Where Redis refuses WAIT, only a node without replicas confirms.
 */
export function urlRule(watch: Watch, timeoutMs: number, isOnDisk = false): AckRule {
  return (connection) => {
    const untilMs = performance.now() + CONFIRM_MS;
    const attempt = (): ReturnType<AckRule> => {
      const { view, awaited } = watch;
      if (view === null || watch.masterId === null) return 'no_view';
      if (lacksWait({ ...view, awaited })) return 'setup';
      const counted = countRule(awaited, timeoutMs, isOnDisk)(connection) as AckAttempt;
      return {
        commands: view.showsReplication ? [...counted.commands, LIST_REPLICAS] : counted.commands,
        judge(replies) {
          if (view.showsReplication && !watch.accepts(parseInfo(String(replies.at(-1))))) return 'other_master';
          if (watch.view?.nodeId !== view.nodeId) return 'other_master';
          const doubt = doubtAbout(connection, watch);
          if (doubt !== null) return doubt;
          // The watch has not yet counted the replicas of a new master.
          if (view.nodeId !== '' && view.nodeId !== watch.masterId) return 'no_view';
          return watch.awaited > awaited ? 'short_wait' : counted.judge(replies);
        },
        again: () => (performance.now() < untilMs ? attempt() : null),
      };
    };
    return attempt();
  };
}

/** Requires this number of replicas, whichever they are, at the node that REDIS_URL leads to. */
export function urlCountRule(watch: Watch, replicas: number, timeoutMs: number, isOnDisk: boolean): AckRule {
  const rule = countRule(replicas, timeoutMs, isOnDisk);
  return (connection) => {
    if (watch.masterId === null) return 'no_view';
    const untilMs = performance.now() + CONFIRM_MS;
    const counted = rule(connection) as AckAttempt;
    let doubt: UnconfirmedReason | null = null;
    const attempt: AckAttempt = {
      commands: counted.commands,
      judge: (replies) => (doubt = doubtAbout(connection, watch) ?? counted.judge(replies)),
      // With `appendfsync everysec`, the disks take longer than one wait.
      again: () => (doubt === 'not_on_disk' && performance.now() < untilMs ? attempt : null),
    };
    return attempt;
  };
}

/** Without INFO and without a replica to wait for, no reply would reveal a former master. */
function doubtAbout(connection: Redis, { connections, masterId }: Watch): UnconfirmedReason | null {
  const nodeId = connections.nodeIdOf(connection);
  // `other_master` would abort a connection that is still opening.
  if (nodeId === null || masterId === null) return 'no_view';
  return nodeId === masterId ? null : 'other_master';
}
