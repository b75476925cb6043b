/** A broken configuration rule. The same violations are used to refuse a change, and by `verify` and `status`. */
import type { Override } from '@systole/api';
import type { Finding } from './finding.ts';

/** A violation at level `error` refuses the change that introduces it; a warning is only reported. */
export interface Violation extends Finding {
  /** The weakest override that turns this error into a warning. Absent: nothing does. */
  readonly override?: Override;
  /** It is only a warning for a change through Pacemaker's tools. */
  readonly isAcceptedByPacemaker?: true;
}

/** What identifies a violation. The fields are shown to callers, so they must contain no secret. */
export type Reason = readonly [code: string, id: string, ...fields: readonly (string | number)[]];

/** A value that cannot work. An imported configuration may contain it; any other change is refused. */
export const invalid = (reason: Reason, text: string, advice: string): Violation => ({
  ...error(reason, text, advice),
  override: 'import',
});

/** Almost certainly a mistake, but the check can be wrong, so `--force` overrides it. */
export const suspicious = (reason: Reason, text: string, advice: string): Violation => ({
  ...error(reason, text, advice),
  override: 'force',
});

/** An error that no override turns into a warning. */
export const error = ([code, id, ...fields]: Reason, text: string, advice: string): Violation => ({
  level: 'error',
  code,
  id,
  ...(fields.length > 0 && { fields }),
  text,
  advice,
});

export const warning = (reason: Reason, text: string, advice: string): Violation => ({
  ...error(reason, text, advice),
  level: 'warning',
});

/** Maximum number of characters of a name or value that a message repeats. */
const excerptLengthMax = 80;

export const excerpt = (text: string): string =>
  text.length <= excerptLengthMax ? text : `${text.slice(0, excerptLengthMax)}…`;
