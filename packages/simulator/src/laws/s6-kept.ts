/**
 * S6: what a client was told is safe is in the CIB of every later quorate view, as long as one disk remembers it.
 *
 * With `two_node`, a change that one node acknowledged alone may be lost if the other has held quorum alone too: a split brain.
 *
 * A change that the disks of all who had it have lost need not be kept. Nor, with a quorum device, any once an operator has
 * said `quorum proceed`: that lets a node go on without the newest. Nor once a machine goes on with a device's vote whose copy has
 * been quorate in its place, and only in views of which the device has not heard (`docs/design/decisions/0015-acknowledged-alone.md`).
 */
import type { Cib } from '@systole/cib';
import { type ClusterSettings, hasDevice } from '../plan/settings.ts';
import { firstCopy, isCopy } from '../world/machines/machine-names.ts';
import type { Law } from './law.ts';
import { LastReports } from './last-reports.ts';

interface Acknowledged {
  readonly marker: string;
  readonly view: number;
  readonly at: number;
  /** The view had one member. */
  readonly isAlone: boolean;
}

/** So many acknowledged changes are looked for: the newest. */
const KEPT = 20;
/** The load leaves 40 markers in the CIB, in order of arrival. One that so many newer ones follow may have been pushed out. */
const PUSHED_OUT = 30;

const numberOf = (marker: string): number => Number(marker.slice(1));

export function kept(settings: ClusterSettings): Law {
  const lastReports = new LastReports();
  const cibs = new Map<number, Cib>();
  const checked = new Map<number, number>();
  let acknowledged: readonly Acknowledged[] = [];
  /** The last event was about to take something from a disk. */
  let mustLook = false;
  let isWaived = false;
  /** Machines whose copies have been quorate, and from which view on; until they have met all others, or the device knows. */
  const replaced = new Map<number, number>();
  /** With `two_node`: the machines that have held quorum alone since both last agreed on a CIB. */
  const wereAlone = new Map<number, number>();
  return {
    id: 'S6',
    statement: 'an acknowledged change is in the CIB of every later quorate view',
    see: (event, world) => {
      if (event.type === 'fault' && event.fault.kind === 'operator' && event.fault.command.type === 'quorumProceed')
        isWaived = hasDevice(settings);
      if (isWaived) return undefined;
      const lastReport = lastReports.see(event, world.now);
      if (event.type === 'seen' && event.seen.part === 'crm' && event.seen.effect.type === 'cibChanged') {
        cibs.set(event.daemon, event.seen.effect.after);
      }
      if (event.type === 'seen' && event.seen.part === 'messaging' && event.seen.effect.type === 'viewActive') {
        for (const [machine, view] of replaced) if (world.notedView() >= view) replaced.delete(machine);
      }
      if (event.type === 'daemonEnded') cibs.delete(event.daemon);
      if (mustLook) acknowledged = acknowledged.filter(({ marker }) => world.isOnDisk(`"${marker}"`));
      // A copy of a machine that is switched off for good takes its disk along.
      mustLook =
        (event.type === 'fault' && event.fault.kind === 'diskLoss') ||
        (event.type === 'daemonEnded' && isCopy(event.machine));
      if (event.type === 'acknowledged' && event.marker !== undefined) {
        const report = lastReports.all.find(({ machine }) => machine === event.machine);
        const [view, isAlone] = [report?.view?.number ?? 0, report?.members.length === 1];
        acknowledged = [...acknowledged.slice(1 - KEPT), { marker: event.marker, view, at: world.now, isAlone }];
        return undefined;
      }
      if (lastReport?.integrated === undefined || lastReport.quorum !== 'held') return undefined;
      const { daemon, machine, integrated, members } = lastReport;
      if (isCopy(machine)) replaced.set(machine - firstCopy, replaced.get(machine - firstCopy) ?? integrated.number);
      else if (members.length === settings.nodes) replaced.delete(machine);
      isWaived = hasDevice(settings) && replaced.has(machine);
      if (isWaived) return undefined;
      if (settings.quorum === 'twoNode' && members.length === 1) wereAlone.set(machine, integrated.number);
      if (wereAlone.size > 1) acknowledged = acknowledged.filter(({ isAlone }) => !isAlone);
      // A node that resumes after a pause still reports the old view of both nodes.
      if (members.length > 1 && integrated.number > Math.max(...wereAlone.values())) wereAlone.clear();
      const cib = cibs.get(daemon);
      if (cib === undefined || checked.get(daemon) === integrated.number) return undefined;
      checked.set(daemon, integrated.number);
      const present = cib.configuration.tags.map(({ id }) => id).filter((id) => /^m\d+$/.test(id));
      for (const { marker, view, at } of acknowledged) {
        // Views that a device has made quorate one after the other need not have growing numbers.
        const isLater = view < integrated.number || (hasDevice(settings) && at < lastReport.activeAt);
        if (!isLater || present.includes(marker)) continue;
        const newer = present.filter((each) => numberOf(each) > numberOf(marker)).length;
        if (newer >= PUSHED_OUT) continue;
        return `change ${marker}, acknowledged in view ${view}, is missing at ${world.nameOf(machine)} in quorate view ${integrated.number}`;
      }
      return undefined;
    },
  };
}
