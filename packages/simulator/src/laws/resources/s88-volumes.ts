/**
 * S88: a service with a replicated volume loses no acknowledged write. S89: the volume never has two writers. S99: a copy that
 * was rolled back does not count until it has been repaired.
 */
import type { Law } from '../shared/law.ts';

export const volumeLaws = (isStrict: boolean): readonly Law[] => [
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
    statement:
      'a service always finds the last write that it has acknowledged, and a strict volume acknowledges none alone',
    see: (event, world) => {
      if (event.type !== 'written') return undefined;
      const node = world.nameOf(event.machine);
      if (isStrict && event.isAlone) return `${node} has acknowledged write ${event.number} without its peer`;
      return event.found === event.number - 1
        ? undefined
        : `write ${event.number - 1} was acknowledged, but the data on ${node} ends with write ${event.found}`;
    },
  },
  {
    id: 'S99',
    statement: 'a copy that was rolled back is not reported as in sync until it has its writes again',
    see: (event, world) =>
      event.type === 'copyInSync' && event.has < event.had
        ? `the copy on ${world.nameOf(event.machine)} is reported as in sync, but has lost write ${event.has + 1}`
        : undefined,
  },
];
