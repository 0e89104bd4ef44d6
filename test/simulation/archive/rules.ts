// The rules of src/archiver/README.md that are checked at each call. A broken one does harm only if a further fault
// follows at the right moment, so a check of the items alone would need thousands of seeds to notice it.
import { FORGETTING_VERSION } from '../../../src/redis/data/data-version.ts';
import { metaKey } from '../../../src/redis/data/keys.ts';
import type { Actor, Call } from '../actor.ts';
import type { Deployment } from './deployment.ts';
import { mayEnter, rankOf, segmentNamed } from './disk.ts';
import { MAX_BUCKETS } from './plan.ts';
import { type Args, epochOf, type Step, stepsIn, type Sweep, Witness } from './witness.ts';

/** They need no state. */
const STATELESS = /^step:(state|report|endUpload|beginResize|moveEntries|finishResize)$/;
const CATCHES_UP = /^step:(erase|catalog|index|finish)$/;
const MOVES_MARK = /^step:(journaled|allowTrims|trim|swept|unfiled|forget)$/;
const MARKS = ['journaled', 'trimmed', 'cleared', 'unfiled', 'forgotten'];
const READS_ITEMS = /^redis:(xrange|hgetall|hscan)$/;

const baseOf = (name: string): string => name.slice(name.lastIndexOf('/') + 1).split(' ')[0] ?? '';

export class Rules {
  readonly witness: Witness;
  readonly #at: Deployment;
  /** The step, and the name of its segment. */
  readonly #accepted = new Set<string>();
  #hasResized = false;

  constructor(deployment: Deployment) {
    this.#at = deployment;
    this.witness = new Witness(deployment);
  }

  checkReport(actor: Actor, step: 'commit' | 'trim', name: string): void {
    if (!this.#accepted.has(`${actor.name} ${step} ${baseOf(name)}`))
      this.#violate('false-report', actor, `reports a ${step} of ${name} that Redis has refused`);
  }

  /** When the process has decided on the call. A fault can still delay it. */
  async before(call: Call): Promise<void> {
    const { kind, name, actor } = call;
    const seen = this.witness.seenBy(call);
    if (/^write:(items|journal)$/.test(kind) && seen.staleness !== null)
      this.#violate('stale-file', actor, `writes ${name} ${seen.staleness}`);
    const isRefused = (partition: number): boolean =>
      kind === 'write:journal' || (kind === 'write:items' && Number(name.split('/')[1]) === partition);
    if (seen.refusedUploads.values().some(isRefused))
      this.#violate('stale-file', actor, `writes ${name} although Redis has refused its upload`);
    if (!/^remove:(items|journal|erased)$/.test(kind)) return;
    const doubt = seen.sweep === undefined ? 'outside a sweep' : seen.sweep.doubt;
    if (doubt !== null) return this.#violate('deleted-in-doubt', actor, `deletes ${name} ${doubt}`);
    if (kind === 'remove:items') await this.#checkRemoval(call);
  }

  async after(call: Call, outcome: PromiseSettledResult<unknown>): Promise<void> {
    const { kind, name } = call;
    const seen = this.witness.seenBy(call);
    const steps = stepsIn(call, outcome);
    for (const step of steps) await this.#checkStep(call, step);
    if (CATCHES_UP.test(kind) && outcome.status === 'fulfilled') {
      if (seen.isOvertaken) this.#violate('stale-step', call.actor, `goes on with ${kind} after a refusal`);
      seen.isOvertaken = steps.length === 0;
    }
    this.witness.note(call, outcome, steps);
    if (READS_ITEMS.test(kind) && seen.setbacks !== undefined && seen.setbacks !== this.witness.setbacks)
      seen.staleness = 'with items that it has read after Redis had gone back';
    if (kind === 'write:journal' && seen.sweep?.hasCheckpointBegun === true) {
      seen.sweep.doubt = await this.#doubtOf(seen.sweep);
      seen.sweep.condemned = this.#at.disk.get(name)?.condemned ?? [];
    }
  }

  async #checkRemoval(call: Call): Promise<void> {
    const { name, actor } = call;
    const { sweep, files } = this.witness.seenBy(call);
    if (sweep?.condemned.includes(name) !== true)
      this.#violate('deleted-in-doubt', actor, `deletes ${name}, which its checkpoint does not name`);
    // After a loss, a file with items that Redis never had can go, too.
    if (!this.#at.disk.has(name) || this.witness.losses > 0) return;
    const [file, folder] = [segmentNamed(name), name.slice(0, name.lastIndexOf('/'))];
    if (mayEnter(file, await this.#at.catalog(Number(folder.split('/')[1]))))
      this.#violate('deleted-too-early', actor, `deletes ${name}, which a step can still put into the catalog`);
    // If a lost segment was copied back, another task of the process may have read it.
    const { everVanished, vanished, disk } = this.#at;
    const back = [...everVanished].filter((one) => !vanished.has(one) && disk.has(one));
    const others = [...files, ...back].filter((one) => one !== name && one.startsWith(folder)).map(segmentNamed);
    if (!others.some(({ after, last }) => after < file.last && file.after < last))
      this.#violate('deleted-in-doubt', actor, `deletes ${name}, and has read no other file of its range`);
  }

  /** When a checkpoint arrives. A catch-up before it can have taken the files that it names. */
  async #doubtOf({ epochs, setbacks }: Sweep): Promise<string | null> {
    if (setbacks !== this.witness.setbacks) return 'although Redis has gone back before its checkpoint';
    for (const [partition, epoch] of epochs) {
      const [round] = await this.#at.counts(partition, 'round');
      if (epochOf(Number(round)) !== epoch) return 'although Redis has caught up before its checkpoint';
    }
    return null;
  }

  async #checkStep(call: Call, { args, isAccepted, isOfCatchUp, status }: Step): Promise<void> {
    const { kind, actor } = call;
    const [seen, now] = [this.witness.seenBy(call), this.witness.partition(args.partition)];
    if (now.isCatchingUp && (status === 'current' || !(isOfCatchUp || STATELESS.test(kind))))
      this.#violate('stale-step', actor, `runs ${kind} during a catch-up`);
    if (/^step:(begin|finish)Resize$/.test(kind) && isAccepted) await this.#checkResize(call, args);
    if (STATELESS.test(kind)) return;
    if (this.#hasResized) await this.#checkBuckets(call, args);
    const change = this.witness.changeSince(actor, args.partition, isOfCatchUp ? 'behind' : args.round);
    if (change !== null) this.#violate('stale-step', actor, `runs ${kind} after ${change}`);
    if (isOfCatchUp) return this.#checkPlan(call, args);
    if (kind === 'step:swept' && seen.sweep?.epochs.get(args.partition) !== epochOf(args.round))
      this.#violate('stale-step', actor, 'ends a sweep that began before a catch-up');
    if (!isAccepted) return;
    if (kind === 'step:beginUpload' && (args.readMs ?? Infinity) < now.fenceMs)
      this.#violate('stale-step', actor, 'begins an upload that was prepared before a fence');
    if (args.member !== undefined)
      this.#accepted.add(`${actor.name} ${kind === 'step:trim' ? 'trim' : 'commit'} ${baseOf(args.member)}`);
    if (MOVES_MARK.test(kind)) await this.#checkMarks(call, args);
    // A catch-up allows them by itself.
    if (/^step:(trim|allowTrims)$/.test(kind) && !this.#at.isReadByInstance && this.witness.losses === 0)
      this.#violate('trimmed-in-doubt', actor, `runs ${kind} before an instance has read the archive`);
    if (kind === 'step:trim') await this.#checkTrim(call, args);
  }

  /** The latest request wins, and a number comes into use only when all entries are where it has them. */
  async #checkResize({ kind, actor }: Call, { partition }: Args): Promise<void> {
    this.#hasResized = true;
    const now = this.witness.partition(partition);
    const fields = await this.#at.counts(partition, 'resizes', 'resizeTo', 'buckets');
    const [resizes = 0, to = 0, buckets = 0] = fields.map(Number);
    const rank = resizes * MAX_BUCKETS + to;
    if (rank < now.resizeRank) this.#violate('stale-step', actor, `runs ${kind} after a later request`);
    now.resizeRank = rank;
    for (const bucket of buckets > 0 ? await this.#at.misplacing(partition, buckets) : [])
      this.#violate('stale-step', actor, `puts ${buckets} buckets into use, and bucket ${bucket} has other entries`);
  }

  async #checkBuckets({ kind, actor }: Call, { partition, buckets }: Args): Promise<void> {
    const [inUse] = await this.#at.counts(partition, 'buckets');
    if (Number(inUse ?? buckets) !== buckets)
      this.#violate('stale-step', actor, `runs ${kind} with ${buckets} buckets, and the index has ${inUse}`);
  }

  async #checkPlan(call: Call, { partition, last, members }: Args): Promise<void> {
    if (members === undefined) return;
    const end = members.map(segmentNamed).at(-1)?.last ?? 0n;
    const [sealed] = await this.#at.counts(partition, 'sealed');
    if (last === undefined && rankOf(sealed ?? '0-0') > end)
      this.#violate('catalog-marks', call.actor, `writes a catalog that ends before the sealed ${sealed}`);
    const { filesOfPlan, diskOfPlan } = this.witness.seenBy(call);
    const named = filesOfPlan.flatMap((name) => this.#at.disk.get(name)?.condemned ?? []);
    // A deleted segment stays in the catalog as a lost one, if no other file has its range.
    const condemned = new Set(named.filter((name) => diskOfPlan.includes(name)).map(baseOf));
    for (const name of members.map(baseOf).filter((one) => condemned.has(one)))
      this.#violate('took-condemned', call.actor, `puts ${name} into the catalog, which a sweep may delete`);
  }

  async #checkMarks({ kind, actor }: Call, { partition }: Args): Promise<void> {
    const now = this.witness.partition(partition);
    const marks = (await this.#at.counts(partition, ...MARKS)).map((id) => rankOf(id ?? '0-0'));
    for (const name of MARKS.filter((_, i) => (marks[i] ?? 0n) < (now.marks[i] ?? 0n)))
      this.#violate('catalog-marks', actor, `moves ${name} back with ${kind}`);
    now.marks = marks;
    if (marks.at(-1) === 0n) return;
    const version = await this.#at.server.client.hget(metaKey(this.#at.keyspace, partition), 'version');
    if (Number(version) % 1_000 < FORGETTING_VERSION)
      this.#violate('catalog-marks', actor, `has forgotten items, and the format is ${version}`);
  }

  async #checkTrim(call: Call, { partition, last = '' }: Args): Promise<void> {
    const { files, knowsOfLoss } = this.witness.seenBy(call);
    const doubt = (text: string): void => this.#violate('trimmed-in-doubt', call.actor, `trims ${text}`);
    const { name = '' } = (await this.#at.catalog(partition)).find((one) => one.last >= rankOf(last)) ?? {};
    if (!files.has(name)) doubt(`the items of ${name}, which it has not read`);
    if (knowsOfLoss) doubt('although it knows of a lost segment');
  }

  #violate(kind: string, actor: Actor, text: string): void {
    this.#at.story.violate(kind, `${actor.name} ${text}`);
  }
}
