/**
 * S10: each view has exactly one DC, which is one of its members, and only the DC plans transitions and requests
 * fencing.
 */
import { firstCopy, machineName } from '../../world/machines/machine-names.ts';
import type { Law } from '../shared/law.ts';
import { LastReports, tagText } from '../shared/last-reports.ts';

export function oneDc(): Law {
  const lastReports = new LastReports();
  const dcOf = new Map<string, string>();
  return {
    id: 'S10',
    statement: 'each view has one DC, and only the DC plans',
    see: (event, world) => {
      const lastReport = lastReports.see(event, world.now);
      if (event.type !== 'seen' || event.seen.part !== 'crm' || lastReport?.view === undefined) return undefined;
      const { effect } = event.seen;
      const nodeName = world.nameOf(event.machine);
      if (effect.type === 'integrated' && effect.number === lastReport.view.number) {
        const key = tagText(lastReport.view);
        const known = dcOf.get(key);
        dcOf.set(key, effect.dc);
        if (known !== undefined && known !== effect.dc)
          return `view ${lastReport.view.number} has DC ${effect.dc} at ${nodeName}, and ${known} elsewhere`;
      }
      const isPlanning = effect.type === 'schedule' || (effect.type === 'fence' && effect.client === 'te');
      // During a view change the old view's last messages are still being processed. Anything planned then is discarded
      // with the view.
      const { integrated } = lastReport;
      if (isPlanning && integrated !== undefined && integrated.dc !== machineName(event.machine % firstCopy))
        return `${nodeName} plans, but ${integrated.dc} is its DC`;
      return undefined;
    },
  };
}
