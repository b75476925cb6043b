/**
 * S7 and S8: fencing is requested only with quorum, and is reported as successful only if the machine actually lost
 * power.
 */
import type { FenceFault } from '../../plan/fault.ts';
import { byDisks } from '../../configuration/cluster-configuration.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { Law } from '../shared/law.ts';
import { LastReports } from '../shared/last-reports.ts';

export function fencingNeedsQuorum(): Law {
  const lastReports = new LastReports();
  return {
    id: 'S7',
    statement: 'only a node with quorum requests fencing',
    see: (event, world) => {
      const lastReport = lastReports.see(event, world.now);
      if (event.type !== 'seen' || event.seen.part !== 'crm' || event.seen.effect.type !== 'fence') return undefined;
      if (lastReport === undefined || lastReport.quorum === 'held' || event.seen.effect.action === 'on')
        return undefined;
      if (lastReport.quorum === 'lost' && world.settings.noQuorumPolicy === 'ignore') return undefined;
      return `${world.nameOf(event.machine)} requests fencing of ${event.seen.effect.target} while its quorum is ${lastReport.quorum}`;
    },
  };
}

export function fencedMeansOff(): Law {
  const ordered = new Map<string, number>();
  const lastOff = new Map<number, number>();
  const running = new Map<number, Set<string>>();
  let miswired: FenceFault | undefined;
  return {
    id: 'S8',
    statement: 'fencing is reported as successful only if the machine has been off since it was requested',
    see: (event, world) => {
      if (event.type === 'fault' && event.fault.kind === 'fence' && event.fault.fault.kind === 'miswired')
        miswired = event.fault.fault;
      // A power-on event also proves that the machine was off until now.
      if (event.type === 'power') lastOff.set(event.machine, world.now);
      if (event.type === 'service') {
        const here = running.get(event.machine) ?? new Set<string>();
        running.set(event.machine, here);
        if (event.after === 'stopped') here.delete(event.identity);
        else here.add(event.identity);
      }
      if (event.type !== 'seen') return undefined;
      const { seen, daemon } = event;
      if (seen.part === 'crm' && seen.effect.type === 'fence')
        ordered.set(`${daemon}/${seen.effect.requestId}`, world.now);
      const reported = believed(seen);
      if (reported === undefined) return undefined;
      const { requestId, action, target, devices } = reported;
      const orderedAt = ordered.get(`${daemon}/${requestId}`);
      const machine = world.machineOf(target);
      if (action === 'on' || machine === undefined || orderedAt === undefined) return undefined;
      if (miswired?.node === machine && devices.includes(miswired.device)) return undefined; // see S52
      // A watchdog does not reset a node that has lost quorum and runs nothing, which is equivalent to being off. The
      // same holds for a node that rebooted or shut down gracefully while its disk message was pending.
      const isSpared = devices.includes('watchdog') || devices.includes(byDisks);
      if (isSpared && (running.get(machine)?.size ?? 0) === 0) return undefined;
      if (!world.isPowered(machine) || (lastOff.get(machine) ?? -1) >= orderedAt) return undefined;
      return `${world.nameOf(event.machine)} considers ${target} fenced, but it has had power since the request`;
    },
  };
}

/** A successful fencing, as reported by the fencer or announced to the cluster by the controller. */
function believed(seen: Extract<WorldEvent, { type: 'seen' }>['seen']): Fenced | undefined {
  if (seen.part === 'stonith' && seen.effect.type === 'fenceEnded')
    return seen.effect.outcome === 'ok' ? seen.effect : undefined;
  if (seen.part !== 'crm' || seen.effect.type !== 'send') return undefined;
  return seen.effect.message.type === 'fenced' ? seen.effect.message : undefined;
}

interface Fenced {
  readonly requestId: string;
  readonly target: string;
  readonly action: string;
  readonly devices: readonly string[];
}
