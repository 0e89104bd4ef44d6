// Decides whether a commit is on every replica of the master behind REDIS_URL.
import { parseInfo } from '../connection/node-info.ts';
import { CONFIRM_MS } from '../masters/times.ts';
import type { UrlWatch } from '../masters/url-watch.ts';
import { type AckAttempt, type AckRule, countRule } from './acknowledgement.ts';

const LIST_REPLICAS = ['INFO', 'replication'] as const;

/**
 * Requires as many replicas as the watch awaits. WAIT only counts, but no other replica exists that could stand in for one of
 * them: the INFO after it would list that one, too. Where Redis refuses WAIT, nothing is required, and the setup check says so.
 */
export function urlRule(
  watch: Pick<UrlWatch, 'view' | 'awaited' | 'accepts'>,
  timeoutMs: number,
  isOnDisk = false,
): AckRule {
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
          return watch.awaited > awaited ? 'short_wait' : counted.judge(replies);
        },
        again: () => (performance.now() < untilMs ? attempt() : null),
      };
    };
    return attempt();
  };
}
