/**
 * Writes cluster options the way long-lived configurations have them: in several sets, under current and former names,
 * and in mixed letter case. The effective values stay the same, so any component that reads them differently violates a
 * law.
 */
import { type AttributeSet, clusterOptions, findOption, type Pair } from '@systole/cib';
import { share } from '../determinism/random-choices.ts';

/** Values that would do harm if they took effect. */
const contradictions: Readonly<Record<string, (value: string) => string>> = {
  'fencing-enabled': (value) => String(value !== 'true'),
  'no-quorum-policy': (value) => (value === 'stop' ? 'ignore' : 'stop'),
  'fencing-watchdog-timeout': () => '1ms',
};

const synonyms: Readonly<Record<string, string>> = { true: 'yes', false: 'off', fence: 'suicide' };

/** Without a seed, returns the sets unchanged. The first set keeps its id and is the one that operators edit. */
export function respelled(sets: readonly AttributeSet[], seed: number | undefined): readonly AttributeSet[] {
  const [first, ...others] = sets;
  if (first === undefined || seed === undefined) return sets;
  const chance = (...about: readonly (string | number)[]): boolean => share(seed, 'spelling', ...about) < 0.5;
  const mixedCase = (name: string, value: string): string =>
    value.replaceAll(/[a-z]/g, (letter, at: number) => (chance('case', name, at) ? letter.toUpperCase() : letter));
  const options = first.pairs.map(({ name: written = '', value = '' }) => {
    const { name: current = written, formerNames: [former = current] = [] } = findOption(clusterOptions, written) ?? {};
    const spelling = chance('synonym', current) ? (synonyms[value] ?? value) : value;
    return {
      name: chance('name', current) ? current : former,
      value: mixedCase(current, spelling),
      contradiction: contradictions[current]?.(value),
    };
  });
  const set = (id: string, pairs: readonly Pair[], more: Partial<AttributeSet> = {}): AttributeSet => ({
    id,
    ...more,
    pairs: pairs.map(({ name = '', value = '' }) => ({ id: `${id}-${name}`, name, value })),
  });
  const overridden = options.flatMap(({ name, contradiction }) =>
    contradiction === undefined ? [] : [{ name, value: contradiction }],
  );
  // The effective values are in the bootstrap set, which beats any score, or in the later of two sets with equal scores.
  const contest = chance('bootstrap')
    ? [set('overridden', overridden, { score: 100 }), set('cib-bootstrap-options', options)]
    : [set('overridden', overridden), set('effective', options)];
  return [{ ...first, pairs: [] }, ...contest, ...others];
}
