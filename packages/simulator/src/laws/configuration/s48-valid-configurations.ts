/** S48: changes that are each valid never add up to an invalid configuration. */
import { checkChangedCib } from '@systole/cib/schema';
import type { Law } from '../shared/law.ts';

export function configurationStaysValid(): Law {
  /** S6 checks that the other members get the same result. */
  let lastEpoch: number | undefined;
  return {
    id: 'S48',
    statement: 'simultaneous changes never commit an invalid configuration',
    see: (event) => {
      if (event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { effect } = event.seen;
      if (effect.type !== 'cibChanged' || effect.before.configuration === effect.after.configuration) return undefined;
      if (effect.after.version.epoch === lastEpoch) return undefined;
      lastEpoch = effect.after.version.epoch;
      const checked = checkChangedCib(effect.before, effect.after);
      return checked.ok ? undefined : checked.error.map(({ path, message }) => `${path}: ${message}`).join('; ');
    },
  };
}
