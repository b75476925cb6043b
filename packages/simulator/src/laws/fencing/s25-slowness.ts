/**
 * S25: a healthy node is never fenced, and a healthy service is never stopped, because a machine is slow.
 *
 * A node counts as healthy even if its disk is slow, hung, read-only or full, or its name server is down. The law
 * applies from the first fault for as long as nothing else could be the cause: at most one disk is bad, and nodes
 * crash, lose power or leave one at a time in a cluster that is designed to survive that. No healthy node may then be
 * reset, be dropped from a healthy node's view, or lose quorum. Until a node fails, no service in an idle cluster may
 * stop.
 */
import type { Fault } from '../../plan/fault.ts';
import { firstMachines } from '../../plan/machine-numbers.ts';
import { type ClusterSettings, hasDevice } from '../../plan/settings.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import { machineName } from '../../world/machines/machine-names.ts';
import { nodeIdOf } from '@systole/kernel';
import { LastReports } from '../shared/last-reports.ts';
import type { Law, TrueWorld } from '../shared/law.ts';

const survivesOneFailure = (settings: ClusterSettings): boolean =>
  hasDevice(settings) || settings.quorum === 'twoNode' || settings.nodes >= 3;

export function slownessIsHarmless(settings: ClusterSettings): Law {
  const lastReports = new LastReports();
  const failed = new Set<number>();
  let badDisk: number | undefined;
  let phase: 'before' | 'applies' | 'over' = 'before';
  let isStopped = false;

  const isHealthy = (machine: number): boolean => machine <= settings.nodes && !failed.has(machine);

  /** Every node is a member with quorum, and the cluster has finished recovering. */
  const isWhole = (): boolean =>
    isStopped &&
    lastReports.all.length === settings.nodes &&
    lastReports.all.every(({ quorum, members }) => quorum === 'held' && members.length === settings.nodes);

  /** Records the fault. Returns false if it could legitimately cause an outage. */
  const isTolerated = (fault: Fault): boolean => {
    switch (fault.kind) {
      case 'diskSlow':
      case 'diskHung':
      case 'diskReadOnly':
      case 'diskFull':
        badDisk ??= fault.node;
        return badDisk === fault.node;
      case 'dnsDown':
        return true;
      case 'crash':
      case 'power':
      case 'leave': {
        const isAlone = isWhole();
        failed.add(fault.node);
        isStopped = false;
        return isAlone && survivesOneFailure(settings);
      }
      default:
        return false;
    }
  };

  const harmIn = (event: WorldEvent, world: TrueWorld): string | undefined => {
    if (!('machine' in event) || !isHealthy(event.machine)) return undefined;
    const name = world.nameOf(event.machine);
    if (event.type === 'power' && !event.isOn) return `${name} is healthy and goes down: ${event.why}`;
    if (event.type === 'service' && event.after === 'stopping' && failed.size === 0 && isStopped)
      return `${event.instance} is stopped on ${name}, though no node has failed`;
    if (event.type !== 'seen' || event.seen.part !== 'messaging') return undefined;
    const { effect } = event.seen;
    if (effect.type === 'quorum' && effect.state.state === 'lost')
      return `${name} is healthy and loses quorum: ${effect.state.reason}`;
    if (effect.type !== 'view') return undefined;
    const machines = firstMachines(settings.nodes);
    const dropped = machines
      .filter(isHealthy)
      .find((machine) => effect.departed.some(({ node }) => node === nodeIdOf(machineName(machine))));
    return dropped === undefined ? undefined : `${name} drops ${world.nameOf(dropped)}, which is healthy`;
  };

  return {
    id: 'S25',
    statement: 'a healthy node is never fenced, and a healthy service never stopped, because a machine is slow',
    see: (event, world) => {
      if (phase === 'over') return undefined;
      lastReports.see(event, world.now);
      if (event.type === 'fault') phase = isTolerated(event.fault) ? 'applies' : 'over';
      if (event.type === 'quiet') phase = 'over';
      const harm = phase === 'applies' ? harmIn(event, world) : undefined;
      if (event.type === 'seen' && event.seen.part === 'crm') {
        const { effect } = event.seen;
        if (effect.type === 'report' && effect.event === 'cluster.settled') isStopped = true;
      }
      return harm;
    },
  };
}
