/** The kinds of databases that a stack file can declare. The file's parser, its schema, `apply` and `export` all read this table. */
import type { Configuration } from '@systole/cib';
import { postgresqlSetupOptions } from '../../options/postgresql.ts';
import type { Option } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { exportPair, isPair, matchEntry, optionProblems } from '../postgresql/stack-entry.ts';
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
    how: { readonly command: string; readonly mayInspect: boolean },
  ) => Promise<Match>;
  /** The values that would set it up again, unless there are none, and what they cannot express. */
  readonly export: (
    context: Context,
    configuration: Configuration,
    name: string,
  ) => Promise<{ readonly values?: SetupValues; readonly omissions: readonly string[] }>;
}

export const databaseKinds: Readonly<Record<string, DatabaseKind>> = {
  postgresql: {
    summary: 'A PostgreSQL primary with a synchronous standby.',
    options: postgresqlSetupOptions,
    problems: optionProblems,
    isRunningAs: isPair,
    match: matchEntry,
    export: exportPair,
  },
};

/** These options of a setup are written beside its braces, as for any other service. */
export const addressKeys = ['ip', 'nic'] as const;

export interface SetupKey {
  readonly key: string;
  readonly type: 'flag' | 'text' | 'list';
  readonly help: string;
}

/** The keys inside the braces. The name is that of the entry. */
export const setupKeys = ({ options }: DatabaseKind): readonly SetupKey[] =>
  options.flatMap(([syntax, help, use]) => {
    const [key = '', value] = syntax.slice(2).split(' ');
    if (['name', ...addressKeys].includes(key)) return [];
    return { key, help, type: value === undefined ? 'flag' : use === 'repeatable' ? 'list' : 'text' } as const;
  });

export const databaseKindOf = (configuration: Configuration, name: string): string | undefined =>
  Object.keys(databaseKinds).find((kind) => databaseKinds[kind]?.isRunningAs(configuration, name));
