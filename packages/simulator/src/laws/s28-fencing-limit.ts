/**
 * S28: a configuration error fences at most one node.
 *
 * It counts the orders to fence a member for a stop that exited with "not configured". The members remember the first
 * failure only in memory, so the count starts again if no daemon of the DC's partition has been running since then. It also starts
 * again when the fault ends.
 */
import type { Law } from './law.ts';

interface Order {
  readonly target: string;
  readonly incarnation: number | undefined;
  /** The daemon that gave it, which knew of the failure. */
  readonly daemon: number;
  readonly at: number;
}

export function fencesOneAtMost(): Law {
  const first = new Map<string, Order>();
  /** By daemon: the resource whose stop it has just reported as the reason to fence. */
  const reasons = new Map<number, string>();
  /** By daemon, the time since which it has held quorum without a break. */
  const quorateSince = new Map<number, number>();
  const faultEnds = new Map<string, number>();
  return {
    id: 'S28',
    statement: 'a configuration error fences at most one node',
    see: (event, world) => {
      if (event.type === 'fault' && event.fault.kind === 'agent' && event.fault.fault.kind === 'misconfigured') {
        const { resource } = event.fault.fault;
        const end = faultEnds.get(resource) ?? 0;
        if (end <= world.now) first.delete(resource);
        faultEnds.set(resource, Math.max(end, world.now + event.fault.forMs));
      }
      if (event.type === 'daemonEnded') quorateSince.delete(event.daemon);
      if (event.type !== 'seen') return undefined;
      const { daemon, seen } = event;
      if (seen.part === 'messaging' && seen.effect.type === 'quorum') {
        if (seen.effect.state.state !== 'held') quorateSince.delete(daemon);
        else if (!quorateSince.has(daemon)) quorateSince.set(daemon, world.now);
      }
      if (seen.part !== 'crm') return undefined;
      const { effect } = seen;
      if (effect.type === 'report' && effect.event === 'fencing.requested') {
        const resource = /the stop of ([^:\s]+)\S* failed/.exec(effect.text)?.[1];
        if (resource !== undefined && effect.text.includes('failed: not configured')) reasons.set(daemon, resource);
      }
      const resource = reasons.get(daemon);
      if (effect.type !== 'fence' || resource === undefined) return undefined;
      reasons.delete(daemon);
      const { target, incarnation } = effect;
      const earlier = first.get(resource);
      const isRemembered = earlier !== undefined && (quorateSince.get(daemon) ?? Infinity) <= earlier.at;
      if (!isRemembered) first.set(resource, { target, incarnation, daemon, at: world.now });
      if (!isRemembered || (earlier.target === target && earlier.incarnation === incarnation)) return undefined;
      return `${target} is fenced for the misconfigured ${resource}, for which ${earlier.target} was fenced already`;
    },
  };
}
