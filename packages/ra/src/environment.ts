/**
 * Builds the environment of agents. Parameters become `OCF_RESKEY_name`, and meta attributes of the operation and
 * resource become `OCF_RESKEY_CRM_meta_name`. A renamed attribute is passed under both names, because existing agents
 * use either.
 *
 * Semantics: OCF resource agent API 1.1, and the additions of Pacemaker's executor that agents rely on.
 */
import { defined } from '@systole/kernel';
import type { AgentName } from './agent-name.ts';
import type { AgentPlaces } from './places.ts';

/** The information about an operation that is passed to the agent. */
export interface OperationContext {
  readonly agent: AgentName;
  /** The resource's name, with its instance number: `web:0`. */
  readonly resource: string;
  /** The requested operation, such as `monitor`, before it is translated for the agent's class. */
  readonly operation: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly parameters: Readonly<Record<string, string>>;
  /** Meta attributes by name, without `CRM_meta_`. */
  readonly meta: Readonly<Record<string, string>>;
  readonly node: string;
  readonly nodeId: string;
  readonly featureSet?: string;
}

/** The Pacemaker feature set that is reported to agents. From 3.10.0 on, they use `crm_attribute -p`. */
export const agentFeatureSet = '3.19.0';

const path = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** The variables that agents of all classes receive. */
export function baseEnvironment(places: AgentPlaces): Readonly<Record<string, string>> {
  const { PATH: inheritedPath, ...inherited } = places.inherited ?? {};
  return {
    ...inherited,
    PATH: [places.helpers, inheritedPath ?? [], path].flat().join(':'),
    LC_ALL: 'C',
    OCF_OUTPUT_FORMAT: 'text',
    // Agents that call Pacemaker's tools get our replacements.
    HA_SBIN_DIR: places.helpers,
    ...defined({
      SYSTOLE_SOCKET: places.socket,
      HA_RSCTMP: places.agentState,
      SYSTOLE_STATE: places.state,
      SYSTOLE_ANNOUNCEMENTS: places.announcements,
      SYSTOLE_NODE: places.node,
    }),
  };
}

/** The former names of renamed meta attributes. */
const olderNames: Readonly<Record<string, string>> = {
  promoted_max: 'master_max',
  promoted_node_max: 'master_node_max',
  notify_promoted_resource: 'notify_master_resource',
  notify_promoted_uname: 'notify_master_uname',
  notify_unpromoted_resource: 'notify_slave_resource',
  notify_unpromoted_uname: 'notify_slave_uname',
};

/** Returns the meta attributes under the names that agents use, including former names. */
function metaForAgent(context: OperationContext): Readonly<Record<string, string>> {
  const meta: Record<string, string> = {};
  // Names with a colon are for the executor. The settings of a database may have secrets, and no agent reads them.
  for (const [name, value] of Object.entries(context.meta))
    if (!name.includes(':') && !/^server[-_]settings$/.test(name)) meta[name.replaceAll('-', '_')] = value;
  for (const [name, older] of Object.entries(olderNames)) {
    const value = meta[name];
    if (value !== undefined) meta[older] ??= value;
  }
  return {
    ...meta,
    name: context.operation,
    timeout: String(context.timeoutMs),
    interval: String(context.intervalMs),
    on_node: context.node,
    on_node_uuid: context.nodeId,
  };
}

/** The environment of an OCF agent. The parameter `OCF_CHECK_LEVEL` is passed without a prefix. */
export function ocfEnvironment(context: OperationContext, places: AgentPlaces): Readonly<Record<string, string>> {
  const environment: Record<string, string> = {
    ...baseEnvironment(places),
    OCF_RA_VERSION_MAJOR: '1',
    OCF_RA_VERSION_MINOR: '1',
    OCF_ROOT: places.ocfRoot,
    OCF_RESOURCE_INSTANCE: context.resource,
    OCF_RESOURCE_TYPE: context.agent.type,
    OCF_RESOURCE_PROVIDER: context.agent.provider ?? '',
    OCF_EXIT_REASON_PREFIX: 'ocf-exit-reason:',
    OCF_RESKEY_crm_feature_set: context.featureSet ?? agentFeatureSet,
    HA_cluster_type: 'corosync',
    HA_quorum_type: 'corosync',
    HA_debug: '0',
    // Lets `crm_node -n`, the most frequent query, work without calling the daemon.
    SYSTOLE_NODE_NAME: context.node,
  };
  for (const [name, value] of Object.entries(metaForAgent(context))) {
    environment[`OCF_RESKEY_CRM_meta_${name}`] = value;
  }
  for (const [name, value] of Object.entries(context.parameters)) {
    environment[name === 'OCF_CHECK_LEVEL' ? name : `OCF_RESKEY_${name}`] = value;
  }
  return environment;
}
