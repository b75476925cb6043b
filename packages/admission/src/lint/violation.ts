/** A broken configuration rule. The same violations are used to refuse a change, and by `verify` and `status`. */
import type { Finding, Override } from '@systole/api';

/** A violation at level `error` refuses the change that introduces it; a warning is only reported. */
export interface Violation extends Finding {
  /** The weakest override that turns this error into a warning. Absent: nothing does. */
  readonly override?: Override;
  /** It is only a warning for a change through Pacemaker's tools. */
  readonly isAcceptedByPacemaker?: true;
}

/** A value that cannot work. An imported configuration may contain it; any other change is refused. */
export const invalid = (id: string, text: string, advice: string): Violation => ({
  ...error(id, text, advice),
  override: 'import',
});

/** Almost certainly a mistake, but the check can be wrong, so `--force` overrides it. */
export const suspicious = (id: string, text: string, advice: string): Violation => ({
  ...error(id, text, advice),
  override: 'force',
});

/** An error that no override turns into a warning. */
export const error = (id: string, text: string, advice: string): Violation => ({ level: 'error', id, text, advice });

export const warning = (id: string, text: string, advice: string): Violation => ({
  level: 'warning',
  id,
  text,
  advice,
});

/** Maximum number of characters of a name or value that a message repeats. */
const excerptLengthMax = 80;

export const excerpt = (text: string): string =>
  text.length <= excerptLengthMax ? text : `${text.slice(0, excerptLengthMax)}…`;
