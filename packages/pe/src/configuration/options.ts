/**
 * The cluster options in the form that the policy engine uses. Types and defaults come from the option table in `cib`.
 */
import {
  allPrimitives,
  type AttributeSet,
  type Cib,
  type ClusterOptions,
  clusterOptions,
  type ConnectionKind,
  connectionsFact,
  factOf,
  INFINITY,
  optionValue,
  type Primitive,
  readClusterOptions,
  type Resource,
  resourceMeta,
  type RuleContext,
  type Template,
} from '@systole/cib';
import { wholeNumber } from './values.ts';

type NoQuorumPolicy = 'stop' | 'freeze' | 'ignore' | 'demote' | 'fence';
type PlacementStrategy = 'default' | 'utilization' | 'minimal' | 'balanced';
type HealthStrategy = 'none' | 'migrate-on-red' | 'only-green' | 'progressive' | 'custom';

export const lacksFencing = ({ isFencingEnabled, hasFencing }: Options): boolean => isFencingEnabled && !hasFencing;

export interface Options {
  /** All options under their configured names, for those that have no typed field here. */
  readonly raw: ReadonlyMap<string, string>;
  readonly isFencingEnabled: boolean;
  /** A fence device or a watchdog is configured. If fencing is enabled without either, only stateless resources are managed. */
  readonly hasFencing: boolean;
  /** At least one resource requires unfencing, or one device provides it. */
  readonly hasUnfencing: boolean;
  readonly fencingAction: 'reboot' | 'off';
  /** The configured text, such as `60s`, for the transition graph. */
  readonly fencingTimeout: string;
  readonly fencingTimeoutMs: number;
  readonly hasConcurrentFencing: boolean;
  readonly priorityFencingDelayMs: number;
  readonly isStartupFencing: boolean;
  readonly fencesRemoteWithoutQuorum: boolean;
  /** How long a node may be in the membership without joining the cluster before it is fenced; 0 means no limit. */
  readonly nodePendingTimeoutMs: number;
  readonly isSymmetric: boolean;
  readonly isMaintenance: boolean;
  readonly stopsAll: boolean;
  readonly stopsRemoved: boolean;
  readonly cancelsRemoved: boolean;
  readonly isStartFailureFatal: boolean;
  readonly probes: boolean;
  readonly noQuorumPolicy: NoQuorumPolicy;
  readonly placementStrategy: PlacementStrategy;
  readonly healthStrategy: HealthStrategy;
  readonly healthBase: number;
  readonly healthScores: { readonly red: number; readonly yellow: number; readonly green: number };
  readonly hasShutdownLock: boolean;
  /** 0 means that locks do not expire. */
  readonly shutdownLockLimitMs: number;
  /** The configured text, for the transition graph. */
  readonly clusterDelay: string;
  readonly clusterDelayMs: number;
  readonly batchLimit: number;
  /** 0 means no limit. */
  readonly nodeActionLimit: number;
  /** -1 means no limit. */
  readonly migrationLimit: number;
  /** The kinds of non-member nodes that the cluster can connect to. */
  readonly connections: ReadonlySet<ConnectionKind>;
  /** Whether `implied-operations.ts` applies. Only the input of a Systole cluster names its connections. */
  readonly impliesOperations: boolean;
}

export function readOptions(cib: Cib, context: RuleContext): Options {
  const options = readClusterOptions(cib.configuration, context);
  const asWritten = (name: 'fencing-timeout' | 'cluster-delay'): string => {
    const { type, default: otherwise } = clusterOptions[name];
    const written = options.written(name) ?? otherwise;
    return type.parse(written).value === undefined ? otherwise : written;
  };
  const connections = factOf(cib.configuration, connectionsFact);
  return {
    raw: options.raw,
    isFencingEnabled: options.get('fencing-enabled'),
    hasFencing:
      options.get('have-watchdog') === true || hasFenceDevice(cib.configuration.resources) || hadFenceDevice(cib),
    hasUnfencing: usesUnfencing(cib),
    fencingAction: options.get('fencing-action'),
    fencingTimeout: asWritten('fencing-timeout'),
    fencingTimeoutMs: options.get('fencing-timeout'),
    hasConcurrentFencing: options.get('concurrent-fencing'),
    priorityFencingDelayMs: options.get('priority-fencing-delay'),
    isStartupFencing: options.get('startup-fencing'),
    fencesRemoteWithoutQuorum: options.get('fence-remote-without-quorum'),
    nodePendingTimeoutMs: options.get('node-pending-timeout'),
    isSymmetric: options.get('symmetric-cluster'),
    isMaintenance: options.get('maintenance-mode'),
    stopsAll: options.get('stop-all-resources'),
    stopsRemoved: options.get('stop-removed-resources'),
    cancelsRemoved: options.get('cancel-removed-actions'),
    isStartFailureFatal: options.get('start-failure-is-fatal'),
    probes: options.get('enable-startup-probes'),
    noQuorumPolicy: readNoQuorumPolicy(options, cib),
    placementStrategy: options.get('placement-strategy'),
    healthStrategy: options.get('node-health-strategy'),
    healthBase: options.get('node-health-base'),
    healthScores: healthScores(options),
    hasShutdownLock: options.get('shutdown-lock'),
    shutdownLockLimitMs: options.get('shutdown-lock-limit'),
    clusterDelay: asWritten('cluster-delay'),
    clusterDelayMs: options.get('cluster-delay'),
    batchLimit: options.get('batch-limit'),
    nodeActionLimit: options.get('node-action-limit'),
    migrationLimit: options.get('migration-limit'),
    connections: readConnections(connections),
    impliesOperations: connections !== undefined,
  };
}

const allConnections: readonly ConnectionKind[] = ['remote', 'guest', 'bundle'];

function readConnections(fact: string | undefined): ReadonlySet<ConnectionKind> {
  const words = fact?.split(/[\s,]+/);
  return new Set(allConnections.filter((kind) => words === undefined || words.includes(kind)));
}

/**
 * `fence` applies only if fencing is enabled and the partition has had quorum before. Otherwise every cluster start
 * would fence all nodes.
 */
function readNoQuorumPolicy(options: ClusterOptions, { header }: Cib): NoQuorumPolicy {
  const policy = options.get('no-quorum-policy');
  if (policy !== 'fence') return policy;
  const hadQuorum = header.hasQuorum === true || (wholeNumber(header.other?.['no-quorum-panic']) ?? 0) !== 0;
  return options.get('fencing-enabled') && hadQuorum ? 'fence' : 'stop';
}

function healthScores(options: ClusterOptions): Options['healthScores'] {
  switch (options.get('node-health-strategy')) {
    case 'none':
      return { red: 0, yellow: 0, green: 0 };
    case 'migrate-on-red':
      return { red: -INFINITY, yellow: 0, green: 0 };
    case 'only-green':
      return { red: -INFINITY, yellow: -INFINITY, green: 0 };
    case 'progressive':
    case 'custom':
      return {
        red: options.get('node-health-red'),
        yellow: options.get('node-health-yellow'),
        green: options.get('node-health-green'),
      };
  }
}

function hasFenceDevice(resources: readonly Resource[]): boolean {
  const isDevice = (primitive: Primitive | Template): boolean => primitive.agent?.class.toLowerCase() === 'stonith';
  const templates = new Set(resources.filter((one) => one.kind === 'template' && isDevice(one)).map((one) => one.id));
  return allPrimitives(resources).some((one) => isDevice(one) || templates.has(one.template ?? ''));
}

/** Like Pacemaker, searches for `provides=unfencing` or `requires=unfencing` without evaluating rules. */
function usesUnfencing(cib: Cib): boolean {
  const asks = (set: AttributeSet): boolean =>
    set.pairs.some(
      ({ name, value }) =>
        (name === 'provides' || name === 'requires') && optionValue(resourceMeta.requires, value) === 'unfencing',
    );
  const { resources, resourceDefaults } = cib.configuration;
  return resourceDefaults.some(asks) || [...resources, ...allPrimitives(resources)].some(({ meta }) => meta.some(asks));
}

/** A device that has just been removed still counts, or nothing could stop it. */
const hadFenceDevice = ({ status }: Cib): boolean =>
  status.nodes.some(({ history }) => history.some(({ agent }) => agent.class === 'stonith'));
