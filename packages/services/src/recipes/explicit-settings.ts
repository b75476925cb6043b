/** A recipe's cluster properties and policies are only defaults: they never override what the operator has set. */
import { type AttributeSet, type Configuration, fenceDevicesIn } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { readValue, withValue } from '@systole/language/model/values';
import { fitted } from './fitted.ts';

/** Meta attributes that recipes set without having a parameter for them. */
const policies = ['self-healing', 'prevent-external-start', 'priority'];

const valuesOf = (sets: readonly AttributeSet[], name: string): readonly (string | undefined)[] =>
  sets.flatMap(({ pairs }) => pairs.filter((pair) => pair.name === name).map(({ value }) => value));

/** A delay on a fence device already decides which node wins a split brain. */
const isDecided = ({ options, resources }: Configuration, property: string): boolean =>
  valuesOf(options, property).length > 0 ||
  (property === 'priority-fencing-delay' &&
    fenceDevicesIn(resources).some(({ parameters }) =>
      ['pcmk_delay_base', 'pcmk_delay_max', 'delay'].some((name) =>
        valuesOf(parameters, name).some((value = '') => !/^0+[a-z]*$/.test(value)),
      ),
    ));

/** Removes the `property` statements about which the operator has already decided. */
const withoutDecidedProperties = (base: Configuration, text: string): string =>
  text
    .split('\n')
    .filter((line) => !isDecided(base, /^property ([\w-]+)=\S+$/.exec(line)?.[1] ?? ''))
    .join('\n');

/** Applies a recipe's statements. Throws if they conflict with the configuration. */
export function withRecipe(base: Configuration, name: string, text: string): Configuration {
  const before = new Draft(base);
  const [taken] = [...text.matchAll(/^(?:primitive|group|clone|colocation|order|location) (\S+)/gm)].flatMap(
    ([, id = '']) => before.find(id)?.id ?? [],
  );
  if (taken !== undefined)
    throw new SystoleError(
      'refused',
      `${taken} already exists. ${name.startsWith('fence-') ? 'To change it' : 'For another service, choose a name with id=NAME. To change the existing one'}, run: ${sh`systole configure edit ${taken}`}`,
    );
  const draft = new Draft(fitted(base, name, withoutDecidedProperties(base, text)));
  for (const { id, kind } of draft.items) {
    if (!['primitive', 'group', 'clone'].includes(kind) || before.find(id) !== undefined) continue;
    for (const policy of policies) {
      const own = readValue(draft.need(id), 'meta', policy);
      if (own !== undefined && valuesOf(base.resourceDefaults, policy).some((value) => value !== own))
        draft.update(withValue(draft.need(id), 'meta', policy, undefined));
    }
  }
  return draft.finish();
}
