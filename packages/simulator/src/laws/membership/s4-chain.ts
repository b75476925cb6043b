/**
 * S4: quorate views form a chain: their numbers increase, and each shares a member with its predecessor. A view that
 * has been lost from the disks of all its members does not constrain later ones. `quorum force` replaces the shared
 * member with the operator's word that all members of the last view are gone.
 */
import { nodeIdOf } from '@systole/kernel';
import type { ViewTag } from '@systole/messaging';
import { machineName } from '../../world/machines/machine-names.ts';
import type { Law } from '../shared/law.ts';
import { LastReports, tagText } from '../shared/last-reports.ts';

export function chain(): Law {
  const lastReports = new LastReports();
  const known = new Set<string>();
  let last: { readonly tag: ViewTag; readonly members: readonly number[] } | undefined;
  /** Nodes that have lost their membership record since the last quorate view. */
  const forgetful = new Set<number>();
  /** Nodes without which the operator has forced quorum since the last quorate view. */
  const overridden = new Set<number>();
  return {
    id: 'S4',
    statement: 'quorate views are ordered by number, and consecutive ones share a member',
    see: (event, world) => {
      const lastReport = lastReports.see(event, world.now);
      if (event.type === 'fault' && event.fault.kind === 'diskLoss' && event.fault.record !== 'cib')
        forgetful.add(nodeIdOf(machineName(event.fault.node)));
      if (event.type === 'roster' && event.isForced === true) overridden.add(nodeIdOf(machineName(event.machine)));
      if (event.type !== 'seen' || event.seen.part !== 'messaging' || event.seen.effect.type !== 'quorum')
        return undefined;
      if (lastReport?.view === undefined || lastReport.quorum !== 'held') return undefined;
      if (lastReport.exclusiveAt === undefined && world.settings.spares !== undefined) return undefined; // two-node mode
      const { view: tag, members } = lastReport;
      if (known.has(tagText(tag))) return undefined;
      known.add(tagText(tag));
      const before = last;
      last = { tag, members };
      const isHistoryLost =
        before?.members.every((member) => forgetful.has(member)) === true &&
        !world.isOnDisk(`"lineage":${before.tag.number},`);
      const isOverridden = before?.members.every((member) => overridden.has(member)) === true;
      forgetful.clear();
      overridden.clear();
      if (before === undefined || isHistoryLost) return undefined;
      if (tag.number <= before.tag.number)
        return `view ${tag.number} becomes quorate at ${world.nameOf(event.machine)} after view ${before.tag.number}`;
      if (isOverridden || members.some((member) => before.members.includes(member))) return undefined;
      return `quorate view ${tag.number} shares no member with quorate view ${before.tag.number}`;
    },
  };
}
