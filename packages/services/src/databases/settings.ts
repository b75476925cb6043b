/** Which settings a definition may give to a database's servers. */
import type { ServerSettings } from '@systole/cib';
import { databaseKinds, type DatabaseName } from './kinds.ts';

/** One clause for each setting that is refused. It never quotes a value. */
export function settingProblems(kind: DatabaseName, settings: ServerSettings): readonly string[] {
  const { title, settingRules } = databaseKinds[kind];
  const { names, canonical, reserved } = settingRules;
  const all = Object.keys(settings);
  return Object.entries(settings).flatMap(([name, value]) => {
    if (!names.test(name)) return `has "${name}", which is not the name of a ${title} setting`;
    if (/\p{Cc}/u.test(value)) return `has a control character in the value of ${name}`;
    const first = all.find((one) => canonical(one) === canonical(name));
    if (first !== name) return `has both ${first} and ${name}, which are the same setting`;
    const rule = reserved.find(({ name: pattern, unless }) => pattern.test(canonical(name)) && !unless?.test(value));
    return rule === undefined ? [] : `must not change ${name}: ${rule.reason}`;
  });
}
