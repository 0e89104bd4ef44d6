// Looks for older versions that came without a mark, and for items that were skipped without a reason.
import { BURSTING, MARKING, type VersionJournal } from '../journal/version-journal.ts';
import type { FindingList } from './findings.ts';

export function checkVersions({ saved, copies }: VersionJournal, found: FindingList): void {
  for (const [name, copy] of copies) {
    const deliveriesOf = Map.groupBy(copy.deliveries, ({ object }) => object);
    const confirmationsOf = Map.groupBy(copy.confirmations, ({ object }) => object);
    for (const { object, version } of copy.early ?? [])
      found.add('early', () => ({ what: `version ${version} of ${object} came too early in ${name}` }));
    const skipsOf = Map.groupBy(copy.skips ?? [], ({ object }) => object);
    for (const [object, versions] of saved) {
      const [deliveries, confirmations] = [deliveriesOf.get(object) ?? [], confirmationsOf.get(object) ?? []];
      const higherThan = (version: number) => confirmations.filter((one) => one.version > version);
      const add = (kind: 'steppedBack' | 'suppressed' | 'undelivered', version: number, what: string): void =>
        found.add(kind, () => ({ what: `version ${version} of ${object} ${what} in ${name}` }));

      for (const { version, freshness, askedAtMs, atMs } of deliveries) {
        const isMarked = freshness === 'outdated';
        const isOvertaken = higherThan(version).some(({ doneAtMs }) => doneAtMs < askedAtMs);
        if (isOvertaken && (!isMarked || name !== MARKING)) add('steppedBack', version, `came as ${freshness}`);
        if (isMarked && !higherThan(version).some(({ toldAtMs }) => toldAtMs < atMs))
          add('suppressed', version, 'was marked');
      }
      for (const { version, atMs } of skipsOf.get(object) ?? [])
        if (!higherThan(version).some(({ toldAtMs }) => toldAtMs < atMs)) add('suppressed', version, 'was skipped');
      for (const [i, version] of versions.entries()) {
        if (confirmations.some((one) => one.version === version)) continue;
        // If it never came, it was skipped before the first delivery of a later item, unless that has overtaken it.
        const hasCome = deliveries.some((one) => one.version === version);
        const later = hasCome || name === BURSTING ? [] : versions.slice(i + 1);
        const skippedByMs = Math.min(
          ...deliveries.filter((one) => later.includes(one.version)).map(({ atMs }) => atMs),
        );
        if (name === MARKING) add('undelivered', version, 'was never done');
        else if (!higherThan(version).some(({ toldAtMs }) => toldAtMs < skippedByMs))
          add('suppressed', version, 'was skipped');
      }
      const written = copy.written.get(object) ?? -1;
      if (versions.some((version) => version > written)) add('steppedBack', written, 'was written last');
    }
  }
}
