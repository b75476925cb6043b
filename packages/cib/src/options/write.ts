/** Changes a value so that it takes effect, whichever set and whichever name of the option held it before. */
import type { AttributeSet, Pair } from '../model/attributes.ts';
import { findOption, type OptionTable } from './definition.ts';

export interface Assignment {
  readonly name: string;
  /** Undefined removes the value. */
  readonly value: string | undefined;
  /** Supplies the former names. */
  readonly table?: OptionTable | undefined;
}

/** Changes every pair of the option in the sets without a rule. It adds nothing, and keeps sets that become empty. */
export function withPairsChanged(sets: readonly AttributeSet[], assignment: Assignment): readonly AttributeSet[] {
  const { value } = assignment;
  const matches = matcher(assignment);
  const changed = (pair: Pair): readonly Pair[] => {
    if (!matches(pair)) return [pair];
    const { idRef: _replaced, ...own } = pair;
    return value === undefined ? [] : [{ ...own, value }];
  };
  return sets.map((set) =>
    set.rule === undefined && set.pairs.some(matches) ? { ...set, pairs: set.pairs.flatMap(changed) } : set,
  );
}

/**
 * As `withPairsChanged`, and adds the pair if no set has it. With `setId`, that set is preferred for a new pair or created for it,
 * and the new pair gets an id, as Pacemaker's tools expect.
 */
export function withAssignment(
  sets: readonly AttributeSet[],
  assignment: Assignment,
  setId?: string,
): readonly AttributeSet[] {
  const { name, value } = assignment;
  const changed = withPairsChanged(sets, assignment);
  // A referenced set may have the name too. Of sets with equal scores the later wins.
  const from = sets.findLastIndex(({ idRef }) => idRef !== undefined) + 1;
  const candidates = changed.slice(from).filter(({ rule }) => rule === undefined);
  if (value === undefined || candidates.some(({ pairs }) => pairs.some(matcher(assignment)))) return changed;
  const home = candidates.find(({ id }) => id !== undefined && id === setId) ?? candidates[0];
  const isIdFree = setId !== undefined && !sets.some(({ id }) => id === setId);
  const newId = setId === undefined || isIdFree ? setId : `${setId}-${sets.length}`;
  const pair = setId === undefined ? { name, value } : { id: `${home?.id ?? newId}-${name}`, name, value };
  if (home === undefined) return [...changed, { ...(newId === undefined ? {} : { id: newId }), pairs: [pair] }];
  return changed.map((set) => (set === home ? { ...set, pairs: [...set.pairs, pair] } : set));
}

function matcher({ name, table = {} }: Assignment): (pair: Pair) => boolean {
  const option = findOption(table, name);
  const names = option === undefined ? [name] : [option.name, ...(option.formerNames ?? [])];
  return (pair) => names.includes(pair.name ?? '');
}
