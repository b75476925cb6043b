/** Findings from the transient node attributes that `ocf:systole:pgsql` and the daemon publish about a PostgreSQL pair. */
import type { StatusFinding } from '@systole/api';
import { allPrimitives, type Cib, unconditionalValues } from '@systole/cib';
import { printable, sh } from '@systole/kernel';
import { postgresqlPairs } from '../lint/postgresql.ts';
import { listed } from '../text/listed.ts';
import { keptDataFindings } from './kept-data.ts';

/** Set on a node whose replication password has been in the CIB. */
export const exposedPasswordAttribute = (resource: string): string => `#password-exposed-${resource}`;

/** Release 0.6.0 generated 48 hexadecimal digits, and stored any password in a node attribute until the standby was set up. */
export const isExposedPassword = (password: string, stored: readonly unknown[]): boolean =>
  /^[\da-f]{48}$/.test(password) ||
  stored.some((one) => {
    const text = JSON.stringify(one);
    return text.includes('-setup-password') && text.includes(JSON.stringify(password));
  });

interface Server {
  readonly resource: string;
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
      const permanent = configuration.nodes.find(({ name }) => name === node)?.attributes ?? [];
      const isPrimary = unconditionalValues(permanent).get(`${resource}-data-status`) === 'LATEST';
      return { resource, node, isPrimary, attributes: unconditionalValues(state?.transientAttributes ?? []) };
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
    ...exposedPassword(servers),
    ...differingSettings(servers),
    ...servers.flatMap((server) => [
      ...unsafeSettings(server),
      ...pendingRestart(server, cib),
      ...failingArchive(server),
      ...keptData(server),
      ...(server.isPrimary ? [] : staleSlots(server)),
    ]),
  ]);

/** For `verify`, because it is a property of the setup and not a problem that passes. */
export const logicalSlotWarnings = (cib: Cib): readonly StatusFinding[] =>
  pairsIn(cib)
    .flat()
    .flatMap((server) => {
      const slots = factOf(server, 'logical-slots');
      if (slots === undefined || !server.isPrimary) return [];
      return finding('postgresql.logicalSlots', 'warning', server, {
        text: `the logical replication slots of ${server.resource} do not survive a failover or a switchover: ${slots.replaceAll(' ', ', ')}`,
        advice: 'after each one, create the slots again on the new primary, and resynchronize their subscribers',
      });
    });

function exposedPassword(servers: readonly Server[]): readonly StatusFinding[] {
  const resource = servers.find((one) => one.attributes.has(exposedPasswordAttribute(one.resource)))?.resource;
  if (resource === undefined) return [];
  const words = {
    text: `the replication password of ${resource} may be known to anyone who could read the cluster's configuration`,
    cause: '"postgresql setup" of release 0.6.0 stored it there, and it gives access to all data',
    advice:
      'when all nodes are upgraded, run on the primary: systole postgresql rotate-password (this causes no outage)',
  };
  return [finding('postgresql.passwordExposed', 'warning', { resource }, words)];
}

function differingSettings([first, second]: readonly Server[]): readonly StatusFinding[] {
  if (first === undefined || second === undefined) return [];
  const settingsOf = (server: Server): ReadonlyMap<string, string> =>
    new Map(
      [...(factOf(server, 'settings') ?? '').matchAll(/(\w+)=(\S*)/g)].map(([, name = '', value = '']) => [
        name,
        value,
      ]),
    );
  const theirs = settingsOf(second);
  const differences = [...settingsOf(first)].flatMap(([name, value]) =>
    (theirs.get(name) ?? value) === value
      ? []
      : `${name} is ${value} on ${first.node} and ${theirs.get(name)} on ${second.node}`,
  );
  if (differences.length === 0) return [];
  const words = {
    text: `the settings of ${first.resource} differ between the nodes, so they can change after a failover`,
    cause: differences.join('; '),
    advice: 'set the same values on both nodes; ALTER SYSTEM changes only the server on which it is run',
  };
  return [finding('postgresql.settingsDiffer', 'warning', { resource: first.resource }, words)];
}

function unsafeSettings(server: Server): readonly StatusFinding[] {
  const settings = factOf(server, 'unsafe-settings');
  if (settings === undefined) return [];
  return [
    finding('postgresql.unsafeSettings', 'warning', server, {
      text: `${server.resource} can lose acknowledged transactions in a failover, because ${server.node} has ${listed(settings.split(' '))}`,
      advice:
        'turn these settings on, on both nodes. If only some transactions may be lost, set synchronous_commit for their role or session',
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
      text: `${resource} on ${node} has a pending restart, for ${listed(changes)}`,
      advice: `when both nodes have the change: ${sh`systole resource restart ${clone?.id ?? resource}`}`,
    }),
  ];
}

function failingArchive(server: Server): readonly StatusFinding[] {
  const cause = factOf(server, 'archive-failing');
  if (cause === undefined) return [];
  return [
    finding('postgresql.archiveFailing', 'warning', server, {
      text: `WAL archiving of ${server.resource} is failing on ${server.node}, so backups are incomplete and the disk fills up`,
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
      text: `the standby of ${server.resource} on ${server.node} has logical replication slots, which retain WAL while they are unused: ${slots.replaceAll(' ', ', ')}`,
      advice: `if they are left over from its time as the primary, run on ${server.node}: SELECT pg_drop_replication_slot('NAME')`,
    }),
  ];
}
