/** The result type of the takeover checks. */
import { defined, type Diagnostic } from '@systole/kernel';

/**
 * `lost`: something would not work afterwards, which blocks the takeover. `different`: it works, but differently.
 * `known`: informational.
 */
export type TakeoverLevel = 'lost' | 'different' | 'known';

export interface TakeoverFinding extends Diagnostic<TakeoverLevel> {
  /** The ID or name that the finding is about, if any. */
  readonly about?: string;
  readonly advice: string;
}

/** A finding with the field names that `--json` has released. */
export const findingJson = ({ level, about, text, advice }: TakeoverFinding): object => ({
  head: level,
  ...defined({ about }),
  text,
  cure: advice,
});
