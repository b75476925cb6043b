/** Whether a Redis server is fit for replication, and what its configuration file needs. */
import type { DatabaseFacts } from '@systole/procedures/database-task';

type Values = ReadonlyMap<string, string>;

export interface RedisFacts {
  readonly config: string;
  /** Such as `7.0`. */
  readonly series: string;
  /** The operator's settings in the configuration files. */
  readonly values: Values;
  /** The commands that `rename-command` has renamed or disabled, in lower case, each with its new name. */
  readonly commands: Readonly<Record<string, string>>;
  /** Those of the running server, or why it refuses to report them. Undefined if it is stopped. */
  readonly running: Readonly<Record<string, string>> | string | undefined;
  readonly directory: string;
  readonly hasData: boolean;
  readonly usesTls: boolean;
  readonly supportsTls: boolean;
  /** The configuration files of the other servers that have an append-only file in the same directory. */
  readonly neighbors: readonly string[];
}

/** A lossless switchover needs `CLIENT PAUSE WRITE`. */
const oldestSeries = '6.2';
const [begin, end] = ['# Added by "systole redis setup".', '# End of the lines from "systole redis setup".'];

/** The agent uses these under any name. */
const agentCommands = ['acl', 'bgrewriteaof', 'client', 'config', 'info', 'replicaof', 'setrange'];
/** A replica sends these to its primary under their usual names. */
const replicationCommands = ['auth', 'ping', 'psync', 'replconf'];

/** `CONFIG REWRITE` saves the default user even if it has no password, and that line overrides `requirepass`. */
const isDefaultUserOpen = (values: Values): boolean => {
  const rules = values.get('user default')?.split(' ') ?? [];
  return rules.includes('nopass') && !rules.includes('off');
};
const hasLogin = (values: Values): boolean =>
  !isDefaultUserOpen(values) && ['requirepass', 'aclfile', 'user default'].some((name) => values.get(name));
/** In protected mode, a server without a password refuses every other machine, including its replicas. */
const needsPassword = (values: Values): boolean => !hasLogin(values) && values.get('protected-mode') !== 'no';
/** The floating IP address is added while the server is running, so only a wildcard includes it. */
const listensEverywhere = (values: Values): boolean =>
  /(?:^| )-?(?:\*|0\.0\.0\.0)(?: |$)/u.test(values.get('bind') ?? '*');

function restartProblems({ config, values, running, directory }: RedisFacts): readonly string[] {
  if (typeof running !== 'object') return [];
  const stored = {
    dir: directory,
    dbfilename: values.get('dbfilename') ?? 'dump.rdb',
    // The agent enables the append-only file before it adds the setting, and the last snapshot has all data.
    ...(values.get('appendonly') === 'yes' && { appendonly: 'yes' }),
  };
  return [
    ...Object.entries(stored)
      .filter(([name, value]) => running[name] !== value)
      .map(
        ([name, value]) =>
          `the server runs with ${name} ${running[name]}, but ${config} has ${value}, so a restart would load other data; run CONFIG REWRITE`,
      ),
    ...(running['replicaof']
      ? [`it is a replica of ${running['replicaof']}; specify the primary with --data-from`]
      : []),
  ];
}

export function checkRedis(facts: RedisFacts): Pick<DatabaseFacts, 'problems' | 'asPrimary'> {
  const { config, series, values, commands, running, hasData, usesTls, supportsTls, neighbors, directory } = facts;
  const when = (applies: boolean, text: string): readonly string[] => (applies ? [text] : []);
  const isOpened = !listensEverywhere(values);
  return {
    problems: [
      ...when(
        series.localeCompare(oldestSeries, 'en', { numeric: true }) < 0,
        `release ${series} is too old; upgrade to ${oldestSeries} or later`,
      ),
      ...when(usesTls && !supportsTls, 'the server is built without TLS; install one that has it, or use --no-tls'),
      ...neighbors.map(
        (other) => `${other} also uses ${directory}, so both servers would write the same files; give one its own dir`,
      ),
      ...when(
        typeof running === 'string',
        `the server refuses CONFIG GET (${typeof running === 'string' && running}); the cluster needs that command, and the password in ${config}`,
      ),
    ],
    asPrimary: {
      problems: [
        ...restartProblems(facts),
        ...agentCommands
          .filter((name) => commands[name] === '')
          .map(
            (name) =>
              `${config} disables ${name.toUpperCase()}, which the cluster needs; rename it to a secret name instead`,
          ),
        ...replicationCommands
          .filter((name) => commands[name] !== undefined)
          .map(
            (name) => `${config} renames ${name.toUpperCase()}, which replication needs; remove that rename-command`,
          ),
        ...when(values.get('cluster-enabled') === 'yes', 'it belongs to a Redis Cluster, which has its own failover'),
        ...when(values.get('port') === '0', `${config} disables the TCP port, which the cluster needs`),
        ...when(!(values.get('dir') ?? '').startsWith('/'), `the setting dir in ${config} must be an absolute path`),
        ...when(
          needsPassword(values) && (hasData || isDefaultUserOpen(values)),
          `it has no password, so it refuses other machines; set requirepass with CONFIG SET, save it with CONFIG REWRITE, and give it to your clients`,
        ),
        ...when(
          usesTls && (values.get('tls-port') ?? '0') !== '0' && !values.get('tls-ca-cert-file'),
          `replication would use the tls-port in ${config}, which needs tls-ca-cert-file; set that, or use --no-tls`,
        ),
      ],
      risks: when(
        isOpened && !hasLogin(values) && !needsPassword(values),
        `it has no password, and would listen on all addresses instead of ${values.get('bind')}`,
      ),
      warnings: [
        ...when(isOpened, `the server will listen on all addresses instead of ${values.get('bind')}`),
        ...when(needsPassword(values), `clients need the new password; see requirepass in ${config}`),
      ],
    },
  };
}

/** Appends what the `values` lack. `password` is used if the server needs one. */
export function withAddedSettings(text: string, values: Values, password: string): string {
  const lines = [
    ...(listensEverywhere(values) ? [] : ['bind * -::*']),
    ...(needsPassword(values) ? [`requirepass ${password}`] : []),
    // By default, a primary waits 5 s before it sends a copy.
    ...(values.get('repl-diskless-sync-delay') === '0' ? [] : ['repl-diskless-sync-delay 0']),
  ];
  return lines.length === 0 ? text : `${text}\n${[begin, ...lines, end].join('\n')}\n`;
}

/** Later lines stay: once the agent has added `appendonly yes`, only that file has the newest data. */
export function withoutAddedSettings(text: string): string {
  const [from, to] = [text.lastIndexOf(`\n${begin}\n`), text.lastIndexOf(`${end}\n`)];
  return from === -1 || to < from ? text : text.slice(0, from) + text.slice(to + end.length + 1);
}
