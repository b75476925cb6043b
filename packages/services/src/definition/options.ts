/**
 * The options of a service. The shell's parser and help, `service show`, the stack file, the JSON Schema and the reference all derive
 * from this table. A new option needs a row here, and an entry in `effects.ts`.
 */
import { databaseNames } from '../databases/kinds.ts';

export type OptionKind =
  /** Present or absent. */
  | 'flag'
  /** True or false. The shell has `--NAME` and `--no-NAME`. */
  | 'switch'
  /** One line. */
  | 'text'
  /** An absolute path. */
  | 'path'
  /** The directory of a Compose project, for which its Compose file may stand. */
  | 'project'
  | 'duration'
  | 'unit'
  | 'service'
  | 'address'
  | 'disk'
  /** A directory or an S3 bucket. */
  | 'location'
  | 'check'
  /** A list that the shell takes as one value, separated by spaces. */
  | 'words'
  /** Values by name. The shell takes one `NAME=VALUE` at a time. */
  | 'variables';

export interface ServiceOption {
  readonly kind: OptionKind;
  readonly help: string;
  /** For a switch: the help of `--no-NAME`. */
  readonly helpIfOff?: string;
  /** The name in the shell, if it differs from the key. `false` if the shell has no such option. */
  readonly flag?: string | false;
  /** The placeholder for the value in the shell's help. */
  readonly value?: string;
  /** The shell's option may be repeated. A file may have one value instead of a list. */
  readonly isList?: true;
  /** The order of its values has no meaning. */
  readonly isUnordered?: true;
  /** A stack file has it inside the braces of its database, as in `mariadb: { standby: n2 }`. */
  readonly isNested?: true;
  /** A whole definition of a database that omits it leaves it as it is. */
  readonly isKeptIfOmitted?: true;
  /** An empty value turns the default off. */
  readonly mayBeEmpty?: true;
  readonly choices?: readonly string[];
  readonly minimumMs?: number;
  /** The value may contain secrets. It is masked in output, and only the resource that uses it stores it. */
  readonly isSecret?: true;
  /** It describes the service's data, and procedures change it. Their records are therefore its only store. */
  readonly isRecord?: true;
  /** It has no effect without one of these options. */
  readonly requires?: readonly string[];
  readonly contradicts?: readonly string[];
  /** A change restarts the programs, or only those that are commands. */
  readonly restarts?: true | 'commands';
  /** It affects only a failover, so a start cannot test it. */
  readonly isFailoverOnly?: true;
  /** The kinds of things that it makes the cluster run or keep. `test/tidy/rules-table.ts` needs a row for each. */
  readonly adds?: readonly string[];
  /** Its absence is harmful, so a whole definition must not omit it. This says what would happen. */
  readonly ifOmitted?: string;
  /** Why the option cannot be removed from a service, as an instruction. */
  readonly insteadOfUnset?: string;
}

const ofCommands = { requires: ['commands'], restarts: true } as const;
const ofDatabase = { requires: ['database'], isNested: true } as const;
const timeout = { kind: 'duration', value: 'DURATION', minimumMs: 1000 } as const;
const declareData = 'specify where the data is instead: --no-data, --shared-data, or --data with --disk';
const stopReplicating =
  'to stop replicating, run "systole service remove", which copies the data back, and add the service again';

const table = {
  units: {
    kind: 'unit',
    flag: 'unit',
    value: 'UNIT',
    isList: true,
    restarts: true,
    adds: ['unit', 'timer'],
    help: 'a systemd unit, such as nginx or report.timer',
  },
  commands: {
    kind: 'text',
    flag: 'command',
    value: 'COMMAND',
    isList: true,
    isSecret: true,
    restarts: true,
    adds: ['command'],
    help: 'a shell command line that stays in the foreground',
  },
  'start-order': {
    kind: 'words',
    flag: false,
    choices: ['unit', 'command'],
    restarts: true,
    help: 'the order in which units and commands start (default: units first). Each word stands for the next program of its kind, and the last one of a kind for all that remain',
  },
  compose: {
    kind: 'project',
    value: 'DIRECTORY',
    contradicts: ['units', 'commands'],
    restarts: true,
    adds: ['compose'],
    help: 'the directory of a Docker or Podman Compose project',
  },
  database: {
    kind: 'text',
    choices: databaseNames,
    contradicts: [
      'units',
      'commands',
      'compose',
      'stateless',
      'data',
      'backup-path',
      'local-data',
      'shared-data',
      'no-data',
      'fast-failover',
      'with',
      'schedule',
    ],
    restarts: true,
    adds: databaseNames,
    insteadOfUnset: 'to delete a database, run "systole service remove"',
    help: 'the installed database server to replicate: one primary, which has the floating IP address, and its standbys',
  },
  ip: {
    kind: 'address',
    value: 'IP[/PREFIX]',
    isList: true,
    restarts: true,
    help: 'a floating IP address that clients connect to',
  },
  'read-ip': {
    kind: 'address',
    value: 'IP[/PREFIX]',
    requires: ['database'],
    help: 'a floating IP address for read-only clients of a database: on a standby that has caught up, and otherwise on the primary',
  },
  nic: {
    kind: 'text',
    value: 'INTERFACE',
    requires: ['ip'],
    restarts: true,
    help: 'the network interface of the addresses (default: the one on the matching network)',
  },
  check: {
    kind: 'check',
    value: 'CHECK',
    isSecret: true,
    help: 'the health check: a URL such as http://localhost:8080/health or tcp://localhost:5432, or a command',
  },
  stateless: {
    kind: 'flag',
    contradicts: ['data'],
    restarts: true,
    help: 'declare that a second copy does no harm: the service runs on every node, and only the address moves',
  },
  data: {
    kind: 'text',
    value: 'DIRECTORY',
    isList: true,
    isRecord: true,
    restarts: true,
    insteadOfUnset: stopReplicating,
    adds: ['volume'],
    help: 'a directory or Compose volume to replicate between two nodes',
  },
  disk: {
    kind: 'disk',
    value: '[NODE=]DEVICE',
    isList: true,
    isRecord: true,
    requires: ['data'],
    insteadOfUnset: stopReplicating,
    help: 'an unused block device for the replicated data: one for both nodes, or one for each',
  },
  'data-from': {
    kind: 'text',
    value: 'NODE',
    isRecord: true,
    requires: ['data', 'local-data', 'database'],
    isNested: true,
    isKeptIfOmitted: true,
    insteadOfUnset: declareData,
    help: 'the node that has the data, if several nodes have some; for a database, its first primary',
  },
  standby: {
    kind: 'text',
    value: 'NODE',
    ...ofDatabase,
    isList: true,
    isUnordered: true,
    isRecord: true,
    isKeptIfOmitted: true,
    insteadOfUnset: 'a database needs a standby; list those that stay with --standby',
    help: 'a node with a copy of the database (default: the present ones, or at first every other node that has the server installed)',
  },
  tls: {
    kind: 'switch',
    ...ofDatabase,
    isRecord: true,
    help: 'encrypt the replication of the database (the default)',
    helpIfOff: 'do not require TLS for replication, or in the rules that are added to pg_hba.conf',
  },
  allow: {
    kind: 'text',
    value: 'NETWORK',
    ...ofDatabase,
    isList: true,
    isUnordered: true,
    isKeptIfOmitted: true,
    help:
      "accept password logins, except the superuser's, from this network, from directly connected ones (samenet), or add no rule for clients (none); " +
      'the default is samenet if pg_hba.conf has no rule for other machines or for TLS, and otherwise none',
  },
  databases: {
    kind: 'text',
    flag: 'create-database',
    value: 'NAME',
    ...ofDatabase,
    isList: true,
    isUnordered: true,
    help:
      'create this database, with an owner of the same name and a generated password, which every node has in ' +
      '/etc/systole/databases/SERVICE/NAME.env; removing the option drops nothing',
  },
  settings: {
    kind: 'variables',
    flag: 'setting',
    value: 'NAME=VALUE',
    ...ofDatabase,
    isSecret: true,
    help: 'a setting of the database server on all nodes, such as max_connections=200; for Redis, also user.NAME=RULES',
  },
  cluster: {
    kind: 'text',
    value: 'VERSION/NAME',
    ...ofDatabase,
    isKeptIfOmitted: true,
    restarts: true,
    help: "Debian's database cluster, such as 15/main (default: the only one)",
  },
  'server-config': {
    kind: 'path',
    value: 'FILE',
    ...ofDatabase,
    isKeptIfOmitted: true,
    restarts: true,
    help: "the server's configuration file (default: /etc/redis/redis.conf or /etc/valkey/valkey.conf)",
  },
  encrypt: {
    kind: 'switch',
    isRecord: true,
    requires: ['data'],
    insteadOfUnset: 'use --no-encrypt instead of --unset encrypt',
    help: 'encrypt the replication of the volume with IPsec (the default for a new volume)',
    helpIfOff: 'declare that the network is trusted, so that replication need not be encrypted',
  },
  strict: {
    kind: 'switch',
    isRecord: true,
    requires: ['data', 'database'],
    isNested: true,
    insteadOfUnset: 'use --no-strict instead of --unset strict',
    help: 'let no write succeed while no second copy is available',
    helpIfOff: 'continue with one copy if the others are lost (the default)',
  },
  'fast-failover': {
    kind: 'duration',
    value: 'DELAY',
    minimumMs: 500,
    isFailoverOnly: true,
    help: 'with a replicated volume: kill the service on a node that is paused or cut off for this long (at least 500ms), and fail over without waiting for fencing',
  },
  'local-data': {
    kind: 'flag',
    contradicts: ['stateless', 'data', 'shared-data', 'no-data'],
    insteadOfUnset: declareData,
    help: "its data stays on one node's disk: the service runs only there, and waits if that node is down",
  },
  'shared-data': {
    kind: 'flag',
    contradicts: ['data', 'no-data'],
    help: 'its data is on storage that every node reaches, such as NFS',
  },
  'no-data': { kind: 'flag', contradicts: ['data'], help: 'it needs none of its local files after a failover' },
  'data-mount': {
    kind: 'path',
    value: 'DIRECTORY',
    isList: true,
    requires: ['local-data', 'shared-data'],
    help: 'a mount point that holds its data, besides those that are found: it does not start, and a job does not run, unless that is mounted',
  },
  backup: {
    kind: 'location',
    value: 'LOCATION',
    ifOmitted: 'no longer be backed up',
    adds: ['backup'],
    help: 'back up its data to s3://BUCKET/PREFIX, or to a directory on shared storage; a database can then be restored to any time',
  },
  'backup-keep': {
    kind: 'duration',
    value: 'DURATION',
    minimumMs: 3_600_000,
    requires: ['backup'],
    ifOmitted: 'keep its backups for only 14 days',
    help: 'how far back it can be restored (default: 14d)',
  },
  'backup-path': {
    kind: 'path',
    value: 'DIRECTORY',
    isList: true,
    requires: ['backup'],
    help: 'a directory to back up (default: those of --data)',
  },
  needs: {
    kind: 'service',
    value: 'SERVICE',
    isList: true,
    help: 'another service that must be running before this one starts',
  },
  with: {
    kind: 'service',
    value: 'SERVICE',
    contradicts: ['stateless', 'data', 'local-data'],
    help: 'run only on the node where another service is active; for a database, on its primary',
  },
  schedule: {
    kind: 'text',
    value: 'CALENDAR',
    contradicts: ['compose', 'ip', 'check', 'stateless', 'data', 'fast-failover', 'forking'],
    restarts: true,
    ifOmitted: 'start immediately, and run continuously',
    adds: ['job'],
    help: 'make it a job that runs at these times, in the calendar syntax of systemd: 03:00, "Mon 04:30 UTC" or *:0/15',
  },
  'run-timeout': {
    ...timeout,
    requires: ['schedule'],
    restarts: true,
    help: 'time allowed for each run of a job (default: no limit)',
  },
  'repeat-interrupted': {
    kind: 'flag',
    requires: ['schedule'],
    restarts: true,
    help: 'repeat a run of a job that a failover, a move or a stop has interrupted',
  },
  'check-timeout': {
    ...timeout,
    requires: ['check'],
    help: 'time allowed for each attempt of the health check (default: 5s)',
  },
  'start-timeout': {
    ...timeout,
    help: "time allowed for a start, including the warm-up (default: the unit's, between 90s and 15min)",
  },
  'stop-timeout': {
    ...timeout,
    restarts: 'commands',
    help: "time allowed for a graceful shutdown (default: the unit's, between 90s and 15min; 10s for a command)",
  },
  files: {
    kind: 'path',
    value: 'PATH',
    isList: true,
    requires: ['units', 'commands', 'compose'],
    adds: ['files'],
    help: 'a configuration file or directory to copy from this node to all others; "service publish" copies later changes',
  },
  'standby-check': {
    kind: 'text',
    value: 'COMMAND',
    mayBeEmpty: true,
    isSecret: true,
    help: 'a command that tests whether the service could start on a standby ("" for none)',
  },
  'standby-files': {
    kind: 'words',
    value: 'PATHS',
    mayBeEmpty: true,
    help: 'files that must be the same on all nodes (default: its configuration in /etc; "" for none)',
  },
  user: {
    kind: 'text',
    value: 'USER',
    ...ofCommands,
    ifOmitted: 'run as root',
    help: 'the user that runs the command (default: root)',
  },
  directory: { kind: 'path', value: 'DIRECTORY', ...ofCommands, help: "the command's working directory" },
  env: { kind: 'variables', value: 'NAME=VALUE', isSecret: true, ...ofCommands, help: 'a variable for the command' },
  'env-file': {
    kind: 'path',
    value: 'FILE',
    ...ofCommands,
    help: 'a file with variables for the command; use it for secrets, and list it in --files',
  },
  forking: { kind: 'flag', ...ofCommands, help: 'the command starts a daemon and exits' },
  engine: {
    kind: 'text',
    choices: ['docker', 'podman'],
    requires: ['compose'],
    restarts: true,
    help: 'the engine of the Compose project (default: docker if it is installed)',
  },
} as const satisfies Readonly<Record<string, ServiceOption>>;

/** The name of an option in a definition and in the stack file. */
export type OptionKey = keyof typeof table;

type Word<Row> = Row extends { readonly choices: readonly (infer Choice)[] } ? Choice : string;

type ValueOf<Row> = Row extends { readonly kind: 'flag' }
  ? true
  : Row extends { readonly kind: 'switch' }
    ? boolean
    : Row extends { readonly kind: 'variables' }
      ? Readonly<Record<string, string>>
      : Row extends { readonly isList: true } | { readonly kind: 'words' }
        ? readonly Word<Row>[]
        : Word<Row>;

/** What an operator asks for: plain JSON, in the form that `parseDefinition` returns. */
export type Definition = { readonly [Key in OptionKey]?: ValueOf<(typeof table)[Key]> };

export type OptionValue = Definition[OptionKey];

type Related = { readonly requires?: readonly OptionKey[]; readonly contradicts?: readonly OptionKey[] };

export const serviceOptions: Readonly<Record<OptionKey, Omit<ServiceOption, keyof Related> & Related>> = table;

export const optionKeys = Object.keys(table) as readonly OptionKey[];

/** The name of an option in the shell's input and output, without hyphens. */
export const flagOf = (key: OptionKey): string => serviceOptions[key].flag || key;

/** The options that have values by name. */
export const variableKeys = ['env', 'settings'] as const satisfies readonly OptionKey[];

export type VariableKey = (typeof variableKeys)[number];

export const hasVariables = (key: OptionKey): key is VariableKey => serviceOptions[key].kind === 'variables';

export const isRepeatable = (key: OptionKey): boolean =>
  serviceOptions[key].isList === true || serviceOptions[key].kind === 'variables';

/** The definition with the value that `valueOf` returns for each option, in the order of the table. */
export const mapOptions = (valueOf: (key: OptionKey) => OptionValue): Definition =>
  Object.fromEntries(optionKeys.map((key) => [key, valueOf(key)] as const).filter(([, value]) => value !== undefined));

export const keysOf = (definition: Definition): readonly OptionKey[] =>
  optionKeys.filter((key) => definition[key] !== undefined);

/** Takes the values of these options from `source`, and removes those that it does not have. */
export function withOptions(definition: Definition, source: Definition, keys: Iterable<OptionKey>): Definition {
  const taken = new Set(keys);
  return mapOptions((key) => (taken.has(key) ? source : definition)[key]);
}

/** A database has TLS and no strict mode unless it says otherwise, so a definition omits those values. */
export const withoutDefaults = (definition: Definition): Definition =>
  definition.database === undefined
    ? definition
    : withOptions(definition, {}, [
        ...(definition.tls === true ? (['tls'] as const) : []),
        ...(definition.strict === false ? (['strict'] as const) : []),
      ]);

/** Whether no option of the definition contradicts this one. */
export const fits = (definition: Definition, key: OptionKey): boolean =>
  keysOf(definition).every((other) => serviceOptions[other].contradicts?.includes(key) !== true);
