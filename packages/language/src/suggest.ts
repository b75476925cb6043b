/** Suggests the closest known word for a misspelt one. */
import { nearest } from '@systole/kernel';

export { nearest };

/** Returns `; did you mean "x"?`, or an empty string if nothing is close. */
export function didYouMean(word: string, candidates: Iterable<string>): string {
  const candidate = nearest(word, candidates);
  return candidate === undefined ? '' : `; did you mean "${candidate}"?`;
}
