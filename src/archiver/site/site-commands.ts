// Wires `archive take-over` and `archive recover`. The first has the Redis user of the archiver, the second that of an instance.
import type { FileStore } from '../../lib/object-store/file-store.ts';
import type { FileLocation } from '../../lib/object-store/location.ts';
import { systemClock } from '../../model/ports.ts';
import { SaveQueue } from '../../features/items/save-queue.ts';
import { type Config, ConfigError } from '../../app/config.ts';
import { openCommandStore, readLayout } from '../../app/open-command-store.ts';
import { storeSettings } from '../../app/store-settings.ts';
import { recover, type RecoverDeps } from './recover.ts';
import { openSiteStores, type SiteStores } from './site-stores.ts';
import { takeOver, type TakeOverDeps } from './take-over.ts';

/** More than a batch of the recovery. */
const MAX_PENDING_SAVES = 10_000;
const MAX_BUSY_MS = 30_000;

type Opened = { readonly config: Config; readonly own: FileStore; readonly undo: AsyncDisposableStack };

async function storesOf({ config, own, undo }: Opened, other?: FileLocation): Promise<SiteStores> {
  const stores = await openSiteStores(config, own, undo, other);
  if (stores === null) throw new ConfigError('SITE is unset: see docs/second-site.md#set-it-up');
  return stores;
}

export async function runTakeOver(opened: Opened, deps: Omit<TakeOverDeps, keyof SiteStores>): Promise<number> {
  if (opened.config.REDIS_USERNAME === 'service')
    throw new ConfigError(
      'take-over rebuilds Redis, so run it with the settings of the archiver: see docs/second-site.md#take-over',
    );
  return takeOver({ ...(await storesOf(opened)), ...deps });
}

export async function runRecover(
  opened: Opened,
  location: FileLocation | undefined,
  deps: Pick<RecoverDeps, 'say' | 'handOverMs' | 'acceptsLoss'>,
): Promise<number> {
  const { config, own, undo } = opened;
  if (config.REDIS_USERNAME === 'archiver')
    throw new ConfigError(
      'recover saves items, so run it with the settings of an instance: see docs/second-site.md#recover',
    );
  const connect: RecoverDeps['connect'] = async () => {
    const store = undo.adopt(openCommandStore({ ...storeSettings(config), archive: own }), (open) => open.close(250));
    await readLayout(store).catch((error: Error) => {
      const causes = [error.message, ...store.checks.problems.map(({ text }) => text)];
      throw new Error(`Redis cannot be used. Has the takeover ended? ${causes.join('; ')}`);
    });
    const queue = new SaveQueue(
      { store, clock: systemClock, random: Math.random, observer: { joined() {}, committed() {} } },
      { maxPendingSaves: MAX_PENDING_SAVES, maxBusyMs: MAX_BUSY_MS },
    );
    undo.defer(() => queue.close());
    return { submit: (request, waiter) => queue.submit(request, waiter), erasure: store.erasure };
  };
  return recover({ ...(await storesOf(opened, location)), ...deps, connect, forgetAfterMs: config.FORGET_AFTER });
}
