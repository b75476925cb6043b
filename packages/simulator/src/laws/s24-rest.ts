/**
 * S24: a DC rests only when nothing is left to do. Its periodic look at the cluster comes after 15 s here, and makes up for a
 * question that was not asked; with the default it would come after 15 minutes.
 */
import type { Cib } from '@systole/cib';
import { type Epoch, epoch } from '@systole/kernel';
import { schedule, type TransitionAction } from '@systole/pe';
import type { Law } from './law.ts';

interface Rest {
  /** When the policy engine was last asked, by the daemon's wall clock. */
  askedAt: Epoch;
  /** Its last transition has done all that it was to do. */
  wasComplete: boolean;
  /** It has rested until its periodic look. */
  isLookingAgain: boolean;
  /** What that look has found, and would have been found before. */
  left: readonly string[];
}

/** Old records may be cleared a second time, when later ones have come: nobody waits for that. */
const isWork = ({ kind, operation }: TransitionAction): boolean =>
  kind !== 'pseudo' && operation !== 'clear_failcount' && operation !== 'delete';

/** Work waits for its end; and while its source cannot tell of that, its target stops what may arrive at each look. */
const hasMigrationUnderWay = ({ status }: Cib): boolean =>
  status.nodes.some(({ history }) =>
    history.some(({ operations }) => operations.some((one) => one.operation === 'migrate_to' && one.status === -1)),
  );

export function restsWhenDone(): Law {
  const rests = new Map<number, Rest>();
  return {
    id: 'S24',
    statement: 'what a DC finds to do at its periodic look was not to be done when it came to rest',
    see: (event, world) => {
      if (event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { effect } = event.seen;
      const rest = rests.get(event.daemon) ?? { askedAt: epoch(0), wasComplete: true, isLookingAgain: false, left: [] };
      rests.set(event.daemon, rest);
      if (effect.type === 'schedule') {
        const isSuspect = rest.isLookingAgain && rest.wasComplete && !hasMigrationUnderWay(effect.cib);
        const actions = isSuspect ? schedule(effect.cib, { now: rest.askedAt }).transition.actions : [];
        rest.left = actions.filter(isWork).map(({ key, node }) => `${key} on ${node}`);
        rest.askedAt = effect.at;
        rest.isLookingAgain = false;
      }
      if (effect.type !== 'report') return undefined;
      if (
        effect.event === 'controller.state' &&
        effect.fields['from'] === 'dc.idle' &&
        effect.fields['on'] === 'recheck'
      )
        rest.isLookingAgain = true;
      if (effect.event === 'transition.ended') rest.wasComplete = effect.fields['outcome'] === 'complete';
      const isLate = effect.event === 'transition.started' && rest.left.length > 0 && effect.fields['actions'] !== 0;
      return isLate
        ? `${world.nameOf(event.machine)} has rested before ${rest.left.slice(0, 8).join(', ')}`
        : undefined;
    },
  };
}
