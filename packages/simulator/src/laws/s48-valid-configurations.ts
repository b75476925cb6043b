/** S48: changes that are each valid never add up to an invalid configuration. It is checked from the first `clash` on. */
import { checkChangedCib } from '@systole/cib/schema';
import type { Law } from './law.ts';

export function configurationStaysValid(): Law {
  let isChecked = false;
  return {
    id: 'S48',
    statement: 'simultaneous changes never commit an invalid configuration',
    see: (event) => {
      isChecked ||= event.type === 'fault' && event.fault.kind === 'operator' && event.fault.command.type === 'clash';
      if (!isChecked || event.type !== 'seen' || event.seen.part !== 'crm') return undefined;
      const { effect } = event.seen;
      if (effect.type !== 'cibChanged' || effect.before.configuration === effect.after.configuration) return undefined;
      const checked = checkChangedCib(effect.before, effect.after);
      return checked.ok ? undefined : checked.error.map(({ path, message }) => `${path}: ${message}`).join('; ');
    },
  };
}
