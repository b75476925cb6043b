/** What is known about OCF agents. Other packages decide by these traits, and never by an agent's name. */
import type { AgentName } from './agent-name.ts';

/** The databases whose agents use the replication core. The compiler lists the tables in which a new one needs a row. */
export const coreDatabaseNames = ['mariadb', 'redis'] as const;
export const databaseNames = ['postgresql', ...coreDatabaseNames] as const;

/** The value of the option `database`. */
export type DatabaseName = (typeof databaseNames)[number];

export interface AgentTraits {
  /** `data`: a second copy can corrupt it. `none`: a second copy is harmless. Absent if that is unknown. */
  readonly state?: 'data' | 'none';
  /** The feature of Systole that a bundled agent implements. */
  readonly feature?: 'address' | 'command' | 'compose' | 'job' | 'load-balancer' | 'node-check' | 'notify' | 'volume';
  /** The replicated database that a bundled agent runs, and the name of its server in messages. */
  readonly database?: { readonly kind: DatabaseName; readonly title: string };
  /** Its elections and copies follow `replication/`, which needs to be notified of every step. */
  readonly usesReplicationCore?: true;
  /** It runs a program of the operator's, about whose data the agent says nothing. */
  readonly runsProgram?: true;
  /** It has the action `kill`. */
  readonly canBeKilled?: true;
  readonly isAddress?: true;
  /** It only publishes a condition of its node in an attribute. */
  readonly isNodeCheck?: true;
  /** Its attribute counts the hosts that answer. */
  readonly isPing?: true;
  /** It stands for the connection to a remote node, which the daemon makes itself. */
  readonly isRemoteConnection?: true;
  /** It runs a virtual machine, and writes that machine's size into its own utilization. */
  readonly isMachine?: true;
  /** No client reaches it through a floating address. */
  readonly hasNoClients?: true;
  /** The storage that it provides to other resources. Only a `file-system` has the parameters `directory` and `fstype`. */
  readonly storage?: 'file-system' | 'pool' | 'volume-group' | 'drbd-device';
  /** Whether it is the distributed lock manager, or needs it. */
  readonly locks?: 'manager' | 'always' | 'sometimes';
  /** The units with which distributions start the same server. */
  readonly units?: readonly string[];
  /** Needed for a server that overwrites its environment, by which its sockets would otherwise be found. */
  readonly port?: { readonly parameter: string; readonly usual?: number };
  /** A health check that reports what the agent does not. It never causes a recovery. */
  readonly reportingCheck?: string;
  /** In a promotable clone, it may bring back a crashed primary with outdated or diverged data. */
  readonly isUnsafeToRetry?: true;
  /** It can promote a disconnected replica. */
  readonly promotesOutdatedData?: true;
  /** It refuses to start a former primary until an operator removes a lock file. */
  readonly locksFormerPrimary?: true;
}

const data = { state: 'data' } as const;
const stateless = { state: 'none' } as const;
const address = { ...stateless, isAddress: true } as const;
const nodeCheck = { ...stateless, hasNoClients: true } as const;
const storage = { ...data, hasNoClients: true } as const;
const postgresql = { ...data, units: ['postgresql'], port: { parameter: 'pgport', usual: 5432 } } as const;
const mysql = { ...data, units: ['mariadb', 'mysql', 'mysqld'] } as const;

/** By type. They also hold for a copy of the agent under another provider. */
const ofTypes: Readonly<Record<string, AgentTraits>> = {
  vip: address,
  IPaddr: address,
  IPaddr2: address,
  IPv6addr: address,
  IPsrcaddr: stateless,
  Route: stateless,
  SendArp: stateless,
  ipvs: stateless,
  'ipvs-sync': stateless,
  notify: stateless,
  dummy: stateless,
  remote: stateless,
  check: nodeCheck,
  ethmonitor: nodeCheck,
  ping: { ...nodeCheck, isPing: true },
  pingd: { hasNoClients: true, isPing: true },
  controld: { hasNoClients: true, locks: 'manager' },
  lvmlockd: { hasNoClients: true, locks: 'always' },
  Filesystem: { ...storage, storage: 'file-system', locks: 'sometimes' },
  ZFS: { ...storage, storage: 'pool' },
  LVM: { ...storage, storage: 'volume-group' },
  'LVM-activate': { ...storage, storage: 'volume-group', locks: 'sometimes' },
  drbd: { ...storage, storage: 'drbd-device' },
  volume: data,
  Raid1: data,
  mdraid: data,
  iSCSILogicalUnit: data,
  iSCSITarget: data,
  nfsserver: { ...data, units: ['nfs-server'] },
  exportfs: data,
  pgsql: postgresql,
  pgsqlms: postgresql,
  mysql,
  galera: mysql,
  mariadb: { ...data, units: ['mariadb'], port: { parameter: 'port' } },
  redis: { ...data, units: ['redis', 'redis-server'], port: { parameter: 'port', usual: 6379 } },
  oracle: data,
  db2: data,
  SAPDatabase: data,
  SAPHana: data,
  slapd: data,
  'rabbitmq-cluster': data,
  VirtualDomain: { ...data, isMachine: true },
  Xen: { ...data, isMachine: true },
  apache: { units: ['apache2', 'httpd'] },
  haproxy: { units: ['haproxy'] },
  named: { units: ['named'] },
  nginx: { units: ['nginx'] },
  postfix: { units: ['postfix'] },
};

/** By provider and type, in addition to those of the type. */
const ofProviders: Readonly<Record<string, Readonly<Record<string, AgentTraits>>>> = {
  systole: {
    vip: { feature: 'address', canBeKilled: true },
    command: { feature: 'command', runsProgram: true, canBeKilled: true },
    compose: { feature: 'compose', runsProgram: true, canBeKilled: true },
    job: { feature: 'job', runsProgram: true },
    ipvs: { feature: 'load-balancer' },
    check: { feature: 'node-check', isNodeCheck: true },
    notify: { feature: 'notify' },
    volume: { feature: 'volume' },
    pgsql: { database: { kind: 'postgresql', title: 'PostgreSQL' } },
    mariadb: { database: { kind: 'mariadb', title: 'MariaDB' }, usesReplicationCore: true },
    redis: { database: { kind: 'redis', title: 'Redis' }, usesReplicationCore: true },
  },
  heartbeat: {
    ethmonitor: { isNodeCheck: true },
    pgsql: { locksFormerPrimary: true },
    pgsqlms: { isUnsafeToRetry: true },
    redis: { isUnsafeToRetry: true, promotesOutdatedData: true },
  },
  pacemaker: { ping: { isNodeCheck: true }, remote: { isRemoteConnection: true } },
  linbit: { drbd: { reportingCheck: 'check-drbd' } },
};

const byType: ReadonlyMap<string | undefined, AgentTraits> = new Map(Object.entries(ofTypes));

const byProvider: ReadonlyMap<string | undefined, ReadonlyMap<string | undefined, AgentTraits>> = new Map(
  Object.entries(ofProviders).map(([provider, agents]) => [
    provider,
    new Map(Object.entries(agents).map(([type, traits]) => [type, { ...byType.get(type), ...traits }])),
  ]),
);

const unknown: AgentTraits = {};

/** @param agent Its parts, or a name such as `ocf:heartbeat:IPaddr2`. */
export function traitsOf(agent: AgentName | string | undefined): AgentTraits {
  if (typeof agent === 'string') {
    const [standard = '', provider = '', type = ''] = agent.split(':');
    return traitsOf({ class: standard, provider, type });
  }
  if (agent?.class.toLowerCase() !== 'ocf') return unknown;
  return byProvider.get(agent.provider)?.get(agent.type) ?? byType.get(agent.type) ?? unknown;
}

/** The promotable agents of these providers all publish a score. An agent from elsewhere may rely on a colocation instead. */
const scoringProviders: ReadonlySet<string | undefined> = new Set([...byProvider.keys(), 'suse']);

export const publishesScore = ({ provider }: AgentName): boolean => scoringProviders.has(provider);

/** The provider that the configuration language assumes for a name without one. */
export const defaultProvider = 'heartbeat';

export const isBundled = (agent: AgentName | undefined): boolean =>
  agent?.class === 'ocf' && agent.provider === 'systole';
