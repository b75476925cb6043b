/** Suggests the closest known word for a misspelt one. */
import { nearest, SystoleError } from '@systole/kernel';

export { nearest };

/** Returns `; did you mean "x"?`, or an empty string if nothing is close. */
export function didYouMean(word: string, candidates: Iterable<string>): string {
  const candidate = nearest(word, candidates);
  return candidate === undefined ? '' : `; did you mean "${candidate}"?`;
}

/** The error for an unknown name. `kind` is a noun such as `resource`. */
export const noSuch = (kind: string, name: string, candidates: Iterable<string>): SystoleError =>
  new SystoleError('notFound', `there is no ${kind} "${name}"${didYouMean(name, candidates)}`);
