// Decides whether a commit is on every replica of the master behind REDIS_URL.
import { parseInfo } from '../connection/node-info.ts';
import { CONFIRM_MS } from '../masters/times.ts';
import type { UrlConnections } from '../masters/url-connections.ts';
import type { UrlWatch } from '../masters/url-watch.ts';
import { type AckAttempt, type AckRule, countRule } from './acknowledgement.ts';

type Watch = Pick<UrlWatch, 'view' | 'awaited' | 'accepts'> & {
  readonly connections: Pick<UrlConnections, 'nodeIdOf'>;
};

const LIST_REPLICAS = ['INFO', 'replication'] as const;

/**
 * Requires as many replicas as the watch awaits. WAIT only counts, but no other replica exists that could stand in for one of
 * them: the INFO after it would list that one, too. Where Redis refuses WAIT, nothing is required, and the setup check says so.
 */
export function urlRule(watch: Watch, timeoutMs: number, isOnDisk = false): AckRule {
  return (connection) => {
    const untilMs = performance.now() + CONFIRM_MS;
    const attempt = (): ReturnType<AckRule> => {
      const { view, awaited } = watch;
      if (view === null) return 'no_view';
      if (view.waitRefusal !== null) return countRule(0, timeoutMs, isOnDisk)(connection);
      const counted = countRule(awaited, timeoutMs, isOnDisk)(connection) as AckAttempt;
      return {
        commands: view.showsReplication ? [...counted.commands, LIST_REPLICAS] : counted.commands,
        judge(replies) {
          if (view.showsReplication && !watch.accepts(parseInfo(String(replies.at(-1))))) return 'other_master';
          if (watch.view?.nodeId !== view.nodeId) return 'other_master';
          // Where INFO is hidden and no replica is awaited any more, no reply would reveal a former master.
          const nodeId = watch.connections.nodeIdOf(connection);
          // `other_master` would abort a connection that is still opening.
          if (nodeId === null) return 'no_view';
          if (nodeId !== view.nodeId) return 'other_master';
          return watch.awaited > awaited ? 'short_wait' : counted.judge(replies);
        },
        again: () => (performance.now() < untilMs ? attempt() : null),
      };
    };
    return attempt();
  };
}
