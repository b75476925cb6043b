/**
 * S73: every partition has the address of a hot standby clone, and on a node that serves clients if it has one. A partition
 * that lacks a majority may leave it to a machine outside, and so may one in which no check passes.
 */
import { resourceIdOf } from '@systole/cib';
import { firstMachines } from '../../plan/machine-numbers.ts';
import { type ClusterSettings, serverOf } from '../../plan/settings.ts';
import { LastReports, tagText } from '../shared/last-reports.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

/** Time for a new view's CIB, probes and a start. No grace period, watchdog timeout or `dc-deadtime` fits into it. */
const ABSENT_MAX_MS = 4000;
/** A monitor interval and a check's timeout to notice, the same for the other nodes' checks, and the move. */
const STRANDED_MAX_MS = 17_000;
const CHECK_INTERVAL_MS = 250;

export function addressFollowsService({ resources, nodes }: ClusterSettings): readonly Law[] {
  const address = resources.find(({ follows }) => follows !== undefined);
  if (address === undefined) return [];
  const server = serverOf(resources, address.follows);
  const runs = (world: TrueWorld, machine: number, id: string): boolean =>
    world.running(machine).some((one) => resourceIdOf(one.instance) === id && one.state === 'started' && !one.isFailed);
  const lastReports = new LastReports();
  const faults: { readonly machine: number | undefined; readonly until: number }[] = [];
  const since = new Map<string, number>();
  /** For how long the condition has been true at every check. */
  const lasted = (key: string, isTrue: boolean, now: number): number => {
    if (!isTrue) since.delete(key);
    else if (!since.has(key)) since.set(key, now);
    return now - (since.get(key) ?? now);
  };
  const warmUpMs = resources.find(({ id }) => id === address.follows)?.warmUpMs ?? 0;
  let checkAt = Infinity;
  const see: Law['see'] = (event, world) => {
    const { now } = world;
    lastReports.see(event, now);
    if (event.type === 'fault' && event.fault.kind === 'agent')
      faults.push({ machine: event.fault.fault.machine, until: now + event.fault.forMs });
    if (event.type === 'fault') checkAt = Math.min(checkAt, now);
    if (event.type === 'quiet') checkAt = Infinity;
    if (now < checkAt) return undefined;
    checkAt = now + CHECK_INTERVAL_MS;
    const serves = (machine: number): boolean =>
      lasted(`up ${machine}`, runs(world, machine, server), now) > warmUpMs &&
      !faults.some((one) => now < one.until && (one.machine ?? machine) === machine);
    // The warm-up also begins again on a machine that is in no partition when its instance stops.
    for (const machine of firstMachines(nodes)) serves(machine);
    const active = lastReports.all.filter(({ isActive }) => isActive);
    for (const [tag, partition] of Map.groupBy(active, ({ view }) => view && tagText(view))) {
      const members = partition.map(({ machine }) => machine);
      const holders = members.filter((machine) => runs(world, machine, address.id));
      const serving = members.filter(serves);
      const names = members.map((machine) => world.nameOf(machine)).join(', ');
      const isOutside = firstMachines(nodes).some((one) => !members.includes(one) && runs(world, one, address.id));
      const working = members.filter((machine) => !world.isUnplugged(machine) && !world.isPaused(machine));
      const mayYield = (isOutside || working.length < members.length) && 2 * working.length <= nodes;
      const mayLack = holders.length === 0 && (mayYield || (serving.length === 0 && members.length < nodes));
      if (lasted(`absent ${tag}`, holders.length !== 1 && !mayLack, now) > ABSENT_MAX_MS)
        return `${address.id} has ${holders.length} copies in the partition of ${names}`;
      for (const machine of members) {
        const isIgnored = !mayLack && serving.includes(machine) && !holders.some((holder) => serving.includes(holder));
        if (lasted(`stranded ${tag} ${machine}`, isIgnored, now) > STRANDED_MAX_MS)
          return `${address.id} is on a node that does not serve, although ${world.nameOf(machine)} does`;
      }
    }
    return undefined;
  };
  return [{ id: 'S73', statement: 'the address of a hot standby clone follows an instance that serves', see }];
}
