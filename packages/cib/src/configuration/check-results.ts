/** Reads the reasons that `ocf:systole:check` publishes while its node attribute is 0. */

/** Followed by the name of the check's attribute. The value is `failed REASON` or `waiting REASON`. */
const prefix = '#check-';

export interface UnmetCheck {
  readonly attribute: string;
  /** False if the check passes, but has not done so for long enough. */
  readonly hasFailed: boolean;
  /** For example, `check ready failed: exit code 7: connection refused`. */
  readonly text: string;
}

export const unmetChecks = (attributes: ReadonlyMap<string, string>): readonly UnmetCheck[] =>
  [...attributes].flatMap(([name, value]) => {
    const attribute = name.slice(prefix.length);
    if (!name.startsWith(prefix) || attributes.get(attribute) !== '0') return [];
    const hasFailed = value.startsWith('failed ');
    const state = hasFailed ? value.replace(' ', ': ') : `is ${value}`;
    return [{ attribute, hasFailed, text: `check ${attribute} ${state}` }];
  });
