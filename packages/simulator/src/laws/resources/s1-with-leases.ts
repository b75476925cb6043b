/**
 * S1 for a service that fails over on a lease. It allows exactly what the option gives up: the copy on a paused machine remains until
 * that resumes, and the old volume remains a primary, which S89 keeps from writing.
 */
import type { ClusterSettings } from '../../plan/settings.ts';
import { volumeIds } from '../../plan/volumes.ts';
import type { WorldEvent } from '../../reporting/world-event.ts';
import type { Law } from '../shared/law.ts';

type ServiceChange = Extract<WorldEvent, { type: 'service' }>;

/** How long a machine that has resumed may take to run its guard. */
const GUARD_MS = 200;

export function allowingLeases({ fastFailoverMs, resources }: ClusterSettings, law: Law): Law {
  if (fastFailoverMs === undefined) return law;
  const leased = resources.find(({ id }) => id === volumeIds.name)?.members ?? [];
  const copies = new Map<string, ServiceChange>();
  const pausedAt = new Map<number, number>();
  return {
    ...law,
    see: (event, world) => {
      const isLeased = event.type === 'service' && leased.includes(event.resource);
      if (isLeased && event.after === 'stopped') copies.delete(`${event.machine} ${event.identity}`);
      else if (isLeased) copies.set(`${event.machine} ${event.identity}`, event);
      for (const { machine } of copies.values()) {
        if (world.isPaused(machine)) pausedAt.set(machine, Infinity);
        else if (pausedAt.get(machine) === Infinity) pausedAt.set(machine, world.now);
      }
      const awake = [...copies.values()].filter(({ machine }) => world.now > (pausedAt.get(machine) ?? 0) + GUARD_MS);
      const nodes = new Set(awake.map(({ machine }) => world.nameOf(machine)));
      if (nodes.size > 1) return `${volumeIds.name} runs on ${[...nodes].join(' and ')} at the same time`;
      const isVolume = event.type === 'service' && event.resource === volumeIds.primitive;
      return isLeased || isVolume ? undefined : law.see(event, world);
    },
  };
}
