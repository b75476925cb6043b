/** What a stack file needs from a kind of database. */
import type { Configuration } from '@systole/cib';
import type { Option } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import type { Match } from '../service/match.ts';

/** The options of a setup command, by name. */
export type SetupValues = Readonly<Record<string, string | boolean | readonly string[]>>;

export interface DatabaseKind {
  readonly summary: string;
  /** The options of its setup command. */
  readonly options: readonly Option[];
  /** What is wrong with the values, by option. */
  readonly problems: (values: SetupValues) => Readonly<Record<string, string | undefined>>;
  /** Whether the service with this name is of this kind. */
  readonly isRunningAs: (configuration: Configuration, name: string) => boolean;
  /** With `mayInspect`, even a dry run may start a stopped server, to look at its data. */
  readonly match: (
    context: Context,
    values: SetupValues,
    how: { readonly command: string; readonly mayInspect: boolean; readonly seen?: Configuration },
  ) => Promise<Match>;
  /** The values that would set it up again, unless there are none, and what they cannot express. */
  readonly export: (
    context: Context,
    configuration: Configuration,
    name: string,
  ) => Promise<{ readonly values?: SetupValues; readonly omissions: readonly string[] }>;
}
