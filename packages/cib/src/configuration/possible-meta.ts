/** Reads meta attributes that may apply at some time or on some node, whatever the rules of their sets say. */
import type { AttributeSet } from '../model/attributes.ts';
import { metaAttribute } from '../options/read.ts';
import type { References } from '../rules/references.ts';

export type Pair = AttributeSet['pairs'][number];

export const possiblePairs = (sets: readonly AttributeSet[], known: References): readonly Pair[] =>
  sets.flatMap((set) => (set.idRef === undefined ? set : known.set(set.idRef))?.pairs ?? []);

export const makesPromotable = ({ name, value = '' }: Pair): boolean =>
  name === 'promotable' && metaAttribute(new Map([[name, value]]), name);
