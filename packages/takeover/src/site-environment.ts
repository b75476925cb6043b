/** The variables that Pacemaker passes to agents from its own and sbd's environment files. */
import { sbdSettingsFiles } from '@systole/api';
import { checkedEnvironment } from '@systole/ra/environment-file';

const files = ['/etc/sysconfig/pacemaker', '/etc/default/pacemaker', ...sbdSettingsFiles];

/** Settings of Pacemaker's own daemons, and of debugging them. */
const isPacemakersOwn = (name: string): boolean => /^(?:PCMK_|VALGRIND_|G_SLICE$|MALLOC_)/.test(name);

export interface SiteEnvironment {
  readonly variables: Readonly<Record<string, string>>;
  /** `FILE:LINE` of each line that cannot be carried over. */
  readonly skipped: readonly string[];
}

/** `textOf` returns an empty string for a missing file. Later files override earlier ones, as in Pacemaker's unit. */
export function siteEnvironment(textOf: (path: string) => string): SiteEnvironment {
  const parsed = files.map((path) => ({ path, ...checkedEnvironment(textOf(path)) }));
  const entries = parsed.flatMap(({ variables }) => Object.entries(variables));
  return {
    variables: Object.fromEntries(entries.filter(([name]) => !isPacemakersOwn(name))),
    skipped: parsed.flatMap(({ path, invalidLines }) => invalidLines.map((line) => `${path}:${line}`)),
  };
}
