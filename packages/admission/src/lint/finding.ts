/** The result type of lint checks, and helpers that several checks share. */
import type { Finding as ReportedFinding } from '@systole/api';
import { type AttributeSet, parseBoolean, unconditionalValues } from '@systole/cib';

export interface Finding extends ReportedFinding {
  readonly code: string;
}

const identityOf = ({ code, id, fields = [] }: Finding): string => JSON.stringify([code, id, ...fields]);

/** Returns the findings of `after` that are not in `before`, whatever their wording. */
export function addedFindings<T extends Finding>(before: readonly Finding[], after: readonly T[]): readonly T[] {
  const known = new Set(before.map(identityOf));
  return after.filter((finding) => !known.has(identityOf(finding)));
}

export const isNo = (text: string | undefined): boolean => parseBoolean(text ?? '') === false;
export const isYes = (text: string | undefined): boolean => parseBoolean(text ?? '') === true;

/** Returns the unconditional value of a name, or else the first value that depends on a rule. */
export const values = (sets: readonly AttributeSet[], name: string): string | undefined =>
  unconditionalValues(sets).get(name) ?? sets.flatMap((set) => set.pairs).find((pair) => pair.name === name)?.value;
