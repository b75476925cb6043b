/** Whether a MariaDB server is fit for replication. */
import { weakTables } from '@systole/diagnostics/findings/mariadb';
import type { DatabaseFacts } from '@systole/procedures/database-task';
import {
  dataDirectoryOf,
  isLoopbackOnly,
  type MariadbOptions,
  unsafeOptions,
} from '@systole/ra/replication/mariadb-options';
import { listContents } from '../postgresql/checks.ts';

/** What a running server reports. Accounts are written as `USER@HOST`, and exclude those of a fresh installation. */
export interface RunningMariadb {
  /** Its data directory, unless that is the one in the option files. */
  readonly otherDirectory: string | undefined;
  /** Each is `DATABASE.TABLE (ENGINE)`. */
  readonly otherEngines: readonly string[];
  readonly keyless: readonly string[];
  readonly accounts: readonly string[];
  /** They can log in from other machines without a password. */
  readonly open: readonly string[];
  /** They can write despite `read_only`. */
  readonly administrators: readonly string[];
  readonly upstreams: readonly string[];
  /** The hosts of replicas that the cluster does not manage. */
  readonly replicas: readonly string[];
}

export interface MariadbFacts {
  /** Such as `10.11.19`. */
  readonly version: string;
  readonly missingPrograms: readonly string[];
  readonly options: MariadbOptions;
  /** Why it refuses the login, if it does. Undefined if it is stopped. */
  readonly running: RunningMariadb | string | undefined;
  readonly hasData: boolean;
  /** It has this database's credentials, and its unit is still masked, so it has not run outside the cluster since. */
  readonly isFormerMember: boolean;
}

/** Earlier releases of these series cannot be told whether to roll back unconfirmed commits after a crash. */
const oldestVersions = ['10.6.19', '10.11.9', '11.4.3'];

const when = (applies: boolean, text: string): readonly string[] => (applies ? [text] : []);
const about = (found: readonly string[], text: (list: string) => string): readonly string[] =>
  when(found.length > 0, text(listContents(found)));

export const seriesOf = (version: string): string => version.split('.', 2).join('.');

function versionProblems(version: string): readonly string[] {
  const isOlder = (a: string, b: string): boolean => a.localeCompare(b, 'en', { numeric: true }) < 0;
  const oldest = oldestVersions.find((one) => !isOlder(seriesOf(one), seriesOf(version))) ?? version;
  return when(isOlder(version, oldest), `MariaDB ${version} is too old; upgrade to ${oldest} or later`);
}

function serverProblems({ version, missingPrograms, options, running }: MariadbFacts): readonly string[] {
  const bound = options.get('bind-address') || '*';
  const stored = dataDirectoryOf(options);
  const used = typeof running === 'object' ? running.otherDirectory : undefined;
  return [
    ...versionProblems(version),
    ...missingPrograms.map((program) => `${program} is missing; install the package of that name`),
    ...unsafeOptions(options),
    ...when(
      !isLoopbackOnly(options) && !/(?:^|,)(?:\*|0\.0\.0\.0|::)(?:,|$)/u.test(bound),
      `remove bind-address from MariaDB's option files: ${bound} does not include the floating IP address`,
    ),
    ...when(
      used !== undefined,
      `the server uses ${used}, but its option files have the datadir ${stored}, so a restart would load other data; correct them`,
    ),
    ...(typeof running === 'string'
      ? [`root cannot log in (${running}); put its password into the [client] group of /root/.my.cnf`]
      : []),
  ];
}

function checkData(running: RunningMariadb, isOpened: boolean): DatabaseFacts['asPrimary'] {
  const { otherEngines, keyless, accounts, open, administrators, upstreams, replicas } = running;
  const isLocal = (account: string): boolean => /@(?:localhost|127\.0\.0\.1|::1)$/u.test(account);
  const remote = new Set(accounts.filter((one) => !isLocal(one)).map((one) => one.replace(/@[^@]*$/u, '')));
  return {
    problems: [
      ...about(
        otherEngines,
        (list) => `only InnoDB tables survive a crash, but it has ${list}; ${weakTables.otherEngines.fix}`,
      ),
      ...about(
        upstreams,
        (list) => `it is a replica of ${list}; run STOP ALL SLAVES and RESET SLAVE ALL, or use --data-from`,
      ),
    ],
    risks: [
      ...about(
        replicas,
        (list) =>
          `it has replicas on ${list}, and a failover can lose the commits that they confirm unless rpl_semi_sync_slave_enabled is off there`,
      ),
      ...about(
        isOpened ? open : [],
        (list) => `it would listen on all addresses, and ${list} can log in without a password`,
      ),
    ],
    warnings: [
      ...about(
        accounts.filter((one) => isLocal(one) && !remote.has(one.replace(/@[^@]*$/u, ''))),
        (list) => `${list} cannot log in at the floating IP address; use RENAME USER to allow your clients' hosts`,
      ),
      ...about(
        administrators,
        (list) =>
          `${list} can write to a standby, which then needs a new copy; revoke READ_ONLY ADMIN from applications`,
      ),
      ...about(
        keyless,
        (list) => `standbys apply changes to ${list} slowly, which delays a failover; ${weakTables.keyless.fix}`,
      ),
    ],
  };
}

export function checkMariadb(facts: MariadbFacts): Pick<DatabaseFacts, 'problems' | 'asPrimary'> {
  const { options, running, hasData, isFormerMember } = facts;
  const isOpened = isLoopbackOnly(options);
  const data = typeof running === 'object' ? checkData(running, isOpened) : { problems: [], risks: [], warnings: [] };
  return {
    problems: serverProblems(facts),
    asPrimary: {
      problems: [
        ...data.problems,
        ...when(
          Boolean(options.get('ssl-cert')) && !options.get('ssl-ca'),
          "the nodes could not verify each other's ssl-cert; set ssl-ca to its issuer's certificate in MariaDB's option files",
        ),
      ],
      risks: [
        ...data.risks,
        ...when(
          running === undefined && hasData && !isFormerMember,
          'the server is stopped, so its tables cannot be checked; start it',
        ),
      ],
      warnings: [
        ...when(isOpened, `the server will listen on all addresses instead of ${options.get('bind-address')}`),
        ...data.warnings,
      ],
    },
  };
}
