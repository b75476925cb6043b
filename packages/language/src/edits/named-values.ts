/** Reads and writes one name-value pair, optionally addressed by the id of its set or by its own id. */
import { type AttributeSet, findOption, type OptionTable, type Pair, withAssignment } from '@systole/cib';

/** Parts that are undefined match any pair. */
export interface PairAddress {
  readonly name: string | undefined;
  readonly setId?: string | undefined;
  readonly pairId?: string | undefined;
  /** Supplies the other names of a renamed option. */
  readonly table?: OptionTable | undefined;
}

export interface FoundPair {
  readonly set: AttributeSet;
  readonly pair: Pair;
}

/** Searches sets with rules too. The other names of an option count only if no pair has the given one. */
export function findPairs(
  sets: readonly AttributeSet[],
  { name, setId, pairId, table = {} }: PairAddress,
): readonly FoundPair[] {
  const candidates = sets
    .filter(({ id }) => setId === undefined || id === setId)
    .flatMap((set) => set.pairs.map((pair) => ({ set, pair })))
    .filter(({ pair }) => pairId === undefined || pair.id === pairId);
  if (name === undefined) return candidates;
  const exact = candidates.filter(({ pair }) => pair.name === name);
  const option = findOption(table, name);
  if (exact.length > 0 || option === undefined) return exact;
  return candidates.filter(({ pair }) => [option.name, ...(option.formerNames ?? [])].includes(pair.name ?? ''));
}

/**
 * Sets a value, or removes it if `value` is undefined. An existing pair is changed where it is. A new one goes into the
 * addressed set, else into a set that always applies, else into a new set `defaultSetId`.
 */
export function withPair(
  sets: readonly AttributeSet[],
  address: PairAddress & { readonly name: string },
  value: string | undefined,
  defaultSetId: string,
): readonly AttributeSet[] {
  const { name, setId, pairId, table } = address;
  const [found] = findPairs(sets, address);
  const isAddressed = setId !== undefined || pairId !== undefined;
  if (found !== undefined && (isAddressed || found.set.rule !== undefined)) {
    const { idRef: _replaced, ...own } = found.pair;
    const pairs = found.set.pairs.flatMap((pair) =>
      pair !== found.pair ? [pair] : value === undefined ? [] : [{ ...own, value }],
    );
    return sets.map((set) => (set === found.set ? { ...set, pairs } : set));
  }
  if (found !== undefined) return withAssignment(sets, { name, value, table }, defaultSetId);
  if (value === undefined) return sets;
  const homeId = setId ?? homeFor(sets, defaultSetId);
  const home =
    homeId === undefined
      ? sets.findLast(({ id, rule, idRef }) => (id ?? rule ?? idRef) === undefined)
      : sets.find(({ id }) => id === homeId);
  const pair = { id: pairId ?? xmlId(`${homeId ?? defaultSetId}-${name}`), name, value };
  if (home === undefined) return [...sets, { id: homeId ?? defaultSetId, pairs: [pair] }];
  return sets.map((set) => (set === home ? { ...set, pairs: [...set.pairs, pair] } : set));
}

/** The id of the set that the shell would add a pair to; undefined if that set has none. */
function homeFor(sets: readonly AttributeSet[], defaultSetId: string): string | undefined {
  const marker = { name: '\0', value: '' };
  return withAssignment(sets, marker, defaultSetId).find(({ pairs }) => pairs.at(-1)?.name === marker.name)?.id;
}

const xmlId = (text: string): string => text.replaceAll(/[^\p{L}\p{N}._-]/gu, '.');
