/**
 * S27: a mistaken change is either rejected or harms only the resources that it names and their dependents, and the
 * operator is warned about any setting that has no effect. Checked only until another fault occurs, because that can
 * cause the same harm.
 */
import { type Configuration, resourceIdOf } from '@systole/cib';
import type { Law } from '../shared/law.ts';

/** The named resources and all resources that are colocated with or ordered after them. */
function withDependents(named: readonly string[], { constraints }: Configuration): ReadonlySet<string> {
  const affected = new Set(named);
  for (const id of affected) {
    for (const one of constraints) {
      if (one.kind === 'colocation' && one.primary === id && one.dependent !== undefined) affected.add(one.dependent);
      if (one.kind === 'order' && one.first === id && one.then !== undefined) affected.add(one.then);
    }
  }
  return affected;
}

export function mistakesAreContained(): Law {
  let isAttributable = true;
  let last: { readonly text: string; readonly affected: ReadonlySet<string> } | undefined;
  return {
    id: 'S27',
    statement: 'a mistaken change is rejected, or harms only the resources that it names',
    see: (event, world) => {
      if (event.type === 'quiet') isAttributable = false;
      if (event.type === 'fault')
        isAttributable &&= event.fault.kind === 'operator' && event.fault.command.type === 'mistake';
      if (!isAttributable) return undefined;
      if (event.type === 'mistake')
        last = { text: event.text, affected: withDependents(event.resources, event.configuration) };
      if (last === undefined) return undefined;
      switch (event.type) {
        case 'mistakeAnswered':
          if (!event.isAccepted) last = { ...last, affected: new Set() };
          return event.isSilentlyIgnored
            ? `"${last.text}" was accepted without a warning, and has no effect`
            : undefined;
        case 'power':
          return event.isOn
            ? undefined
            : `${world.nameOf(event.machine)} lost power after "${last.text}": ${event.why}`;
        case 'operation': {
          const disturbs =
            event.operation === 'stop' || event.operation === 'demote' || event.operation === 'migrate_to';
          if (!disturbs || last.affected.has(resourceIdOf(event.instance))) return undefined;
          return `${event.operation} of ${event.instance} on ${world.nameOf(event.machine)} after "${last.text}", which does not concern it`;
        }
        default:
          return undefined;
      }
    },
  };
}
