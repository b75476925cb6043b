/** S30: a change that was reported to the client as refused never appears in any node's CIB. */
import type { Law } from '../shared/law.ts';

export function refusedIsAbsent(): Law {
  const refused = new Map<string, string>();
  /** Markers that some node has applied, with the first such node. */
  const applied = new Map<string, string>();
  const verdict = (marker: string): string | undefined =>
    refused.has(marker) && applied.has(marker)
      ? `change ${marker} was refused (${refused.get(marker)}), but ${applied.get(marker)} has applied it`
      : undefined;
  return {
    id: 'S30',
    statement: 'a refused change is never applied',
    see: (event, world) => {
      if (event.type === 'changeRefused') {
        refused.set(event.marker, event.reason);
        return verdict(event.marker);
      }
      if (event.type !== 'cib' || !event.isConfiguration) return undefined;
      for (const { id } of event.cib.configuration.tags) {
        if (applied.has(id)) continue;
        applied.set(id, world.nameOf(event.machine));
        if (refused.has(id)) return verdict(id);
      }
      return undefined;
    },
  };
}
