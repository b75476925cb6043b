/**
 * L8: no service stays down, and no primary stays without a replica, while a node that is out only for its turn could run it. Such a
 * node has quorum, is in the standby of its own `node reboot`, is not shutting down, and has working software.
 */
import { type Cib, resourceIdOf } from '@systole/cib';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { DEADTIME_MS, type Law, servicesOnMembers, type TrueWorld, wasSeen } from '../shared/law.ts';

/** Covers fencing, the grace period of an outage, and the standby checks. */
const RETURN_MS = 15_000;
/** After a cluster start, nothing can run anywhere for `dc-deadtime` while a node may still be booting. */
const awaitsBoot = (cib: Cib): boolean => cib.configuration.nodes.some(({ name }) => !wasSeen(cib, name));

export function neededNodesServe(): Law {
  const drained = new Set<number>();
  const quorate = new Set<number>();
  const broken = new Set<number>();
  /** For each machine, how many instances of each resource were running when its standby began. */
  const before = new Map<number, ReadonlyMap<string, number>>();
  const startedAt = new Map<number, number>();
  let waitsUntil = 0;
  let since = 0;

  const track = (event: WorldEvent, world: TrueWorld): void => {
    if (event.type === 'cib') {
      const { kind, node, restoresOnline } = event.cib.status.procedure ?? {};
      const isDrained = kind === 'reboot' && node === world.nameOf(event.machine) && restoresOnline === true;
      if (isDrained && !drained.has(event.machine)) before.set(event.machine, instancesIn(world));
      if (isDrained) waitsUntil = awaitsBoot(event.cib) ? (startedAt.get(event.machine) ?? 0) + DEADTIME_MS : 0;
      drained[isDrained ? 'add' : 'delete'](event.machine);
    } else if (event.type === 'daemonStarted') startedAt.set(event.machine, world.now);
    else if (event.type === 'seen' && event.seen.part === 'messaging' && event.seen.effect.type === 'quorum')
      quorate[event.seen.effect.state.state === 'held' ? 'add' : 'delete'](event.machine);
    else if (event.type === 'daemonEnded' || (event.type === 'reboot' && event.step === 'shutdown'))
      quorate.delete(event.machine);
    else if (event.type === 'reboot' && event.failsChecks === true) broken.add(event.machine);
    else if (event.type === 'fault' && event.fault.kind !== 'operator') {
      since = world.now;
      if (event.fault.kind === 'agent' && event.fault.fault.machine !== undefined)
        broken.add(event.fault.fault.machine);
    }
  };

  return {
    id: 'L8',
    statement: 'no service stays down while a node that is out only for its turn could run it',
    see: (event, world) => {
      track(event, world);
      const spare = drained.values().find((id) => quorate.has(id) && !broken.has(id) && !world.isPaused(id));
      const lack = spare === undefined ? undefined : lackOf(before.get(spare), world);
      if (spare === undefined || lack === undefined || world.now < waitsUntil) since = world.now;
      else if (world.now - since > RETURN_MS) return `${lack}, while ${world.nameOf(spare)} stays in standby`;
      return undefined;
    },
  };
}

function instancesIn(world: TrueWorld): ReadonlyMap<string, number> {
  const byResource = Map.groupBy(servicesOnMembers(world), ({ instance }) => resourceIdOf(instance));
  return new Map([...byResource].map(([id, { length }]) => [id, length]));
}

function lackOf(before: ReadonlyMap<string, number> | undefined, world: TrueWorld): string | undefined {
  const now = instancesIn(world);
  for (const { id, kind } of world.settings.resources) {
    const count = before?.get(id) ?? 0;
    if (count > 0 && !now.has(id)) return `${id} runs nowhere`;
    if (kind === 'promotable' && count > 2 && now.get(id) === 1) return `${id} has no replica`;
  }
  return undefined;
}
