/** Reads the server's options, in the same way for the agent and for `systole mariadb setup`. */
import { dirname } from 'node:path';
import { type MariadbOptions, parseOptions } from '../../src/replication/mariadb-options.ts';
import type { Layout, Settings } from './settings.ts';

/** Returns the output, and throws if the program fails. */
type Run = (argv: readonly string[]) => Promise<string>;

/** Distributions build their servers with different defaults for these. */
const builtIn = ['datadir', 'socket'];
/** Without the grant tables, it does not open the running server's list of plugins. The whole output is longer than an agent's program may print. */
const printDefaults = `mariadbd --no-defaults --skip-grant-tables --help --verbose | sed -nE '/^(${builtIn.join('|')}) /p'`;

export const printOptions = (run: Run, { defaults }: Settings): Promise<string> =>
  run(['my_print_defaults', ...defaults, '--mysqld']);

/** Has the options of the files, and the server's own default for each path that those do not set. */
export async function readOptions(run: Run, settings: Settings): Promise<MariadbOptions> {
  const options = new Map(parseOptions(await printOptions(run, settings)));
  const missing = builtIn.filter((name) => !options.get(name));
  const help = missing.length === 0 ? '' : await run(['sh', '-c', printDefaults]);
  for (const name of missing) {
    const path = new RegExp(`^${name} +(/.*)$`, 'mu').exec(help)?.[1];
    if (path === undefined) throw new Error(`mariadbd does not report its default ${name}; set it in the option files`);
    options.set(name, path);
  }
  return options;
}

/** What the server's sandbox must leave accessible. */
export function pathsOf({ directory, socket, errorLog }: Layout, options: MariadbOptions) {
  const absolute = (names: Iterable<string>): readonly string[] =>
    [...names].flatMap((name) => options.get(name)?.split(':') ?? []).filter((path) => path.startsWith('/'));
  const files = [
    socket,
    errorLog,
    ...absolute(['pid-file', 'general-log-file', 'slow-query-log-file', 'log-slow-query-file']),
  ];
  return {
    writable: [
      directory,
      ...files.map((path) => dirname(path)),
      ...absolute(['tmpdir', 'innodb-tmpdir', 'secure-file-priv']),
    ],
    readable: absolute(options.keys()),
  };
}
