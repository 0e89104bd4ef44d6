// The faults of two sites. Each scenario begins with `a` active and `b` as its standby, under load.
import type { Traffic } from './traffic.ts';
import type { CommandResult, Site } from './two-sites.ts';

export type Scene = {
  readonly a: Site;
  readonly b: Site;
  readonly traffic: Traffic;
  /** Runs `archive recover` there, and checks its exit code. The red control leaves it out. */
  readonly recover: (site: Site, code?: number) => Promise<void>;
  /** Makes the run red unless the condition holds. */
  readonly demand: (condition: boolean, otherwise: string) => void;
};

export type SiteScenario = {
  readonly name: string;
  readonly what: string;
  /** Whether the old site has items after the cut. Then the run is void unless some were recovered; otherwise red if any were. */
  readonly leavesItems: boolean;
  /** Returns the site that is active at the end. */
  readonly run: (scene: Scene) => Promise<Site>;
};

const TAKE_OVER = ['take-over', '--yes'];
/** Enough for several erasures, and for both sites to give ids at the same time. */
const SOME = 100;

async function takeOver(site: Site, { demand, traffic }: Scene): Promise<CommandResult> {
  const result = await site.command(TAKE_OVER);
  demand(result.code === 0, `the takeover at ${site.name} ended with ${result.code}`);
  await site.untilRole('active');
  await traffic.acknowledgedMore(SOME);
  return result;
}

async function killAndTakeOver(scene: Scene): Promise<void> {
  const { a, b, traffic } = scene;
  await a.kill();
  traffic.sites = [b];
  await takeOver(b, scene);
}

/** DNS changes first, so the standby holds for a while. */
async function handOver(from: Site, to: Site, scene: Scene): Promise<void> {
  scene.traffic.sites = [from, to];
  await scene.traffic.acknowledgedMore(SOME);
  const { output } = await takeOver(to, scene);
  scene.demand(output.includes('2. The old site has stepped down'), `${from.name} has not handed over`);
  await from.untilRole('stepped-down');
  scene.traffic.sites = [to];
  await scene.recover(to);
}

export const SITE_SCENARIOS: readonly SiteScenario[] = [
  {
    name: 'site-kill',
    what: 'kill -9 the active site; it returns after the takeover',
    leavesItems: true,
    async run(scene) {
      const { a, b, traffic, recover } = scene;
      await killAndTakeOver(scene);
      await a.start();
      traffic.sites = [a, b];
      await a.untilRole('stepped-down');
      await recover(b);
      return b;
    },
  },
  {
    name: 'site-cut-off',
    what: 'the active site cannot read the holding bucket, and goes on beside the new one',
    leavesItems: true,
    async run(scene) {
      const { a, b, traffic, recover } = scene;
      a.reachesBucket(false);
      traffic.sites = [a, b];
      await takeOver(b, scene);
      await recover(b, 1);
      await traffic.acknowledgedMore(SOME);
      a.reachesBucket(true);
      await a.untilRole('stepped-down');
      await recover(b);
      return b;
    },
  },
  {
    name: 'site-back-late',
    what: 'the killed site returns after the takeover, and at first cannot read the holding bucket',
    leavesItems: true,
    async run(scene) {
      const { a, b, traffic, recover } = scene;
      await killAndTakeOver(scene);
      a.reachesBucket(false);
      await a.start();
      await a.untilRole('active');
      traffic.sites = [a, b];
      await traffic.acknowledgedMore(2 * SOME);
      a.reachesBucket(true);
      await a.untilRole('stepped-down');
      await recover(b);
      await recover(b);
      return b;
    },
  },
  {
    name: 'take-over-kill',
    what: 'kill -9 the takeover after each of its steps, and during the rebuild',
    leavesItems: false,
    async run(scene) {
      const { a, b, traffic, recover, demand } = scene;
      traffic.sites = [a, b];
      let kills = 0;
      for (const line of [/^1\. /, /^2\. /, /^3\. /, /^4\. /, /^6 of 12 partitions/])
        kills += Number((await b.command(TAKE_OVER, line)).code === null);
      // A kill can come so late that the next run skips a step.
      demand(kills >= 4, `only ${kills} takeovers were killed`);
      await takeOver(b, scene);
      await recover(b);
      return b;
    },
  },
  {
    name: 'take-over-twice',
    what: 'two takeovers at once',
    leavesItems: false,
    async run(scene) {
      const { a, b, traffic, recover, demand } = scene;
      traffic.sites = [a, b];
      const results = await Promise.all([b.command(TAKE_OVER), b.command(TAKE_OVER)]);
      demand(
        results.some(({ code }) => code === 0),
        'neither takeover has ended well',
      );
      await b.untilRole('active');
      await traffic.acknowledgedMore(SOME);
      await recover(b);
      return b;
    },
  },
  {
    name: 'site-there-and-back',
    what: 'a takeover while both sites run, and the same in reverse',
    leavesItems: false,
    async run(scene) {
      const { a, b } = scene;
      await handOver(a, b, scene);
      await a.startAsStandbyOf(b);
      await handOver(b, a, scene);
      return a;
    },
  },
];

/** The red control: without `archive recover`, this scenario must lose items. */
export const NO_RECOVERY = { control: 'no-recovery', scenario: 'site-cut-off' } as const;
