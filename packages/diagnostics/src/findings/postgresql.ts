/** Findings from the transient node attributes that `ocf:systole:pgsql` publishes about its servers. */
import { postgresqlPairs } from '@systole/admission/lint/postgresql';
import type { StatusFinding, StatusReport, WeakPoint } from '@systole/api';
import { allPrimitives, type Cib, configuredNames, copyRecordOf, unconditionalValues } from '@systole/cib';
import { listed, printable, sh } from '@systole/kernel';
import { keptDataFindings } from './kept-data.ts';

interface Server {
  readonly resource: string;
  /** The name in messages. */
  readonly service: string;
  readonly node: string;
  readonly isPrimary: boolean;
  readonly attributes: ReadonlyMap<string, string>;
}

const factOf = ({ resource, attributes }: Server, name: string): string | undefined => {
  const value = attributes.get(`${resource}-${name}`);
  return value === undefined || value === '' ? undefined : printable(value);
};

function pairsIn({ configuration, status }: Cib): readonly (readonly Server[])[] {
  return postgresqlPairs(configuration).map(({ id: resource, nodes }) =>
    nodes.map((node) => {
      const state = status.nodes.find(({ id, name = id }) => name === node);
      const isPrimary = copyRecordOf({ configuration, status }, resource).copies[node] === 'primary';
      const attributes = unconditionalValues(state?.transientAttributes ?? []);
      return { resource, service: configuredNames(configuration).serviceOf(resource), node, isPrimary, attributes };
    }),
  );
}

const finding = (
  code: string,
  level: StatusFinding['level'],
  { resource, node }: { readonly resource: string; readonly node?: string },
  words: Pick<StatusFinding, 'text' | 'cause' | 'advice'>,
): StatusFinding => ({
  code,
  level,
  ...words,
  about: node === undefined ? { resource } : { resource, node },
  cures: [],
});

export const postgresqlFindings = (cib: Cib): readonly StatusFinding[] =>
  pairsIn(cib).flatMap((servers) => [
    ...optionalTls(servers, cib),
    ...differingSettings(servers),
    ...missingLibraries(servers),
    ...servers.flatMap((server) => [
      ...lostFiles(server),
      ...abortedShutdown(server),
      ...lowSpace(server),
      ...unsafeSettings(server),
      ...pendingRestart(server, cib),
      ...failingArchive(server),
      ...keptData(server),
      ...(server.isPrimary ? [] : staleSlots(server)),
    ]),
  ]);

/** The shutdowns that have been aborted between two states of the cluster. */
export function shutdownsAbortedSince(before: Cib, after: Cib): readonly StatusFinding[] {
  const abortedIn = (cib: Cib): readonly StatusFinding[] =>
    pairsIn(cib)
      .flat()
      .flatMap((server) => abortedShutdown(server));
  const known = new Set(abortedIn(before).map(({ text }) => text));
  return abortedIn(after).filter(({ text }) => !known.has(text));
}

/** For `verify`, because it is a property of the setup and not a problem that passes. */
export const logicalSlotWarnings = (cib: Cib): readonly StatusFinding[] =>
  pairsIn(cib)
    .flat()
    .flatMap((server) => {
      const slots = factOf(server, 'logical-slots');
      if (slots === undefined || !server.isPrimary) return [];
      return finding('postgresql.logicalSlots', 'warning', server, {
        text: `the logical replication slots of ${server.service} do not survive a failover or a switchover: ${slots.replaceAll(' ', ', ')}`,
        advice: 'after each one, create the slots again on the new primary, and resynchronize their subscribers',
      });
    });

function optionalTls([server]: readonly Server[], { configuration }: Cib): readonly StatusFinding[] {
  const parameters = postgresqlPairs(configuration).find(({ id }) => id === server?.resource)?.parameters;
  if (server === undefined || parameters === undefined || parameters.has('require_tls')) return [];
  if (/\bsslmode\s*=\s*'?(?:require|verify-)/.test(parameters.get('primary_conninfo_opt') ?? '')) return [];
  const remedy = parameters.has('rep_mode')
    ? 'systole postgresql setup (this restarts the database); systole postgresql encrypt'
    : 'systole postgresql encrypt (this restarts nothing)';
  const { resource, service } = server;
  const words = {
    text: `${service} does not require TLS for replication, so its data may cross the network unencrypted`,
    advice: `run on the primary: ${remedy}; if the network is already protected: ${sh`systole resource param ${resource} set require_tls false`}`,
  };
  return [finding('postgresql.tlsOptional', 'warning', { resource }, words)];
}

/** Reads words of the form NAME=VALUE. A value that begins with `#` is a digest. */
const settingsIn = (text = ''): ReadonlyMap<string, string> =>
  new Map([...text.matchAll(/([\w.]+)=(\S*)/g)].map(([, name = '', value = '']) => [name, value]));

/** The agent marks the settings that should be equal with `+`. A node may have got the same value from another file. */
function settingsToCompare(first: Server, second: Server): readonly (readonly (string | undefined)[])[] {
  const [ourLimits, theirLimits] = [first, second].map((one) => settingsIn(factOf(one, 'settings')));
  const limits = [...(ourLimits ?? [])].map(([name, value]) => [name, value, theirLimits?.get(name) ?? value]);
  const [ours, theirs] = [first, second].map((one) => factOf(one, 'file-settings'));
  if (ours === undefined || theirs === undefined) return limits;
  const marked = new Set([...`${ours} ${theirs}`.matchAll(/\+([\w.]+)=/g)].map(([, name = '']) => name));
  const [ourValues, theirValues] = [settingsIn(ours), settingsIn(theirs)];
  return [...limits, ...[...marked].map((name) => [name, ourValues.get(name), theirValues.get(name)])];
}

const describeValue = (value: string | undefined): string =>
  value === undefined ? 'not set' : value.startsWith('#') ? 'set' : value === '' ? 'empty' : value;

const differencesBetween = (first: Server, second: Server): readonly string[] =>
  settingsToCompare(first, second).flatMap(([name, ours, theirs]) => {
    if (ours === theirs) return [];
    return describeValue(ours) === describeValue(theirs)
      ? `${name} has different values`
      : `${name} is ${describeValue(ours)} on ${first.node} and ${describeValue(theirs)} on ${second.node}`;
  });

function differingSettings(servers: readonly Server[]): readonly StatusFinding[] {
  const [first, ...others] = servers.filter(
    (one) => (factOf(one, 'settings') ?? factOf(one, 'file-settings')) !== undefined,
  );
  if (first === undefined) return [];
  const differences = [...new Set(others.flatMap((other) => differencesBetween(first, other)))];
  if (differences.length === 0) return [];
  const words = {
    text: `the settings of ${first.service} differ between the nodes, so they can change after a failover`,
    cause: differences.join('; '),
    advice: 'set the same values on every node; ALTER SYSTEM changes only the server on which it is run',
  };
  return [finding('postgresql.settingsDiffer', 'warning', { resource: first.resource }, words)];
}

/** A library that all nodes lack is usually left over from an old extension, and a failover changes nothing about it. */
const librariesMissingOn = (server: Server, servers: readonly Server[]): readonly string[] => {
  const missingOn = (one: Server): readonly string[] => factOf(one, 'missing-libraries')?.split(' ') ?? [];
  return missingOn(server).filter((name) => !servers.every((one) => missingOn(one).includes(name)));
};

const libraryProblem = ({ service, node }: Server, names: readonly string[]) => ({
  text: `${node} is missing libraries that ${service} uses: ${names.join(', ')}`,
  fix: `install the same PostgreSQL extension packages on ${node} as on the other nodes`,
});

function missingLibraries(servers: readonly Server[]): readonly StatusFinding[] {
  return servers.flatMap((server) => {
    const names = librariesMissingOn(server, servers);
    if (names.length === 0) return [];
    const { text, fix } = libraryProblem(server, names);
    const cause = 'queries that need an extension fail there, and a server does not start without a preloaded library';
    return finding('postgresql.missingLibraries', 'warning', server, { text, cause, advice: fix });
  });
}

/** The standbys that could not serve all queries after a promotion. */
export const standbysWithoutLibraries = (cib: Cib) =>
  pairsIn(cib).flatMap((servers) =>
    servers.flatMap((server) => {
      const names = server.isPrimary ? [] : librariesMissingOn(server, servers);
      const { resource, node } = server;
      return names.length === 0 ? [] : [{ resource, node, failedCheck: libraryProblem(server, names) }];
    }),
  );

/** What the standbys report that could make their promotion fail, or the queries after it. */
export const promotionRisks = (cib: Cib): readonly (Pick<Server, 'resource' | 'node'> & WeakPoint)[] =>
  pairsIn(cib).flatMap((servers) =>
    servers
      .filter(({ isPrimary }) => !isPrimary)
      .flatMap((server) => {
        const { resource, node } = server;
        const libraries = missingLibraries(servers).filter(({ about }) => about.node === node);
        return [...libraries, ...lostFiles(server), ...lowSpace(server)].map(({ text, advice = '' }) => ({
          resource,
          node,
          text,
          fix: advice,
        }));
      }),
  );

function lostFiles(server: Server): readonly StatusFinding[] {
  const paths = factOf(server, 'lost-files');
  if (paths === undefined || paths === 'checking') return [];
  return [
    finding('postgresql.lostFiles', 'warning', server, {
      text: `${server.service} on ${server.node} has lost files of tables or indexes, so queries on them fail`,
      cause: `these are missing from the data directory: ${paths.replaceAll(' ', ', ')}`,
      advice: 'check that all disks are mounted; otherwise recover the tables from another node or from a backup',
    }),
  ];
}

/** The servers that pass their monitor, although queries on some of their data fail. */
export const damagedDatabases = ({ troubles = [] }: Pick<StatusReport, 'troubles'>) =>
  troubles.flatMap(({ code, about: { resource, node } }) =>
    code === 'postgresql.lostFiles' && resource !== undefined ? [{ resource, node }] : [],
  );

function abortedShutdown(server: Server): readonly StatusFinding[] {
  const { resource, node } = server;
  const [action, time] = factOf(server, 'aborted-shutdown')?.split(' ') ?? [];
  if (time === undefined) return [];
  const dismiss = sh`systole node status-attr ${node} delete ${`${resource}-aborted-shutdown`}`;
  return [
    finding('postgresql.shutdownAborted', 'warning', server, {
      text: `the shutdown of ${server.service} on ${node} was aborted at ${time}, which has emptied its unlogged tables`,
      cause: `it did not finish within the timeout of the ${action} operation; no committed transaction was lost`,
      advice: `check PostgreSQL's log, and raise that timeout if the checkpoint needs longer; to clear this warning: ${dismiss}`,
    }),
  ];
}

function lowSpace(server: Server): readonly StatusFinding[] {
  const [, kib, path] = /^(\d+):(.*)/.exec(factOf(server, 'low-space') ?? '') ?? [];
  if (path === undefined) return [];
  return [
    finding('postgresql.lowSpace', 'warning', server, {
      text: `the standby of ${server.service} on ${server.node} has less than ${Number(kib) / 1024} MiB free for ${path}, so it may fail after a promotion`,
      advice: `free some space on ${server.node}, or enlarge that file system`,
    }),
  ];
}

function unsafeSettings(server: Server): readonly StatusFinding[] {
  const settings = factOf(server, 'unsafe-settings')
    ?.split(' ')
    .map((one) => one.replace(/@(.*)/, (_, name) => (name === '' ? ' for all roles' : ` for the database ${name}`)));
  if (settings === undefined) return [];
  return [
    finding('postgresql.unsafeSettings', 'warning', server, {
      text: `${server.service} can lose acknowledged transactions in a failover, because ${server.node} has ${listed(settings)}`,
      advice:
        'turn these settings on, on every node, or with ALTER DATABASE on the primary. If only some transactions may be lost, set synchronous_commit for their role or session',
    }),
  ];
}

function pendingRestart(server: Server, { configuration }: Cib): readonly StatusFinding[] {
  const { resource, node } = server;
  const names = factOf(server, 'pending-restart')?.split(' ');
  if (names === undefined) return [];
  const clone = configuration.resources.find((one) => allPrimitives([one]).some(({ id }) => id === resource));
  const changes = names.map((name) => (name === 'server_version' ? 'the updated PostgreSQL package' : name));
  return [
    finding('postgresql.pendingRestart', 'note', server, {
      text: `${server.service} on ${node} has a pending restart, for ${listed(changes)}`,
      advice: `when all nodes have the change: ${sh`systole service restart ${clone?.id ?? resource}`}`,
    }),
  ];
}

function failingArchive(server: Server): readonly StatusFinding[] {
  const cause = factOf(server, 'archive-failing');
  if (cause === undefined) return [];
  return [
    finding('postgresql.archiveFailing', 'warning', server, {
      text: `WAL archiving of ${server.service} is failing on ${server.node}, so backups are incomplete and the disk fills up`,
      cause,
      advice: "fix archive_command or its destination; PostgreSQL's log has the error, and archiving resumes by itself",
    }),
  ];
}

function keptData(server: Server): readonly StatusFinding[] {
  // WAL that is still waiting for the archive is in the same directory.
  const when = factOf(server, 'archive-failing') === undefined ? '' : ' and WAL archiving works again';
  const advice = `each subdirectory has a README; if you do not need the data${when}`;
  return keptDataFindings('postgresql.keptData', server, factOf(server, 'kept'), advice);
}

function staleSlots(server: Server): readonly StatusFinding[] {
  const slots = factOf(server, 'logical-slots');
  if (slots === undefined) return [];
  return [
    finding('postgresql.staleSlots', 'warning', server, {
      text: `the standby of ${server.service} on ${server.node} has logical replication slots, which retain WAL while they are unused: ${slots.replaceAll(' ', ', ')}`,
      advice: `if they are left over from its time as the primary, run on ${server.node}: SELECT pg_drop_replication_slot('NAME')`,
    }),
  ];
}
