/** S141: an acknowledged record of current copies is never lost or reverted, so each one descends from the one before. */
import type { Law } from '../shared/law.ts';

/** @param key That of a database's or a volume's record. */
export function recordsDescend(key: string): Law {
  /** Each record, with those that were sent to replace it. Any of them may have taken effect. */
  const successors = new Map<string, Set<string>>();
  let acknowledged: string | undefined;

  function leadsTo(from: string, to: string): boolean {
    const reached = new Set([from]);
    for (const record of reached) for (const next of successors.get(record) ?? []) reached.add(next);
    return reached.has(to);
  }

  return {
    id: 'S141',
    statement: 'an acknowledged record of current copies is replaced only by a writer that has seen it, or a later one',
    see: (event, world) => {
      if (event.type !== 'copiesReplaced' || event.resource !== key) return undefined;
      const { expected, record, isBinding, isFirst } = event;
      successors.getOrInsert(expected, new Set()).add(record);
      // A volume may have had a predecessor of the same name, which was removed with its record.
      if (isFirst) acknowledged = undefined;
      if (!isBinding) return undefined;
      if (acknowledged === undefined || leadsTo(acknowledged, expected)) acknowledged = record;
      // The acknowledgements of two writers can arrive in either order.
      else if (!leadsTo(record, acknowledged))
        return `${world.nameOf(event.machine)} has replaced ${expected}, although ${acknowledged} was acknowledged`;
      return undefined;
    },
  };
}
