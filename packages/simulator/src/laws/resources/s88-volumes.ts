/** S88: a service with a replicated volume loses no acknowledged write. S89: the volume never has two writers. */
import type { Law } from '../shared/law.ts';

export const volumeLaws = (): readonly Law[] => [
  {
    id: 'S89',
    statement: 'while one node writes to a replicated volume, no other node can',
    see: (event, world) =>
      event.type === 'written' && event.rivals[0] !== undefined
        ? `${world.nameOf(event.machine)} writes to the volume, and so can ${world.nameOf(event.rivals[0])}`
        : undefined,
  },
  {
    id: 'S88',
    statement: 'a service always finds the last write that it has acknowledged',
    see: (event, world) =>
      event.type === 'written' && event.found !== event.number - 1
        ? `write ${event.number - 1} was acknowledged, but the data on ${world.nameOf(event.machine)} ends with write ${event.found}`
        : undefined,
  },
];
