/** What each node must prepare for the databases, according to the CIB. `machine/src/databases/prepare.ts` does it. */
import {
  allPrimitives,
  attributesOn,
  type Cib,
  type Configuration,
  copyRecordOf,
  isServiceManaged,
  lastPrimaryOf,
  nodeFacts,
  type NodeState,
  type OperationRecord,
  parseBoolean,
  parseServerSettings,
  type PreparationReport,
  type Procedure,
  proceduresIn,
  readFact,
  resourceIdOf,
  rotationMetaName,
  type ServerSettings,
  servicesOfConfiguration,
  settingsMetaName,
  traitsOf,
  unconditionalValues,
} from '@systole/cib';
import { byCodeUnit, defined, exitCode } from '@systole/kernel';
import { inputOf, isForced, progressOf } from '@systole/procedures/driven-record';
import type { Preparation, PreparationMoment, Prepared, Rotation } from '@systole/procedures/preparation-task';
import { databaseKinds } from './databases/kinds.ts';

export type PreparedDatabase = Pick<
  Preparation,
  'kind' | 'service' | 'resource' | 'parameters' | 'rotation' | 'allow' | 'databases' | 'address' | 'settings'
> & {
  readonly isManaged: boolean;
  /** The primitives that may read the logins of its `databases`, because their service needs it. */
  readonly clients: readonly string[];
};

/** The version of the password that the setup has created. */
export const initialVersion = 'initial';

export const loginDirectory = (service: string): string => `/etc/systole/databases/${service}`;

/** The environment file with the address and the password of an application's database. Every member has it. */
export const loginFile = (service: string, database: string): string => `${loginDirectory(service)}/${database}.env`;

const reservedName =
  /^(?:(?:systole|pg)_.*|root|mysql|sys|test|(?:information|performance)_schema|postgres|template[01]|replicator|public|none|all|replication)$/u;

/** It is also the name of an account, and of a file. MariaDB allows 32 characters in older tables of accounts. */
export const isApplicationName = (name: string): boolean =>
  /^[a-z][a-z\d_]{0,31}$/u.test(name) && !reservedName.test(name);

const wordsIn = (text = ''): readonly string[] => text.match(/\S+/gu) ?? [];

export const formatRotation = ({ used, accepted }: Rotation): string =>
  accepted === undefined ? used : `${used} ${accepted}`;

function parseRotation(text: string | undefined): Rotation | undefined {
  const [used, accepted] = wordsIn(text);
  return used === undefined ? undefined : { used, ...defined({ accepted }) };
}

export const databaseServers = ({
  resources,
}: Configuration): readonly Pick<Preparation, 'kind' | 'resource' | 'parameters'>[] =>
  allPrimitives(resources).flatMap(({ id: resource, agent, parameters }) => {
    const kind = traitsOf(agent).database?.kind;
    return kind === undefined
      ? []
      : { kind, resource, parameters: Object.fromEntries(unconditionalValues(parameters)) };
  });

function findDatabases(configuration: Configuration): readonly PreparedDatabase[] {
  return databaseServers(configuration).flatMap(({ kind, resource, parameters }): readonly PreparedDatabase[] => {
    const top = configuration.resources.find((one) => allPrimitives([one]).some(({ id }) => id === resource));
    const service = servicesOfConfiguration(configuration).find(({ ids }) => ids.includes(resource));
    if (top?.kind !== 'clone' || service === undefined) return [];
    const meta = unconditionalValues(allPrimitives([top]).find(({ id }) => id === resource)?.meta ?? []);
    // The operator has set up such a server, and the cluster has no password for it.
    const { foreignParameter, addressParameter = '' } = databaseKinds[kind];
    if (foreignParameter === undefined ? !parameters['credentials'] : foreignParameter in parameters) return [];
    const vip = allPrimitives(configuration.resources).find(({ id }) => id === service.addresses[0]?.id);
    const address = parameters[addressParameter] ?? unconditionalValues(vip?.parameters ?? []).get('ip');
    const rotation = parseRotation(unconditionalValues(top.meta).get(rotationMetaName));
    const databases = wordsIn(meta.get('databases')).filter(isApplicationName);
    const clients = (databases.length > 0 ? servicesOfConfiguration(configuration) : []).flatMap(({ needs, servers }) =>
      needs.some((one) => one.service === service.name) ? servers : [],
    );
    return [
      {
        kind,
        service: top.id,
        resource,
        parameters,
        allow: wordsIn(meta.get('allow')).filter((network) => network !== 'none'),
        databases,
        ...(meta.has(settingsMetaName) && { settings: parseServerSettings(meta.get(settingsMetaName)) }),
        clients,
        isManaged: isServiceManaged(configuration, service),
        ...defined({ address, rotation }),
      },
    ];
  });
}

const found = new WeakMap<Configuration, readonly PreparedDatabase[]>();

export const preparedDatabases = (configuration: Configuration): readonly PreparedDatabase[] =>
  found.getOrInsertComputed(configuration, findDatabases);

const primaryCodes: ReadonlySet<number> = new Set([exitCode.promoted, exitCode.degradedPromoted]);
const standbyCodes: ReadonlySet<number> = new Set([exitCode.ok, exitCode.degraded]);

const resultsIn = ({ history }: NodeState, resource: string): readonly OperationRecord[] =>
  history
    .flatMap(({ id, operations }) => (resourceIdOf(id) === resource ? operations : []))
    .filter(({ operation, callId }) => operation !== 'notify' && callId >= 0)
    .toSorted((a, b) => a.callId - b.callId);

/** The results of a node's operations, the oldest first. */
export const resultsOn = ({ status }: Cib, node: string, resource: string): readonly OperationRecord[] =>
  status.nodes.flatMap((state) => ((state.name ?? state.id) === node ? resultsIn(state, resource) : []));

/** According to the latest result. Undefined if the server is stopped or has failed. */
function roleIn(state: NodeState, resource: string): 'primary' | 'standby' | undefined {
  const last = resultsIn(state, resource).at(-1);
  if (last === undefined || last.operation === 'stop') return undefined;
  if (last.operation === 'promote' ? last.exitCode === exitCode.ok : primaryCodes.has(last.exitCode)) return 'primary';
  return standbyCodes.has(last.exitCode) ? 'standby' : undefined;
}

export interface DatabaseMember {
  readonly node: string;
  readonly role: 'primary' | 'standby' | undefined;
  readonly report: PreparationReport | undefined;
}

/** The members that are online: the primary, the standbys, and then the others. */
export function membersOf(cib: Cib, resource: string): readonly DatabaseMember[] {
  const rank = ({ role }: DatabaseMember): number => ['primary', 'standby', undefined].indexOf(role);
  return cib.status.nodes
    .filter(({ inCluster, isRemote }) => inCluster === 'true' && isRemote !== true)
    .map((state) => {
      const node = state.name ?? state.id;
      const report = readFact(attributesOn(cib, node), nodeFacts.preparation, resource);
      return { node, role: roleIn(state, resource), report };
    })
    .toSorted((a, b) => rank(a) - rank(b) || byCodeUnit(a.node, b.node));
}

const attributeOf = ({ nodes }: Configuration, node: string, name: string): string | undefined =>
  unconditionalValues(nodes.find((one) => one.name === node)?.attributes ?? []).get(name);

/** The procedure that restarts a database, or changes its settings. */
export const databaseRestartKind = 'service-restart';

/** What the nodes read from its input. New settings are in the configuration only when all servers run with them. */
export interface SettingsTrial {
  readonly resource: string;
  /** Absent for a restart. */
  readonly settings?: ServerSettings;
}

/** What they read from its memory. */
export interface TrialMemory {
  /** The nodes that have the new settings. */
  readonly trial: readonly string[];
  /** How often each node has been asked what its server needs. */
  readonly asked: Readonly<Record<string, number>>;
  readonly current?:
    | { readonly type: 'drain'; readonly node: string }
    | { readonly type: 'restart'; readonly nodes: readonly string[]; readonly calls: readonly string[] }
    | { readonly type: 'switch'; readonly node: string; readonly from: string };
}

export const settingsRequestOf = ({ runId }: Procedure, asked: TrialMemory['asked'], node: string): string =>
  `${runId} ${asked[node]}`;

/** The restart or the change of settings that is in progress. */
export function trialOf({ status }: Cib, resource: string) {
  for (const procedure of proceduresIn(status).filter(({ kind }) => kind === databaseRestartKind)) {
    const input = inputOf(procedure) as SettingsTrial | null;
    const { database } = (progressOf(procedure)?.memory ?? {}) as { readonly database?: TrialMemory };
    if (input?.resource === resource && database !== undefined) return { procedure, input, memory: database };
  }
  return undefined;
}

function trialOn(cib: Cib, self: string, resource: string): Partial<Preparation> {
  const found = trialOf(cib, resource);
  if (found === undefined || !(self in found.memory.asked)) return {};
  const { procedure, input, memory } = found;
  return {
    settingsRequest: settingsRequestOf(procedure, memory.asked, self),
    ...(input.settings !== undefined && memory.trial.includes(self) && { settings: input.settings }),
    ...(input.settings === undefined && memory.asked[self] === 1 && !isForced(procedure) && { testsSettings: true }),
  };
}

function preparationAt(
  cib: Cib,
  self: string,
  { isManaged: _isManaged, clients: _clients, ...database }: PreparedDatabase,
  moment: PreparationMoment,
): Preparation {
  const { resource } = database;
  const members = membersOf(cib, resource);
  const others = members.filter(({ node }) => node !== self);
  const primary = moment === 'primary' ? undefined : others.find(({ role }) => role === 'primary');
  const own = members.find(({ node }) => node === self)?.report?.fingerprint;
  return {
    ...database,
    ...trialOn(cib, self, resource),
    moment,
    sources: others.map(({ node }) => node),
    ...(primary && { primary: { node: primary.node, ...defined({ fingerprint: primary.report?.fingerprint }) } }),
    wasPrimary: lastPrimaryOf(copyRecordOf(cib, resource)) === self,
    areCredentialsShared:
      others.length === 0 || (own !== undefined && others.some(({ report }) => report?.fingerprint === own)),
  };
}

/** Nothing on a node changes during maintenance, or while the database is unmanaged. */
export const mayPrepare = ({ configuration }: Cib, self: string, { isManaged }: PreparedDatabase): boolean =>
  isManaged && parseBoolean(attributeOf(configuration, self, 'maintenance') ?? '') !== true;

/** The preparation that precedes an action of the agent. */
export function preparationBefore(
  cib: Cib,
  self: string,
  database: PreparedDatabase,
  action: string,
): Preparation | undefined {
  const { kind, parameters } = database;
  const { nodesParameter, isPreparedForProbe } = databaseKinds[kind];
  if (nodesParameter !== undefined && !wordsIn(parameters[nodesParameter]).includes(self)) return undefined;
  if (action === 'start') return preparationAt(cib, self, database, 'start');
  const isProbed = action === 'monitor' && isPreparedForProbe === true && mayPrepare(cib, self, database);
  return isProbed ? preparationAt(cib, self, database, 'probe') : undefined;
}

/** What a node keeps up to date between starts. A node without a server needs only the logins of the applications. */
export function ongoingPreparation(cib: Cib, self: string, database: PreparedDatabase): Preparation | undefined {
  const role = membersOf(cib, database.resource).find(({ node }) => node === self)?.role;
  if (!mayPrepare(cib, self, database) || (role === undefined && database.databases.length === 0)) return undefined;
  return preparationAt(cib, self, database, role ?? 'client');
}

/** The members that lack the logins of the `databases`, and the primary until it has dealt with their accounts. */
export const awaitedApplications = (cib: Cib, database: PreparedDatabase): readonly DatabaseMember[] =>
  membersOf(cib, database.resource).filter(
    ({ node, role, report }) =>
      mayPrepare(cib, node, database) &&
      (database.databases.some((name) => report?.databases?.includes(name) !== true) ||
        (role === 'primary' && report?.moment !== 'primary')),
  );

/** A preparation is repeated when this changes. `fingerprint` is that of the node's own credentials. */
export function preparationKey(preparation: Preparation, fingerprint: string | undefined): string {
  const { sources: _sources, wasPrimary: _wasPrimary, primary, areCredentialsShared, ...definition } = preparation;
  const createsAccounts = definition.moment === 'primary' && definition.databases.length > 0;
  return JSON.stringify([definition, primary?.fingerprint ?? fingerprint, createsAccounts && areCredentialsShared]);
}

/** A primary creates accounts only when no single failure can lose their passwords. */
export const reportOf = (
  { moment, rotation, databases, areCredentialsShared, settingsRequest: request }: Preparation,
  { fingerprint, hasPasswords, settings }: Prepared,
): PreparationReport => ({
  moment,
  ...defined({ fingerprint, rotation: rotation && hasPasswords && formatRotation(rotation) }),
  ...(settings && { settings: { ...settings, ...defined({ request: moment === 'start' ? undefined : request }) } }),
  ...(databases.length > 0 &&
    fingerprint !== undefined &&
    (moment !== 'primary' || areCredentialsShared) && { databases }),
});
